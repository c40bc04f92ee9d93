//! Opens every kind of page in a real browser, at three widths, in light and dark colours.
//! The sample of these is a light phone and a dark laptop; `TRIBUNAL_FULL_TESTS=1` opens all six.
//!
//! Without a browser the test prints SKIPPED, or fails if `TRIBUNAL_REQUIRE_BROWSER=1`.
//! `TRIBUNAL_PICTURES=FOLDER` saves a picture of each page.

use std::path::PathBuf;

use tribunal_sampling::sample_of;

use crate::chromium::Browser;
use crate::examples;

/// Widths of a phone, a laptop and a large screen, in CSS pixels.
const WIDTHS: [u32; 3] = [420, 1_280, 2_560];
const SCHEMES: [&str; 2] = ["light", "dark"];
const PAGE_CHECKS: &str = include_str!("chromium/look.js");

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_every_page_is_readable_and_loads_nothing_else() {
    let Some(mut browser) = Browser::start_or_skip() else { return };
    let pictures = std::env::var_os("TRIBUNAL_PICTURES").map(PathBuf::from);
    let mut complaints = Vec::new();
    for (name, page) in examples::pages() {
        let file = browser.folder().join(format!("{name}.html"));
        std::fs::write(&file, page).expect("a page");
        let screens = SCHEMES.into_iter().flat_map(|scheme| WIDTHS.map(|width| (width, scheme)));
        for (width, scheme) in sample_of(screens) {
            browser.open(&file, width, scheme);
            browser.evaluate("typeof timelineReady === 'undefined' || timelineReady");
            if let Some(folder) = &pictures {
                let picture = folder.join(format!("{name}-{width}-{scheme}.png"));
                std::fs::write(picture, browser.picture()).expect("the folder of pictures");
            }
            let seen = browser.evaluate(PAGE_CHECKS);
            let seen = seen.as_array().expect("a list").iter().map(|it| it.to_string());
            let all = seen.chain(browser.complaints(&file));
            complaints.extend(all.map(|it| format!("{name}, {width} px, {scheme}: {it}")));
        }
    }
    assert!(complaints.is_empty(), "{}", complaints.join("\n"));
}
