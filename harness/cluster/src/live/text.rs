//! Text for evidence, shared by all clusters.

use tribunal_history::Link;

/// Maximum number of links listed by name. For further links only their number is given.
const NAMED_MAX: usize = 8;

/// Lists links by name: `2 links: n1→n2, n2→n1`.
pub fn named_links(links: &[Link]) -> String {
    let count = quantity(links.len() as u64, "link");
    let mut names: Vec<_> = links.iter().take(NAMED_MAX).map(Link::to_string).collect();
    if links.len() > NAMED_MAX {
        names.push(format!("and {} more", links.len() - NAMED_MAX));
    }
    format!("{count}: {}", names.join(", "))
}

/// Count with its noun: `1 reply`, `2 replies`.
pub fn quantity(count: u64, noun: &str) -> String {
    match (count, noun.strip_suffix('y')) {
        (1, _) => format!("1 {noun}"),
        (_, Some(stem)) if !stem.ends_with(['a', 'e', 'o', 'u']) => format!("{count} {stem}ies"),
        _ if noun.ends_with('s') => format!("{count} {noun}es"),
        _ => format!("{count} {noun}s"),
    }
}

#[cfg(test)]
mod tests {
    use tribunal_history::NodeId;

    use super::*;

    #[test]
    fn long_lists_of_links_are_cut_and_nouns_are_inflected() {
        let link = Link::between(NodeId(1), NodeId(2));
        assert_eq!(named_links(&[link]), "1 link: n1→n2");
        assert!(named_links(&[link; 20]).ends_with("n1→n2, and 12 more"));
        assert_eq!(
            (quantity(0, "byte"), quantity(2, "reply")),
            ("0 bytes".into(), "2 replies".into())
        );
    }
}
