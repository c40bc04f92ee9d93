//! Translations of small projects.

mod guesses;
mod meaning;
mod reading;
mod secrets;

use super::*;

/// Folder `p` with these files.
struct Project {
    _root: tempfile::TempDir,
    folder: PathBuf,
    args: ComposeArgs,
}

impl Project {
    fn new(yaml: &str, files: &[(&str, &str)]) -> Project {
        let root = tempfile::tempdir().unwrap();
        let folder = root.path().join("p");
        for (name, text) in files.iter().chain(&[("c.yml", yaml)]) {
            std::fs::create_dir_all(folder.join(name).parent().unwrap()).unwrap();
            std::fs::write(folder.join(name), text).unwrap();
        }
        let args = ComposeArgs { from_compose: vec![folder.join("c.yml")], ..Default::default() };
        Project { _root: root, folder, args }
    }

    fn translate(&self) -> Result<Translation, Failure> {
        let config = Config::read(&self.args.from_compose, Environment::default())?;
        Translation::of(config, &self.args, Language::Python)
    }

    /// `system.toml` and advice. The folder must load, unless it needs variables.
    #[track_caller]
    fn text(&self) -> String {
        let translation = self.translate().unwrap();
        let text = translation.to_toml("s");
        if translation.found.variables.needed.is_empty() {
            std::fs::write(self.folder.join("system.toml"), &text).unwrap();
            assert_eq!(tribunal_systems::load(&self.folder).unwrap().name, "s");
        }
        (text + &translation.advice("s").join("\n")).replace(self.folder.to_str().unwrap(), ".")
    }
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no {part} in\n{text}");
    }
}

const SHOP: &str = r#"
services:
  db1: &db
    image: db
    expose: [5]
    command: []
    pids_limit: -1
    memswap_limit: 1g
    restart: always
    volumes: ['certs:/certs:ro', /data]
    healthcheck: {test: 'test $${a} = "{b}"'}
  db2: {<<: *db, depends_on: [db1], healthcheck: {}}
  schema:
    image: tool
    volumes: ['certs:/out']
    depends_on: {db2: {condition: service_healthy}}
  app:
    build: .
    ports: ['${OUTER:-81}:80']
    depends_on: {db1: {}, schema: {condition: service_completed_successfully}}
    deploy: {replicas: 2, endpoint_mode: vip}
    entrypoint: []
    command: ./app
    mem_limit: 1.5g
    environment: {a.b: "\"\n[x]\x7f"}
    ulimits: {nofile: 99}
"#;

#[test]
fn keys_keep_their_meaning() {
    let text = Project::new(SHOP, &[]).text();
    assert_has(
        &text,
        &[
            "image = \"p-app\"\nnodes = 2\nvotes = false",
            "after = [\"schema\"]\nafter-start = [\"db1\"]\nports = { client = 80 }",
            "after-start = [\"db1\"]\nretry = true",
            "[[job]]\nname = \"schema\"\nimage = \"tool\"\nafter = [\"db2\"]\n\n",
            "program = \"./app\"",
            "memory = \"1536MiB\"",
            "shared.\"/certs\" = \"certs\"\nvolumes = [\"/data\"]\nimage-command = false",
            "shared.\"/out\" = \"certs\"",
            r#"["app", "p-app-{group.index}", "p_app_{group.index}", "app.p_default","#,
            r#"run = ["/bin/sh", "-c", "test ${{a} = \"{{b}\""]"#,
            "ready = { image-check = true }",
            "db1, db2: `memswap_limit` is ignored",
            "app: `deploy.endpoint_mode` is ignored",
        ],
    );
    assert_eq!(text.matches("pids = \"unlimited\"").count(), 4, "{text}");
}

#[test]
fn announced_and_fixed_addresses_stay_reachable() {
    let yaml = "services:
  k:
    image: kafka
    ports: ['9999:9999', '29092:9093']
    networks: {net: {ipv4_address: 10.1.0.2}}
    environment: {KAFKA_ADVERTISED_LISTENERS: 'IN://k:19092,OUT://localhost:29092'}
  user: {image: u, command: 'run host.docker.internal:29092 10.1.0.1', extra_hosts: ['b:10.1.0.2']}
networks: {net: {name: lan}}";
    assert_has(
        &Project::new(yaml, &[]).text(),
        &[
            "ports = { client = 9093, p19092 = 19092 }",
            "published.29092 = 9093",
            "address = \"10.1.0.2\"",
            "[\"k\", \"b\",",
            "\"k.lan\"",
            "\"run\", \"k:9093\"",
            "  user: names this machine",
        ],
    );
}

