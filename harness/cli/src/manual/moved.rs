//! Topics and sections of earlier releases that are now elsewhere in the manual.

use super::page::{Page, anchor, topic_of};

/// Lines with an old and a new place, each `TOPIC` or `TOPIC#SECTION`.
const MOVED: &str = include_str!("moved.txt");

/// Today's topic and section for those that the user has typed. A section of a moved topic that
/// has no line of its own leads where the topic does.
pub(super) fn follow<'a>(topic: &'a str, section: Option<&'a str>) -> (&'a str, Option<&'a str>) {
    let new_place = |wanted: &str| {
        let mut lines = MOVED.lines().filter_map(|line| line.split_once(' '));
        // A topic may be typed without its folder.
        lines.find(|(old, _)| *old == wanted || old.rsplit('/').next() == Some(wanted))
    };
    let name = topic_of(topic);
    let of_section = section.and_then(|it| new_place(&format!("{name}#{}", anchor(it))));
    let Some((_, new)) = of_section.or_else(|| new_place(name)) else { return (topic, section) };
    let (page, place) = new.split_once('#').map_or((new, None), |(page, it)| (page, Some(it)));
    let is_kept = |name: &&str| Page::find(page).is_some_and(|it| it.has_section(name));
    (page, section.filter(|it| of_section.is_none() && is_kept(it)).or(place))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_released_topic_and_section_opens() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../fixtures/help-topics.txt");
        for line in std::fs::read_to_string(path).unwrap().lines() {
            let (topic, sections) = line.split_once(' ').unwrap();
            let (file, short) = (format!("docs/{topic}.md"), topic.rsplit('/').next().unwrap());
            for section in sections.split(' ').map(Some).chain([None]) {
                let places = [topic, &file, short].map(|typed| {
                    let (topic, section) = follow(typed, section);
                    (Page::find(topic).expect(typed).topic(), section)
                });
                assert!(places.iter().all(|it| *it == places[0]), "{places:?}");
                let shown = Page::find(places[0].0).unwrap().render(places[0].1, 80);
                assert!(shown.is_ok(), "add {topic} {section:?} to moved.txt");
            }
        }
    }
}
