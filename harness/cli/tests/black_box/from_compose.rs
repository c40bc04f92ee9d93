//! Folders from Compose files.

use std::process::Command;

use saphyr::{LoadableYamlNode, Yaml};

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

/// Import on a machine without any Compose.
fn new_system(tribunal: &Tribunal, yaml: &str) -> Command {
    let file = tribunal.file("c.yml", yaml);
    let mut command = tribunal.command(&["new", "system", "shop", "--from-compose", "c.yml"]);
    command.current_dir(file.parent().unwrap()).env("PATH", file.parent().unwrap());
    command
}

#[test]
fn a_compose_file_becomes_a_folder_without_its_secrets() {
    let tribunal = Tribunal::new();
    let folder = tribunal.file("db.env", "DB_SEED=hush-hush").with_file_name("shop");
    let mut import = new_system(&tribunal, COMPOSE);
    Ended::of(&mut import).exits(64).prints("c.yml:15: `privileged` of tool");
    assert!(!folder.exists());
    Ended::of(import.arg("--without=tool")).exits(0).prints("DB_SEED, as in");
    assert!(!std::fs::read_to_string(folder.join("system.toml")).unwrap().contains("hush"));
    let run = ["run", "--system", folder.to_str().unwrap(), "--dry-run", "--option=app-cache=5"];
    tribunal.call(&run).exits(64).prints("set the variable DB_SEED");
    Ended::of(tribunal.command(&run).env("DB_SEED", "x")).exits(0).prints("serve --cache 5");
}

#[test]
fn faults_aim_at_a_minority_of_unequal_members() {
    let yaml = "services:
  db-primary: {image: db, ports: [7001], healthcheck: {test: has-majority}}
  db0: {image: db, ports: [7002], command: --follow, depends_on: [db-primary]}
  db-b: {image: db, ports: [7003], deploy: {endpoint_mode: vip}}";
    let tribunal = Tribunal::new();
    let mut import = new_system(&tribunal, yaml);
    Ended::of(&mut import).exits(0).prints("db: 3 of db (db-primary, db0, db-b)");
    let folder = import.get_current_dir().unwrap().join("shop").display().to_string();
    tribunal
        .call(&["run", "--system", &folder, "--nemesis=kill:minority:db", "--dry-run"])
        .exits(0);
}

#[test]
fn a_built_image_is_named_as_the_installed_compose_does() {
    for (script, image) in [("echo 1.29.2", "p_db"), ("echo 2.24.6", "p-db"), ("exit 1", "p-db")] {
        let tribunal = Tribunal::new();
        // The shell reads `compose` as its script. A new executable file could still be busy.
        let script = tribunal.file("compose", script);
        std::os::unix::fs::symlink("/bin/sh", script.with_file_name("docker")).unwrap();
        let mut import = new_system(&tribunal, "name: p\nservices: {db: {build: .}}");
        Ended::of(&mut import).exits(0).prints(&format!("db: 1 of {image}"));
    }
}

#[test]
fn the_first_compose_is_known_without_its_answer() {
    let tribunal = Tribunal::new();
    tribunal.file("docker-compose", "#!/usr/bin/python3\n");
    let mut import = new_system(&tribunal, "name: p\nservices: {db: {build: .}}");
    Ended::of(&mut import).exits(0).prints("db: 1 of p_db").prints("as Compose 1 builds it");
}

#[test]
fn variables_and_anchors_have_the_values_of_compose() {
    if !has_program("docker-compose") {
        return;
    }
    let yaml = "
x-a: &a {image: 'a${FULL:-1}b${EMPTY:-2}c${EMPTY-3}d${GONE-4}e$GONE-$QUOTED-$BOTH'}
x-b: &b {image: b, user: second, working_dir: /second}
services:
  base: {<<: [*a, *b], working_dir: /own}
  more: {extends: {service: base}, user: third}";
    let tribunal = Tribunal::new();
    let variables = "FULL=5\nEMPTY=\nexport QUOTED=\"${FULL}6\" # c\nBOTH=file\n";
    let folder = tribunal.file(".env", variables).with_file_name("");
    Ended::of(new_system(&tribunal, yaml).env("BOTH", "shell")).exits(0);
    let ours = std::fs::read_to_string(folder.join("shop/system.toml")).unwrap();
    let mut compose = Command::new("docker-compose");
    compose.args(["--file=c.yml", "config"]).env("BOTH", "shell").current_dir(folder);
    let output = compose.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let theirs = Yaml::load_from_str(str::from_utf8(&output.stdout).unwrap()).unwrap();
    for (at, name) in [(1, "base"), (2, "more")] {
        let table = ours.split("[[group]]").nth(at).unwrap();
        for (from, to) in [("image", "image"), ("user", "user"), ("working_dir", "workdir")] {
            let line = format!("{to} = {:?}", theirs[0]["services"][name][from].as_str().unwrap());
            assert!(table.contains(&line), "no {line} in {table}");
        }
    }
}