#[test]
fn bound_folders_give_their_inputs_but_no_old_data() {
    let yaml = "services: {a: {image: a, command: a /data/a.conf, volumes: [./d:/data, ./s:/sql]}}";
    let text = Project::new(yaml, &[("d/a.conf", "x"), ("d/old", "x"), ("s/1.sql", "x")]).text();
    let copies = "copy.\"/data/a.conf\" = \"./d/a.conf\"\ncopy.\"/sql\" = \"./s\"";
    assert_has(&text, &[copies, "volumes = [\"/data\"]", "/data is new", "/sql is a copy"]);
}

#[test]
fn variables_with_defaults_become_options() {
    let yaml = "services:
  a:
    image: a:${TAG:-1}
    command: run 'x ${MY_N:-1}' ${MORE:--a -b} ${NONE-} $UNSET $$y ${TAG:+on} ${UNSET:+off}
    environment: ['M=${MY_N-2}', 'N=${X:-${Y:-3}}', 'T=${TAG:-1}']";
    assert_has(
        &Project::new(yaml, &[(".env", "TAG=7")]).text(),
        &[
            "my-n = \"1\"\nmy-n-2 = \"2\"\ny = \"3\"\ntag = \"7\"",
            "image = \"a:7\"",
            r#"["run", "x {option.my-n}", "-a", "-b", "$y", "on"]"#,
            "env.M = \"{option.my-n-2}\"",
            "UNSET: not set, so empty",
        ],
    );
}

#[test]
fn secrets_are_neither_written_nor_printed() {
    let yaml = "services:
  a:
    image: a
    env_file: a.env
    environment: {DB_PASSWORD: hush1, V: $OUTER, API_KEY: '${K:-hush4}', P: null,
      U: '${U:-x://u:hush5@h}', W: '${OUTER:-plain}', X: '${MY_TOKEN:-${Z:-hush9}}'}
  b:
    image: b
    environment: {DB_PASSWORD: hush6, URL: 'pg://me:hush1@a/x'}
    command: [login, hush1, --token, hush7, 'curl -u me:${NO_PASSWORD} # NO_PASSWORD']";
    let files = [("a.env", "OF_FILE=hush2\nPIN=4711\nPEER=b:80"), (".env", "OUTER=hush3\nP=hush8")];
    let text = Project::new(yaml, &files).text();
    assert!(!text.contains("hush") && !text.contains("4711"), "{text}");
    assert_has(
        &text,
        &[
            "pg://me:{env.DB_PASSWORD}@a/x",
            "{env.DB_PASSWORD_2}",
            "env.W = \"{env.OUTER}\"",
            "{env.K}",
            "me:{env.NO_PASSWORD} # NO_PASSWORD",
            "{env.U}",
            "OF_FILE, as in env file of ./c.yml:4",
            "{env.B_PASSWORD}",
            "env.PEER = \"b:80\"",
        ],
    );
}

#[test]
fn all_refused_keys_are_listed_with_their_lines() {
    let yaml = "services:
  a:
    privileged: true
    future: 1
    volumes:
      - ./a.sock:/v
    image: a";
    assert_has(
        &Project::new(yaml, &[]).translate().err().unwrap().message,
        &[
            "c.yml:3: `privileged` of a",
            "c.yml:4: `future`",
            "c.yml:6: `volumes: /v` of a: nodes get no sockets",
        ],
    );
}

#[test]
fn volumes_with_one_name_are_shared() {
    let yaml = "services:
  a: {image: a, volumes: ['x:/x', 'z:/z']}
  b: {image: b, volumes: ['y:/y']}
volumes: {x: {name: one}, y: {name: one}, z: }";
    let parts = [r#"shared."/x" = "x""#, r#"shared."/y" = "x""#, r#"volumes = ["/z"]"#];
    assert_has(&Project::new(yaml, &[]).text(), &parts);
}

#[test]
fn services_on_separate_networks_are_no_cluster() {
    let yaml = "services:
  db1: {image: a, networks: {left: {aliases: [db]}}}
  db2: {image: a, networks: {right: {aliases: [db]}}}";
    let parts = ["db1: 1 of", "db1, db2: all networks become one", "the name db now leads"];
    assert_has(&Project::new(yaml, &[]).text(), &parts);
}

#[test]
fn a_command_ends_only_at_an_operator_and_with_a_note() {
    let yaml = "services: {a: {image: a, command: run b;c >d 2>/dev/null}}";
    let parts = [r#"args = ["run", "b;c", ">d"]"#, "a: the command ends at"];
    assert_has(&Project::new(yaml, &[]).text(), &parts);
}
