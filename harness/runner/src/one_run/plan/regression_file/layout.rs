//! A plan as JSON that people read: times have units, and each fault or operation has one line.

use std::time::Duration;

use serde_json::Value;

use crate::one_run::settings::parse_time_with_unit;

/// Fields whose numbers are nanoseconds.
const TIMES: [&str; 8] = [
    "at",
    "time",
    "lasts",
    "delay",
    "duration",
    "time_limit",
    "operation_timeout",
    "recovery_limit",
];
/// Fields within which the user chooses the names.
const FREE: [&str; 3] = ["options", "operation", "mix"];
/// Length up to which a value stays in one line.
const LINE_MAX: usize = 70;

/// Text of a plan that is a field of the file.
pub(super) fn readable(mut plan: Value) -> String {
    for_each_time(&mut plan, &mut |time| {
        if let Some(nanos) = time.as_u64() {
            let text = humantime::format_duration(Duration::from_nanos(nanos)).to_string();
            if parse_time_with_unit(&text).is_ok() {
                *time = text.into();
            }
        }
    });
    indented(&plan, "\n  ")
}

/// Replaces times with units by nanoseconds.
pub(super) fn read_times(plan: &mut Value) -> Result<(), String> {
    let mut result = Ok(());
    for_each_time(plan, &mut |time| match time.as_str().map(parse_time_with_unit) {
        Some(Ok(nanos)) => *time = nanos.0.into(),
        Some(Err(reason)) => result = Err(reason),
        None => {}
    });
    result
}

fn for_each_time(value: &mut Value, change: &mut dyn FnMut(&mut Value)) {
    for item in value.as_array_mut().into_iter().flatten() {
        for_each_time(item, change);
    }
    for (name, field) in value.as_object_mut().into_iter().flatten() {
        if TIMES.contains(&name.as_str()) {
            change(field);
        }
        if !FREE.contains(&name.as_str()) {
            for_each_time(field, change);
        }
    }
}

/// `margin` is a line break with the indentation of the value.
fn indented(value: &Value, margin: &str) -> String {
    let (line, inner) = (value.to_string(), format!("{margin}  "));
    let (open, parts, close): (_, Vec<String>, _) = match value {
        _ if line.len() <= LINE_MAX => return line,
        Value::Array(items) => ('[', items.iter().map(Value::to_string).collect::<Vec<_>>(), ']'),
        Value::Object(fields) => {
            let field = |(name, value): (&String, &Value)| {
                format!("{}: {}", Value::from(name.as_str()), indented(value, &inner))
            };
            ('{', fields.iter().map(field).collect::<Vec<_>>(), '}')
        }
        _ => return line,
    };
    format!("{open}{inner}{}{margin}{close}", parts.join(&format!(",{inner}")))
}
