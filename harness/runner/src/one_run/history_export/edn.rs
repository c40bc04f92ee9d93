//! Values as EDN.

use tribunal_history::Value;

/// A value. Lists are vectors, and JSON objects are maps with texts as keys.
pub(super) fn edn(value: &Value) -> String {
    match (value, value.as_array()) {
        (Value::Nil, _) => "nil".to_owned(),
        (Value::Text(text), _) => string(text),
        (_, Some(members)) => format!("[{}]", joined(members, &edn)),
        _ if value.fields().next().is_some() => {
            let field = |(name, value)| format!("{} {}", string(name), edn(value));
            format!("{{{}}}", value.fields().map(field).collect::<Vec<_>>().join(", "))
        }
        // Numbers, truth values and the empty map look the same in both formats.
        _ => value.to_json(),
    }
}

/// Members of a collection, without its brackets.
pub(super) fn joined(members: &[Value], write: &dyn Fn(&Value) -> String) -> String {
    members.iter().map(write).collect::<Vec<_>>().join(" ")
}

/// A string in ASCII, which no terminal and no locale of the reader changes.
pub(super) fn string(text: &str) -> String {
    let mut written = String::from('"');
    for unit in text.encode_utf16() {
        match u8::try_from(unit).map(char::from) {
            Ok(special @ ('"' | '\\')) => written.extend(['\\', special]),
            Ok(plain @ ' '..='~') => written.push(plain),
            _ => written += &format!("\\u{unit:04x}"),
        }
    }
    written + "\""
}

/// A keyword; a string if no keyword can have this name.
pub(super) fn keyword(name: &str) -> String {
    let is_plain = name.starts_with(|first: char| first.is_ascii_alphabetic())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
    if is_plain { format!(":{name}") } else { string(name) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_json_becomes_edn_and_text_stays_text() {
        let value = Value::from_json(r#"{"a":[true,null,1.5,{}],"b":"\"}\\\n😀"}"#).unwrap();
        assert_eq!(edn(&value), r#"{"a" [true nil 1.5 {}], "b" "\"}\\\u000a\ud83d\ude00"}"#);
        assert_eq!(["fetch-add", "a b", ""].map(keyword), [":fetch-add", "\"a b\"", "\"\""]);
    }
}
