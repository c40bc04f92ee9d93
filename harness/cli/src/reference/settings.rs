//! Schemas of project and campaign files, whose keys are the flags of `run`.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};
use tribunal_checkers::IsolationLevel;
use tribunal_nemesis::NEMESES;
use tribunal_runner::unstable::keys::{self, Key, Kind};
use tribunal_runner::unstable::{CLUSTERS, FailOn};
use tribunal_systems::SYSTEMS;
use tribunal_workloads::WORKLOADS;

use super::sentence;

pub(super) fn project() -> Value {
    let aliases = keys::PLURALS.iter().chain(&keys::OF_JEPSEN).map(|it| it.0);
    let names = keys::names().into_iter().chain(aliases);
    let mut profile = Value::from_iter(names.map(|name| (name, setting(name))));
    for (plural, name) in keys::PLURALS {
        profile[plural]["description"] = json!(format!("Another name for `{name}`."));
    }
    let about = "Profile that supplies the keys which this profile lacks. Default: `default`.";
    profile["inherits"] = json!({ "type": "string", "description": about });
    let top = json!({ "profile": {
        "description": "Profiles by name. A name has at most 32 letters, digits, `-` and `_`.",
        "type": "object",
        "additionalProperties": { "$ref": "#/definitions/Profile" },
    }});
    let about = "Settings for `--profile NAME`. The profile `default` applies to every run.";
    let definitions = json!({ "Profile": table(about, profile) });
    root(
        "tribunal.toml",
        table("Settings of a project. The file has at most 256 KiB.", top),
        definitions,
    )
}

pub(super) fn campaign() -> Value {
    let own =
        keys::campaign_keys(true).into_iter().map(|name| (name.to_owned(), of_campaign(name)));
    let matrix: Map<String, Value> = own.collect();
    let shared =
        |name| (name, json!({ "$ref": format!("#/definitions/Matrix/properties/{name}") }));
    let defaults = Value::from_iter(keys::campaign_keys(false).into_iter().map(shared));
    let top = json!({
        "name": {
            "description": "Name of the campaign and of its folder: at most 60 letters, digits, \
                `.`, `-` and `_`. The default is the file's name without its extension.",
            "type": "string",
        },
        "defaults": table("Values for every matrix. It takes all keys of `[[matrix]]` but `bugs`.", defaults),
        "matrix": {
            "description": "Combinations to run.",
            "type": "array",
            "minItems": 1,
            "items": { "$ref": "#/definitions/Matrix" },
        },
    });
    let mut top = table("Many batches with one result. The file has at most 1 MiB.", top);
    top["required"] = json!(["matrix"]);
    let about = "One batch for each combination of `systems`, `workloads`, `nemeses` and `clusters`. \
        Its values replace those of `[defaults]`.";
    root("Campaign", top, json!({ "Matrix": table(about, matrix.into()) }))
}

fn root(title: &str, mut schema: Value, definitions: Value) -> Value {
    schema["$schema"] = json!("http://json-schema.org/draft-07/schema#");
    schema["title"] = json!(title);
    schema["definitions"] = definitions;
    schema
}

fn table(about: &str, keys: Value) -> Value {
    json!({ "description": about, "type": "object", "properties": keys, "additionalProperties": false })
}

fn of_campaign(name: &str) -> Value {
    let (flag, about) = match name {
        "clusters" => ("cluster", "Clusters in which the nodes run."),
        "systems" => (
            "system",
            "Systems to test: names, or folders such as `./mine`. `all` leaves \
            out the systems that are faulty by design.",
        ),
        "workloads" => ("workload", "Workloads to run."),
        "nemeses" => (
            "nemesis",
            "Faults. Each entry is one value of `--nemesis`, such as \
            `partition,kill` or `none`.",
        ),
        "bugs" => (
            "bug",
            "Bugs to plant, each alone and with the flags that suit it. Of \
            `[defaults]`, only `seed` applies to such a matrix.",
        ),
        "thresholds" => {
            let about = &setting(name)["description"];
            return json!({ "description": about, "type": "array", "items": text(name) });
        }
        _ => return setting(name),
    };
    let list = json!({ "type": "array", "minItems": 1, "items": text(flag) });
    json!({ "description": about, "anyOf": [{ "enum": ["all"] }, list] })
}

fn setting(name: &str) -> Value {
    let key = keys::named(name).expect("a key");
    let number_or_text = json!({ "type": ["integer", "string"], "minimum": 0 });
    let mut schema = match key.kind {
        Kind::Name | Kind::System | Kind::Program => text(key.name),
        Kind::File => json!({ "title": "path", "type": "string" }),
        Kind::Number => json!({ "type": "integer", "minimum": 0 }),
        Kind::Rate | Kind::Clients => number_or_text,
        Kind::Time => json!({ "title": "time", "type": ["number", "string"] }),
        Kind::Switch => json!({ "type": "boolean", "default": false }),
        Kind::Names | Kind::Thresholds => {
            json!({ "anyOf": [text(key.name), { "type": "array", "items": text(key.name) }] })
        }
        Kind::Options => json!({ "type": "object", "additionalProperties": number_or_text }),
    };
    schema["description"] = match keys::OF_JEPSEN.iter().any(|it| it.0 == name) {
        true => json!(format!("Jepsen's name for `{}`.", key.name)),
        false => json!(description(key)),
    };
    schema
}

/// Help of the flag, with the limits for which `--help` has no room.
fn description(key: &Key) -> String {
    let limits = match key.name {
        "bug" => return "Bugs to plant in the nodes.".into(),
        "concurrency" => " From 1 to 1,000.",
        "rate" => " From 1 to 1,000,000.",
        "time-limit" | "operation-timeout" | "recovery-limit" => " From 10 ms to 7 days.",
        "runs" => " At most 10,000 live runs, or 1,000,000 simulations.",
        "threshold" => " At most 16 thresholds.",
        "nodes" => " A system may have another default, and sets the range.",
        "keep-data" | "keep-failed-data" => " Write a size such as `\"500MiB\"`, or `\"all\"`.",
        "option" => " Write it as `{ keys = 4 }`.",
        _ => "",
    };
    help(key) + limits
}

fn help(key: &Key) -> String {
    sentence(&key.full_help().replace("; can be repeated", ""))
}

/// Whether the schema of a key says no more than the help of the flag with its name.
pub(super) fn is_only_flag(name: &str, schema: &Value) -> bool {
    keys::named(name).is_ok_and(|key| key.name == name && schema["description"] == help(key))
}

/// Schema of one text of a key.
fn text(key: &str) -> Value {
    match key {
        "cluster" => json!({ "enum": Vec::from_iter(CLUSTERS.iter().map(|it| it.name)) }),
        "system" => suggested(SYSTEMS.iter().map(|it| it.name)),
        "workload" => suggested(WORKLOADS.iter().map(|it| it.name)),
        "nemesis" => suggested(NEMESES.iter().map(|it| it.name).chain(["all", "none"])),
        "fail-on" => suggested(FailOn::ALL.map(FailOn::name)),
        "consistency-model" => suggested(IsolationLevel::with_names().map(IsolationLevel::name)),
        _ => json!({ "type": "string" }),
    }
}

/// Schema of any text, for which editors offer these names.
pub(super) fn suggested(names: impl IntoIterator<Item = &'static str>) -> Value {
    json!({ "title": "string", "anyOf": [{ "enum": BTreeSet::from_iter(names) }, { "type": "string" }] })
}
