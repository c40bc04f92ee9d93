//! Conversion of values: one row for each kind of value in each format.

use crate::strictly;

/// Converts an EDN value and formats the result.
fn convert_edn(value: &str) -> Result<String, String> {
    let text = format!("{{:type :invoke :f :write :process 0 :value {value}}}\n");
    first_value(&text)
}

fn convert_json(value: &str) -> Result<String, String> {
    let text = format!("{{\"type\":\"invoke\",\"f\":\"write\",\"process\":0,\"value\":{value}}}\n");
    first_value(&text)
}

fn first_value(text: &str) -> Result<String, String> {
    let parsed = strictly(text.as_bytes()).map_err(|error| error.to_string())?;
    let event = parsed.history.events()[0];
    Ok(parsed.history.values().show(event.value))
}

#[test]
fn edn_values_are_converted() {
    for (written, value) in [
        ("nil", "nil"),
        ("-17", "-17"),
        ("+4", "4"),
        ("42N", "42"),
        ("9223372036854775808", "\"9223372036854775808\""),
        ("9223372036854775808N", "\"9223372036854775808\""),
        ("-1.5e3", "\"-1500.0\""),
        ("1.50M", "\"1.5M\""),
        ("0x7f10", "32528"),
        ("007", "7"),
        ("2/3", "\"2/3\""),
        ("##Inf", "\"##Inf\""),
        ("true", "\"true\""),
        (":a/b", "\"a/b\""),
        ("sym", "\"sym\""),
        ("-", "\"-\""),
        ("\"a\\n\\u00e9\\101\"", "\"a\\néA\""),
        ("\"two\nlines\"", "\"two\\nlines\""),
        ("\\a", "\"a\""),
        ("\\newline", "\"\\n\""),
        ("\\u0041", "\"A\""),
        ("\\(", "\"(\""),
        ("\\é", "\"é\""),
        ("[]", "[]"),
        ("(1, 2 , [3])", "[1 2 [3]]"),
        ("#{3 1}", "[1 3]"),
        ("{:b 1, \"0\" [2]}", "[[\"b\" 1] [\"0\" [2]]]"),
        ("{7 1, 5 [2]}", "[[5 [2]] [7 1]]"),
        ("#inst \"2020-01-01T00:00:00Z\"", "\"2020-01-01T00:00:00Z\""),
        ("#jepsen.Tuple[1 2]", "[1 2]"),
        ("#object[java.net.URI 0x1f \"http://a\"]", "\"http://a\""),
        ("#\"\\d+\"", "\"\\\\d+\""),
        ("#'clojure.core/map", "\"\\'clojure.core/map\""),
        ("#:user{:a 1}", "[[\"a\" 1]]"),
        ("[1 #_ 2 #_ #_ 3 4 5]", "[1 5]"),
        ("#_1 ^{:m 1} 3", "3"),
        ("[1;2\n3]", "[1 3]"),
    ] {
        assert_eq!(convert_edn(written).as_deref(), Ok(value), "{written}");
    }
}

#[test]
fn json_values_are_converted() {
    for (written, value) in [
        ("null", "nil"),
        ("-17", "-17"),
        ("9223372036854775807", "9223372036854775807"),
        ("9223372036854775808", "\"9223372036854775808\""),
        ("1.50", "\"1.5\""),
        ("1e3", "1000"),
        ("1.0", "1"),
        ("NaN", "\"NaN\""),
        ("true", "\"true\""),
        ("\"a\\u00e9\\ud83d\\ude00\\/\"", "\"aé😀/\""),
        ("[1, [2]]", "[1 [2]]"),
        ("{\"7\":1,\"5\":[2],\"x\":{}}", "[[\"x\" []] [5 [2]] [7 1]]"),
        ("{\"007\":1,\"1.0\":2}", "[[\"007\" 1] [\"1.0\" 2]]"),
        ("[\"0\",{\"1\":\"2\"}]", "[\"0\" [[1 \"2\"]]]"),
    ] {
        assert_eq!(convert_json(written).as_deref(), Ok(value), "{written}");
    }
}

#[test]
fn invalid_values_are_refused() {
    for written in [
        "1x",
        "08",
        "1e",
        "#object[a.B 0x1 \"a.B@1\"]",
        "#<Atom@1: {:a 1}>",
        "\\nonsense",
        "\"\\q\"",
        "#",
        ":",
        "{:a}",
        "[1)",
        "\"\\ud800\"",
    ] {
        assert!(convert_edn(written).is_err(), "{written}");
    }
    for written in [
        "01",
        "+1",
        "1.",
        ".5",
        "nul",
        "'a'",
        "[1,]",
        "[,1]",
        "[1 2]",
        "{\"a\"}",
        "{\"a\" 1}",
        "{1:2}",
        "{\"a\":1,}",
        "\"\\x\"",
        "\"\\101\"",
        "\"\\ud800\"",
        "\"\t\"",
        "[1}",
        "]",
        "",
    ] {
        assert!(convert_json(written).is_err(), "{written}");
    }
}

#[test]
fn nesting_is_limited_without_recursion() {
    let nested = |depth: usize| "[".repeat(depth) + &"]".repeat(depth);
    assert!(convert_edn(&nested(64)).is_ok() && convert_json(&nested(64)).is_ok());
    for depth in [65, 200_000] {
        let error = convert_edn(&nested(depth)).unwrap_err();
        assert!(error.ends_with("lists are nested more than 64 deep"), "{error}");
        assert!(convert_json(&nested(depth)).is_err());
    }
    // Skipped values may be nested more deeply.
    let text = format!("{{:type :invoke :f :read :process 0 :x {}}}", nested(200_000));
    assert!(strictly(text.as_bytes()).is_ok());
    let objects = "#object[".repeat(200_000) + &"]".repeat(200_000);
    assert!(convert_edn(&objects).is_err());
    let text = format!("{{:type :invoke :f :read :process 0 :x {objects}}}");
    assert!(strictly(text.as_bytes()).is_ok());
    let many = format!("{}{} 7", "#_".repeat(100_000), " 1".repeat(100_000));
    assert_eq!(convert_edn(&many).as_deref(), Ok("7"));
}
