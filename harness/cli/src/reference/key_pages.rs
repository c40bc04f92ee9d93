//! Pages that list the keys of a JSON Schema.

use serde_json::Value;

use super::settings::is_only_flag;
use super::{names, sentence};

/// Definitions of a schema with their headings, in the order of the page.
type Headings = &'static [(&'static str, &'static str)];

pub(super) const PROJECT: Headings = &[("Profile", "`[profile.NAME]`")];
pub(super) const CAMPAIGN: Headings = &[("Matrix", "`[[matrix]]`")];
pub(super) const SYSTEM: Headings = &[
    ("Nodes", "Node range"),
    ("Process", "`[[process]]`"),
    ("Ready", "Readiness check"),
    ("File", "`[[file]]`"),
    ("On", "Node choice"),
    ("List", "`[lists.NAME]`"),
    ("Client", "`[client]`"),
    ("BrokerFeature", "Part of `broker`"),
    ("Claim", "`[[claim]]`"),
    ("Promise", "Promise"),
    ("Times", "`[times]`"),
    ("GroupTable", "`[[group]]`"),
    ("ContainerTable", "`[group.container]`"),
    ("JobTable", "`[[job]]`"),
    ("StepTable", "`[[step]]`"),
    ("When", "Step time"),
    ("CommandTable", "`[[command]]`"),
    ("CommandTime", "Command time"),
    ("FaultTable", "`[[fault]]`"),
    ("NodeFate", "Fault effect"),
    ("OwnWorkload", "`[[workload]]`"),
    ("ExistingNode", "`[[node]]`"),
];
pub(super) const SCHEDULE: Headings = &[
    ("WrittenFault", "Fault"),
    ("At", "Start"),
    ("Targets", "Targets"),
    ("FaultFamily", "Family"),
    ("PlannedKind", "Kind"),
    ("PartitionShape", "Shape"),
    ("LinkHeal", "Heal"),
    ("Direction", "Direction"),
    ("PacketFault", "Packet fault"),
    ("ClockKind", "Clock"),
    ("CrashPoint", "Crash point"),
    ("DiskFault", "Disk fault"),
    ("FileSystem", "File system"),
    ("Trigger", "Trigger"),
    ("Action", "Event"),
    ("Place", "Place"),
    ("Link", "Link"),
    ("LinkEnd", "Link end"),
];

pub(super) fn page(schema: &Value, headings: Headings) -> String {
    let parts = headings.iter().map(|(name, heading)| (*heading, &schema["definitions"][name]));
    let mut text = String::new();
    for (heading, part) in [("Top level", schema)].into_iter().chain(parts) {
        text += &format!("\n## {heading}\n\n{}\n\n", description(part));
        text.extend(keys(part, headings).iter().map(|key| format!("- {key}\n")));
        text.extend(list(&part["oneOf"]).map(|form| variant(form, headings)));
        let all = part["properties"].as_object().into_iter().flatten();
        let flags = names(all.filter(|(name, key)| is_only_flag(name, key)).map(|it| it.0));
        if !flags.is_empty() {
            text += &format!("\nThese keys mean what their [flags](flags.md) do: {flags}.\n");
        }
    }
    text
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn description(schema: &Value) -> String {
    sentence(schema["description"].as_str().unwrap_or_else(|| panic!("add a comment to {schema}")))
}

/// Description of each key of a table, the required keys first. Flags have their own page.
fn keys(table: &Value, headings: Headings) -> Vec<String> {
    let is_required = |name: &str| list(&table["required"]).any(|it| it == name);
    let mut keys: Vec<_> = table["properties"].as_object().into_iter().flatten().collect();
    keys.retain(|(name, key)| !is_only_flag(name, key));
    keys.sort_by_key(|(name, _)| (!is_required(name), *name));
    let describe = |(name, key): (&String, &Value)| {
        let note = match &key["default"] {
            _ if is_required(name) => "; required".to_owned(),
            default @ (Value::Bool(_) | Value::Number(_)) => format!("; default `{default}`"),
            _ => String::new(),
        };
        format!("`{name}` ({}{note}): {}", kind(key, headings), description(key))
    };
    keys.into_iter().map(describe).collect()
}

/// Item for one variant of an enum: a name, or an object with the name as its only key.
fn variant(form: &Value, headings: Headings) -> String {
    let about = description(form);
    let Some((name, content)) = form["properties"].as_object().and_then(|it| it.iter().next())
    else {
        return format!("- `{}`: {about}\n", form.get("const").unwrap_or(&form["examples"][0]));
    };
    match &keys(content, headings)[..] {
        [] => format!("- `{{\"{name}\": …}}` ({}): {about}\n", kind(content, headings)),
        keys => format!("- `{{\"{name}\": {{…}}}}`: {about}\n  - {}\n", keys.join("\n  - ")),
    }
}

/// Type of a value in words, with links to the sections of other types.
fn kind(schema: &Value, headings: Headings) -> String {
    if let Some(name) = schema["$ref"].as_str().and_then(|path| path.rsplit('/').next()) {
        let found = headings.iter().find(|it| it.0 == name);
        let heading = found.unwrap_or_else(|| panic!("add a heading for {name}")).1;
        let words = heading.replace(['`', '[', ']'], "");
        return format!("[{words}](#{})", words.to_lowercase().replace('.', "").replace(' ', "-"));
    }
    if let Some(title) = schema["title"].as_str() {
        return title.to_owned();
    }
    let inner = list(&schema["anyOf"]).chain(list(&schema["allOf"]));
    let mut forms: Vec<_> = inner.map(|form| kind(form, headings)).collect();
    forms.extend(list(&schema["enum"]).map(|name| format!("`{name}`")));
    if forms.is_empty() {
        let values = &schema["additionalProperties"];
        let kinds = list(&schema["type"]).chain([&schema["type"]]).filter_map(Value::as_str);
        forms.extend(kinds.map(|name| match name {
            "array" => format!("list of {}", kind(&schema["items"], headings)),
            "object" if values.is_object() => format!("table of {}", kind(values, headings)),
            "object" => "table".to_owned(),
            _ => name.to_owned(),
        }));
    }
    forms.retain(|form| !form.is_empty() && form != "null");
    match &forms[..] {
        [first @ .., last] if !first.is_empty() => format!("{} or {last}", first.join(", ")),
        _ => forms.concat(),
    }
}
