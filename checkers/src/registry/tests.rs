//! Completeness of the registry: every checker has a name, operations and settings.

use tribunal_history::{Function, Value};

use super::*;

#[test]
fn every_name_is_unique_and_makes_a_checker() {
    for (place, named) in CHECKERS.iter().enumerate() {
        let first = CHECKERS.iter().position(|other| other.name == named.name);
        assert_eq!(first, Some(place), "{} twice", named.name);
        assert!(!(named.make)().name().is_empty());
    }
    assert!(find_checker("nonsense").is_none());
}

#[test]
fn a_checker_has_operations_unless_it_is_another_name() {
    for named in CHECKERS {
        let is_alias = named.about.starts_with("another name of ");
        assert_eq!(named.operations.is_empty(), is_alias, "{}", named.name);
        for other in named.rather_than {
            let other = find_checker(other).unwrap_or_else(|| panic!("no checker {other}"));
            let shares = |form: &&Form| {
                other.operations.iter().any(|theirs| theirs.function == form.function)
            };
            assert!(named.operations.iter().any(|form| shares(&form)), "{}", other.name);
        }
    }
}

#[test]
fn settings_are_in_registry_order_with_initial_first() {
    let names = |of: &mut dyn Iterator<Item = &'static str>| of.collect::<Vec<_>>();
    let with_settings =
        names(&mut accepted_settings::ACCEPTED_SETTINGS.iter().map(|accepted| accepted.name));
    let has_settings = |name: &&str| accepted_settings::find(name).is_some();
    let checkers = names(&mut CHECKERS.iter().map(|named| named.name).filter(has_settings));
    assert_eq!(checkers, with_settings, "in the order of the registry");
    for named in CHECKERS {
        let parameters = named.parameters();
        let is_initial = |parameter: &Parameter| parameter.name == accepted_settings::INITIAL;
        let first = parameters.iter().position(is_initial);
        assert!(first.is_none_or(|place| place == 0), "{}: initial is first", named.name);
        // Settings that repeat the defaults give the same checker.
        let settings = Settings { initial: first.map(|_| Value::Nil), ..Settings::default() };
        let made = named.make_with(&settings).unwrap();
        assert_eq!(made.name(), (named.make)().name());
    }
}

#[test]
fn the_error_for_an_invalid_setting_lists_the_valid_ones() {
    let refusal = |model: &str, initial: Option<Value>, options: &[(&str, &str)]| {
        let own = |(name, value): &(&str, &str)| ((*name).to_owned(), (*value).to_owned());
        let settings = Settings { initial, options: options.iter().map(own).collect() };
        let made = find_checker(model).unwrap().make_with(&settings);
        made.map(|made| made.name()).map_err(|refusal| refusal.to_string())
    };
    let cases = [
        (
            "bank",
            &[("sum", "5")][..],
            "the model bank has no option 'sum'; it has total, debts, accounts",
        ),
        (
            "register",
            &[("initial", "5")],
            "the model register has no option 'initial'; it has none",
        ),
        (
            "semaphore",
            &[("permits", "-1")],
            "permits of the model semaphore is a whole number from 0 on, not '-1'",
        ),
        (
            "staleness",
            &[("limit", "5")],
            "limit of the model staleness is a time, as 50ms, not '5'",
        ),
    ];
    for (model, options, words) in cases {
        assert_eq!(refusal(model, None, options), Err(words.to_owned()));
    }
    let start = refusal("mutex", Some(Value::Int(1)), &[]);
    assert!(start.is_err_and(|words| words.contains("takes no initial value")));
    let start = refusal("counter", Some(Value::text("a")), &[]);
    let words = "initial of the model counter is a whole number, not '\"a\"'";
    assert_eq!(start, Err(words.to_owned()));
    let good =
        [("bank", "total", "100"), ("semaphore", "permits", "3"), ("staleness", "limit", "50ms")];
    for (model, name, value) in good {
        assert!(refusal(model, None, &[(name, value)]).is_ok());
    }
}

#[test]
fn functions_are_spelled_as_in_histories() {
    const FOREIGN: [&str; 8] = [
        "send-many",
        "assign",
        "subscribe",
        "commit",
        "committed",
        "crash",
        "debug-topic-partitions",
        "echo",
    ];
    let forms = CHECKERS.iter().flat_map(|named| named.operations);
    for Form { function, .. } in forms {
        let is_known = Function::from_name(function).is_some() || FOREIGN.contains(function);
        assert!(is_known, "{function}");
    }
}
