//! Values that stay out of the folder, and values that only look like secrets.

use super::super::secrets::places;
use super::{Project, assert_has};
use crate::mutator::mutate_text;

const SCRIPTS: [&str; 16] = [
    "CREATE USER u IDENTIFIED BY 'hush';",
    "alter user u identified with sha2 by 'hush'",
    "psql -c \"CREATE ROLE u LOGIN PASSWORD 'hush'\"",
    "db.createUser({user:'u', pwd:'hush'})",
    "echo 'sentinel auth-pass main hush' >> s.conf",
    "echo \"requirepass hush\" > r.conf",
    "P=$(cat /run/secrets/p || echo 'hush')",
    "echo hush > /etc/keyfile",
    "login ${DB_PASSWORD:-hush}",
    "rabbitmqctl add_user u hush && true",
    "mc alias set s http://s:9000 u hush;",
    "cqlsh -u u -p hush",
    "etcdctl --user u:hush get é",
    "redis-server --user u on >hush",
    "PlainLoginModule required user_u=\"hush\";",
    r#"post "{\"password\":\"hush\"}""#,
];

#[test]
fn passwords_in_scripts_stay_out_of_the_folder() {
    for script in SCRIPTS {
        let word = serde_json::Value::from(script.replace('$', "$$"));
        let yaml = format!("services: {{a: {{image: a, command: [sh, -c, {word}]}}}}");
        let text = Project::new(&yaml, &[]).text();
        assert!(!text.contains("hush"), "{text}");
        assert!(places(script).into_iter().all(|it| &script[it] == "hush"), "{script}");
    }
}

#[test]
fn ordinary_scripts_have_no_passwords() {
    for script in [
        "mkdir -p logs && mysqld",
        "check --password $P || echo 'failed'",
        "echo \"set the password\"; echo \"done\"",
        "grep requirepass /etc/r.conf",
        "java -Djava.security.auth.login.config=/etc/jaas.conf",
        "etcd --initial-cluster-token=one --auth trust",
        "echo 'ping()' | mongo -p $PASSWORD",
        "psql -U u -p 5433",
    ] {
        assert_eq!(places(script), [], "{script}");
    }
}

#[test]
fn settings_of_an_env_file_need_no_export() {
    let file = "ALLOW_EMPTY_PASSWORD=yes\nDB_PASSWORD_FILE=/etc/p\nKEY_CONVERTER=org.x.Json\n\
        TZ=Etc/UTC\nDB_USER=shop\nHEAP=512m\nVOTERS=1@a:9093\nPASSWORD_DC1=hush\n\
        HOOK=http://x/hush2";
    let text = Project::new("services: {a: {image: a, env_file: e}}", &[("e", file)]).text();
    assert_has(&text, &["{env.PASSWORD_DC1}", "{env.HOOK}"]);
    assert_eq!(text.matches("{env.").count(), 2, "{text}");
}

#[test]
fn places_in_mutated_scripts_are_whole_characters() {
    mutate_text(&SCRIPTS, 300, |text| {
        let found = places(text);
        assert!(found.iter().all(|it| text.get(it.clone()).is_some()), "{text}");
        !found.is_empty()
    });
}
