//! Translations of what Compose prints, without Compose.

use serde_json::json;

use super::*;

fn translate(resolved: Value, written: Value, yaml: &str) -> Result<Translation, Failure> {
    let [resolved, written] = [resolved, written].map(|it| json!({"name": "p", "services": it}));
    let files = vec![("c.yml".into(), yaml.into())];
    Translation::of(Config { program: "compose".into(), resolved, written, files }, &[])
}

/// `system.toml` and advice.
fn all_text(resolved: Value, written: Value) -> String {
    let translation = translate(resolved, written, "").unwrap();
    translation.to_toml("s") + &translation.advice("s", Language::Python).join("\n")
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no {part} in\n{text}");
    }
}

#[test]
fn numbered_services_become_one_group_that_loads() {
    let db = |n: u8| {
        json!({"image": "db", "expose": ["5"],
        "command": [format!("--id={n}"), "--all=db1,db2"],
        "healthcheck": {"test": ["CMD-SHELL", "test $${a} = \"{b}\""]}})
    };
    let app = json!({"ports": [{"target": 80}], "depends_on": {"db1": {}, "db2": {}},
        "deploy": {"replicas": 2}, "entrypoint": [], "command": ["./app"], "mem_limit": "67108864",
        "environment": {"a.b": "\"\n[x]\u{7f}"}, "ulimits": {"nofile": 99}});
    let services = json!({"db1": db(1), "db2": db(2), "app": app});
    let text = translate(services.clone(), services, "").unwrap().to_toml("s");
    assert_has(
        &text,
        &[
            "image = \"p-app\"\nnodes = 2\nvotes = false",
            "after = [\"db\"]\nports = { client = 80 }",
            "program = \"./app\"",
            "memory = \"64MiB\"",
            r#"hosts = ["db{group.index}"]"#,
            r#"args = ["--id={group.index}", "--all=db1,db2"]"#,
            r#"run = ["/bin/sh", "-c", "test ${{a} = \"{{b}\""]"#,
        ],
    );
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("system.toml"), text).unwrap();
    assert_eq!(tribunal_systems::load(folder.path()).unwrap().name, "s");
}

#[test]
fn services_that_differ_otherwise_stay_apart() {
    let services =
        json!({"n1": {"image": "x", "command": ["5"]}, "n2": {"image": "x", "command": ["7"]}});
    let text = all_text(services.clone(), services);
    assert_has(
        &text,
        &["name = \"n1-2\"", "args = [\"7\"]", "n1, n2: they differ", "8080 is a guess"],
    );
}

#[test]
fn variables_with_defaults_become_options() {
    let resolved =
        json!({"a": {"command": ["run", "x 1", "-a", "-b", "$$y"], "environment": {"M": "2"}}});
    let written = json!({"a": {"command": "run 'x ${MY_N:-1}' ${MORE:--a -b} ${NONE-} $$y",
        "environment": ["M=${MY_N-2}"]}});
    assert_has(
        &all_text(resolved, written),
        &[
            "my-n = \"1\"\nmy-n-2 = \"2\"",
            r#"["run", "x {option.my-n}", "-a", "-b", "$y"]"#,
            "env.M = \"{option.my-n-2}\"",
        ],
    );
}

#[test]
fn secrets_are_neither_written_nor_printed() {
    let same = json!({"environment": {"DB_PASSWORD": "hush6", "URL": "pg://me:hush1@a/x"},
        "command": ["login", "hush1", "--token", "hush7"]});
    let resolved = json!({"b": same, "a": {"environment": {"DB_PASSWORD": "hush1",
        "OF_FILE": "hush2", "V": "hush3", "API_KEY": "hush4", "U": "x://u:hush5@h", "P": "hush8"}}});
    let written = json!({"b": same, "a": {"environment": {"DB_PASSWORD": "hush1", "V": "$OUTER",
        "API_KEY": "${K:-hush4}", "U": "${U:-x://u:hush5@h}", "P": null}}});
    let text = all_text(resolved, written);
    assert!(!text.contains("hush"), "{text}");
    assert_has(
        &text,
        &[
            "pg://me:{env.DB_PASSWORD}@a/x",
            "{env.DB_PASSWORD_2}",
            "{env.OUTER}",
            "{env.K}",
            "{env.U}",
            "OF_FILE, as in env file of c.yml",
            "{env.B_PASSWORD}",
        ],
    );
}

#[test]
fn all_refused_keys_are_listed_with_their_lines() {
    let yaml = "services:\n  a:\n    privileged: true\n    future: 1\n    volumes:\n      - v:/v\n";
    let services = json!({"a": {"privileged": true, "future": 1, "scale": 2,
        "volumes": [{"type": "volume", "source": "v", "target": "/v"}]}});
    let failure = translate(services.clone(), services, yaml).err().unwrap();
    assert_has(
        &failure.message,
        &[
            "c.yml:3: `privileged` of a",
            "c.yml:4: `future`",
            "c.yml:6: `volumes: /v` of a: nodes cannot share",
        ],
    );
}
