//! Checks the imports between the runner's modules against the order in its `lib.rs` and in the
//! files of its floors.

use crate::sources;

const FLOORS: [(&str, &str); 2] = [
    ("one_run", include_str!("../../../runner/src/one_run.rs")),
    ("many_runs", include_str!("../../../runner/src/many_runs.rs")),
];

fn first_word(text: &str) -> &str {
    text.trim_start().split(|it: char| !it.is_alphanumeric() && it != '_').next().unwrap_or("")
}

/// Modules in the lines of a text that begin with `marker`, in their order.
fn listed<'a>(text: &'a str, marker: &'a str) -> impl Iterator<Item = &'a str> {
    let layers = text.lines().filter_map(move |line| line.strip_prefix(marker)?.split_once(": "));
    layers.flat_map(|(_, modules)| modules.split(", "))
}

/// First names of the paths that begin with `prefix`, outside comments and tests.
fn imported<'a>(text: &'a str, prefix: &str) -> Vec<&'a str> {
    let code = text.lines().take_while(|line| !line.ends_with("mod tests {"));
    let code = code.filter(|line| !line.trim_start().starts_with("//"));
    let paths = code.flat_map(|line| line.split(prefix).skip(1));
    paths
        .flat_map(|path| path.strip_prefix('{').map_or(vec![path], |it| it.split(',').collect()))
        .map(first_word)
        .collect()
}

/// Imports that run against the `order` of the modules in a folder, whose path in Rust is `prefix`.
fn upward_imports(folder: &str, prefix: &str, order: &[&str]) -> Vec<String> {
    let rank = |module: &str| order.iter().position(|it| *it == module);
    let mut upwards = Vec::new();
    for (name, text) in sources::read(".rs") {
        let Some(path) = name.strip_prefix(folder) else { continue };
        if path == "lib.rs" || path.contains("tests") {
            continue;
        }
        let own = rank(first_word(path));
        assert!(own.is_some(), "add the module of {name} to the order of its folder");
        let later = imported(&text, prefix).into_iter().filter(|module| rank(module) > own);
        upwards.extend(later.map(|module| format!("{name} imports {module}")));
    }
    upwards
}

#[test]
fn imports_of_the_runner_run_one_way() {
    let order: Vec<_> = listed(include_str!("../../../runner/src/lib.rs"), "// - ").collect();
    let mut upwards = upward_imports("harness/runner/src/", "crate::", &order);
    for (floor, text) in FLOORS {
        let order: Vec<_> = listed(text, "//! - ").collect();
        let folder = format!("harness/runner/src/{floor}/");
        upwards.extend(upward_imports(&folder, &format!("crate::{floor}::"), &order));
    }
    assert!(upwards.is_empty(), "{upwards:#?}");
}

#[test]
fn imports_are_found_in_lists_and_expressions() {
    let text = "use crate::{a, b};\n// crate::c\nf(crate::d::e);\nmod tests {\nuse crate::g;";
    assert_eq!(imported(text, "crate::"), ["a", "b", "d"]);
}
