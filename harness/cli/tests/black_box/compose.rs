//! Folders from Compose files, and groups that run their images as `docker run` would.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

use tribunal_docker::{Engine, Image};

use crate::prerequisites::{has_docker, is_met};
use crate::support::{Ended, Tribunal, has_program};

const COMPOSE: &str = "
services:
  db:
    image: db
    env_file: db.env
    volumes: ['data:/var/lib/db']
    healthcheck: {test: ping-db}
  app:
    image: app
    command: serve --cache ${APP_CACHE:-0}
    depends_on: [db]
    ports: ['1234:80']
  tool:
    image: tool
    privileged: true
volumes: {data: }
";

const CONTAINERS: &str = r#"
name = "images"
workloads = ["register"]
client = { port = "redis", speaks = "redis" }

[[group]]
name = "db"
image = "REDIS"
ports = { redis = 6379 }
container = { hosts = ["store{index}"], copy = { "/etc/r.conf" = "r.conf" }, volumes = ["/v"] }
process = [{ args = ["/etc/r.conf"] }]

[[group]]
name = "shell"
image = "BASH"
after = ["db"]
[group.container]
user = "77"
workdir = "/v"
hostname = "box"
memory = "64MiB"
ulimits.nofile = [99, 99]
secrets."/run/secrets/pw" = "pw"
texts."/name" = "{group}"
[[group.process]]
args = ["-c", """exec 3</dev/tcp/store1/6379 >&2
echo $UID $PWD $HOSTNAME $(ulimit -n) $(</name) $(</run/secrets/pw); kill -STOP $$"""]
ready = { contains = "box" }
"#;

fn new_system(tribunal: &Tribunal) -> Command {
    let file = tribunal.file("c.yml", COMPOSE);
    let mut command = tribunal.command(&["new", "system", "shop", "--from-compose", "c.yml"]);
    command.current_dir(file.parent().unwrap());
    command
}

#[test]
fn a_compose_file_becomes_a_folder_without_its_secrets() {
    let tribunal = Tribunal::new();
    let folder = tribunal.file("db.env", "DB_SEED=hush-hush").with_file_name("shop");
    let has_compose = new_system(&tribunal).output().unwrap().status.code() != Some(69);
    if !is_met("TRIBUNAL_REQUIRE_COMPOSE", has_compose.then_some(()).ok_or("no recent Compose")) {
        return;
    }
    Ended::of(&mut new_system(&tribunal)).exits(64).prints("c.yml:15: `privileged` of tool");
    Ended::of(new_system(&tribunal).arg("--without=tool")).exits(0).prints("DB_SEED, as in");
    assert!(!std::fs::read_to_string(folder.join("system.toml")).unwrap().contains("hush"));
    let run = ["run", "--system", folder.to_str().unwrap(), "--dry-run", "--option=app-cache=5"];
    tribunal.call(&run).exits(64).prints("set the variable DB_SEED");
    Ended::of(tribunal.command(&run).env("DB_SEED", "x")).exits(0).prints("serve --cache 5");
}

#[test]
fn an_old_or_failing_compose_gives_an_error_and_no_folder() {
    let help = "case $* in *--help) echo --no-env-resolution; exit; esac";
    for (script, code, printed) in [
        ("echo old".to_owned(), 69, "needs a recent Compose"),
        (format!("{help}; echo garbage"), 69, "its output is no JSON"),
        (format!("{help}; echo line 3 >&2; exit 1"), 64, "Compose refuses c.yml: line 3"),
        (format!("{help}; echo '[]'"), 64, "the services have 0 containers"),
    ] {
        let tribunal = Tribunal::new();
        // The shell reads `compose` as its script. A new executable file could still be busy.
        let script = tribunal.file("compose", &script);
        std::os::unix::fs::symlink("/bin/sh", script.with_file_name("docker")).unwrap();
        Ended::of(new_system(&tribunal).env("PATH", script.parent().unwrap()))
            .exits(code)
            .prints(printed);
        assert!(!script.with_file_name("shop").exists());
    }
}

/// Writes a folder with this description, and returns its path.
fn folder_with(tribunal: &Tribunal, description: &str) -> String {
    tribunal.file("r.conf", "protected-mode no\ndir /v\n");
    std::fs::set_permissions(tribunal.file("pw", "hush-hush\n"), PermissionsExt::from_mode(0o644))
        .unwrap();
    tribunal.file("system.toml", description).parent().unwrap().display().to_string()
}

#[test]
fn wrong_settings_of_containers_are_refused_with_a_line() {
    let tribunal = Tribunal::new();
    for (right, wrong, printed) in [
        ("workdir = \"/v\"", "workdir = \"v\"", ":19: 'v' is no path in a container"),
        ("hostname = \"box\"", "hostname = \"a b\"", ":20: 'a b' is no host name"),
        ("64MiB", "1", ":21: this limit is not possible"),
        ("= \"pw\"", "= \"gone\"", ":23: cannot read gone"),
        ("{group}", "{data}", ":24: only {node}"),
        ("image = \"BASH\"", "", ":17: the container has no image"),
        ("workloads", "cluster = \"process\"\nworkloads", "so it needs containers"),
    ] {
        let folder = folder_with(&tribunal, &CONTAINERS.replace(right, wrong));
        tribunal.call(&["run", "--system", &folder, "--dry-run"]).exits(64).prints(printed);
    }
}

#[tokio::test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
async fn long_test_each_group_runs_its_own_image_with_its_settings() {
    if !has_docker().await || !has_program("redis-server") {
        return;
    }
    let (engine, mut description) = (Engine::connect().await.unwrap(), CONTAINERS.to_owned());
    for (word, name) in [("REDIS", "redis-server"), ("BASH", "bash")] {
        let path = std::env::var("PATH").unwrap();
        let program = path.split(':').map(|it| Path::new(it).join(name)).find(|it| it.is_file());
        let image = Image::ensure(&engine, &program.unwrap()).await.unwrap();
        description = description.replace(word, &image.name);
    }
    let tribunal = Tribunal::new();
    let folder = folder_with(&tribunal, &description);
    tribunal.call(&["run", "--system", &folder, "--nemesis=none", "--time-limit=3s"]).exits(0);
    let log = std::fs::read_to_string(tribunal.store().join("latest/nodes/n2/stderr.log")).unwrap();
    assert!(log.contains("77 /v box 99 shell [secret]"), "{log}");
}
