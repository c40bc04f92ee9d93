//! Agreement between the documentation of the models and their settings.

use std::path::Path;

use tribunal_checkers::CHECKERS;

#[test]
fn the_documentation_lists_every_setting() {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/design/model-rules.md");
    let page = std::fs::read_to_string(page).unwrap();
    let rows: Vec<Vec<&str>> = page
        .lines()
        .skip_while(|line| !line.starts_with("| Model | `--initial` | `--option` |"))
        .take_while(|line| line.starts_with('|'))
        .map(|line| line.split('|').skip(1).map(str::trim).collect())
        .collect();
    for named in CHECKERS {
        let own =
            |row: &&Vec<&str>| row[0].split(", ").any(|name| name == format!("`{}`", named.name));
        let row = rows.iter().find(own).unwrap_or_else(|| panic!("no row of {}", named.name));
        let takes = |name: &str| named.parameters().iter().any(|it| it.name == name);
        assert_eq!(!row[1].is_empty(), takes("initial"), "--initial of {}", named.name);
        let listed: Vec<&str> = row[2].split('`').skip(1).step_by(2).collect();
        for parameter in named.parameters().iter().filter(|it| it.name != "initial") {
            assert!(listed.contains(&parameter.name), "{} of {}", parameter.name, named.name);
        }
        assert_eq!(row[2].is_empty(), !named.parameters().iter().any(|it| it.name != "initial"));
    }
}
