//! Schemas of the files that serde reads.

use schemars::Schema;
use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use serde_json::{Value, json};
use tribunal_runner::unstable::WrittenSchedule;
use tribunal_workloads::WORKLOADS;

use super::settings::suggested;

pub(super) fn system() -> Value {
    let settings = settings().with_transform(RecursiveTransform(remove_null));
    let mut schema = tribunal_systems::system_schema(settings.into_generator()).to_value();
    schema["title"] = json!("system.toml");
    schema["properties"]["workloads"]["items"] = suggested(WORKLOADS.iter().map(|it| it.name));
    schema
}

pub(super) fn schedule() -> Value {
    let mut schema =
        settings().into_generator().into_root_schema_for::<WrittenSchedule>().to_value();
    schema["title"] = json!("Fault schedule");
    // `--schedule` replaces these two forms in the text, before serde sees it.
    let mut allow = |name: &str, form: Value| {
        schema["definitions"][name]["oneOf"].as_array_mut().expect(name).push(form);
    };
    let about = "A time with its unit is short for `{\"time\": …}`.";
    allow(
        "At",
        json!({ "type": "string", "pattern": "^[0-9.]", "examples": ["2s"], "description": about }),
    );
    let about = "A file of an unmodified program loses its end while the node is down.";
    allow("DiskFault", json!({ "type": "string", "const": "truncate", "description": about }));
    schema
}

/// Editors for TOML read no later draft than 7.
fn settings() -> SchemaSettings {
    SchemaSettings::draft07().with_transform(RecursiveTransform(remove_rust))
}

/// Removes Rust's names of integers, and keeps the first paragraph of a comment as one line.
fn remove_rust(schema: &mut Schema) {
    schema.remove("format");
    if let Some(Value::String(text)) = schema.get_mut("description") {
        *text = text.split("\n\n").next().unwrap_or_default().replace('\n', " ");
    }
}

/// TOML has no null.
fn remove_null(schema: &mut Schema) {
    if schema.get("default").is_some_and(Value::is_null) {
        schema.remove("default");
    }
    if let Some(Value::Array(forms)) = schema.get_mut("anyOf") {
        forms.retain(|form| form["type"] != "null");
        if forms.len() == 1 {
            // Validators name the wrong key inside `allOf`, but not inside `anyOf`.
            let only = schema.remove("anyOf").unwrap_or_default();
            schema.insert("allOf".into(), only);
        }
    }
    if let Some(kinds) = schema.get_mut("type").filter(|kinds| kinds[1] == "null") {
        *kinds = kinds[0].take();
    }
}
