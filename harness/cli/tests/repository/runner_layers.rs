//! Checks the imports between the runner's modules against the order in its `lib.rs`.

use crate::sources;

fn first_word(text: &str) -> &str {
    text.trim_start().split(|it: char| !it.is_alphanumeric() && it != '_').next().unwrap_or("")
}

/// First names of the paths that begin with `crate::`, outside comments and tests.
fn imported(text: &str) -> Vec<&str> {
    let code = text.lines().take_while(|line| !line.ends_with("mod tests {"));
    let code = code.filter(|line| !line.trim_start().starts_with("//"));
    let paths = code.flat_map(|line| line.split("crate::").skip(1));
    paths
        .flat_map(|path| path.strip_prefix('{').map_or(vec![path], |it| it.split(',').collect()))
        .map(first_word)
        .collect()
}

#[test]
fn imports_of_the_runner_run_one_way() {
    let root = include_str!("../../../runner/src/lib.rs");
    let layers = root.lines().filter_map(|line| line.strip_prefix("// - ")?.split_once(": "));
    let order: Vec<&str> = layers.flat_map(|(_, modules)| modules.split(", ")).collect();
    let rank = |module: &str| order.iter().position(|it| *it == module);
    let mut upwards = Vec::new();
    for (name, text) in sources::read(".rs") {
        let Some(path) = name.strip_prefix("harness/runner/src/") else { continue };
        if path == "lib.rs" || path.contains("tests") {
            continue;
        }
        let own = rank(first_word(path));
        assert!(own.is_some(), "add the module of {path} to the order in lib.rs");
        let later = imported(&text).into_iter().filter(|module| rank(module) > own);
        upwards.extend(later.map(|module| format!("{path} imports {module}")));
    }
    assert!(upwards.is_empty(), "{upwards:#?}");
}

#[test]
fn imports_are_found_in_lists_and_expressions() {
    let text = "use crate::{a, b};\n// crate::c\nf(crate::d::e);\nmod tests {\nuse crate::g;";
    assert_eq!(imported(text), ["a", "b", "d"]);
}
