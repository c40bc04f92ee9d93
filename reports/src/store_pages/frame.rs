//! Parts that all pages of a store share: style, script, navigation, notes and paging.

use askama::Template;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use sha2::{Digest, Sha256};

use super::catalog::Catalog;
use super::filter::Filter;
use super::query::Query;
use super::site::Site;
use crate::text::{clean, thousands};

const STYLE: &str =
    concat!(include_str!("../../assets/page.css"), include_str!("../../assets/store.css"));
const SCRIPT: &str = include_str!("../../assets/store.js");

/// Maximum number of notes on a page.
const NOTES_MAX: usize = 10;
/// Number of rows on a served page of a list.
const SERVED_ROWS: usize = 100;
/// Maximum number of rows of a list in a file, which has no further pages.
const FILE_ROWS_MAX: usize = 2_000;

/// Content security policy of the pages: their own script and style. Served pages may also send
/// forms to their server and load themselves again.
pub fn content_policy(site: Site) -> String {
    let hash = |text: &str| STANDARD.encode(Sha256::digest(text));
    let server = if site == Site::Served { "'self'" } else { "'none'" };
    format!(
        "default-src 'none'; script-src 'sha256-{}'; style-src 'sha256-{}'; base-uri 'none'; \
         connect-src {server}; form-action {server}",
        hash(SCRIPT),
        hash(STYLE),
    )
}

/// Link with its text.
pub(super) struct Link {
    pub(super) text: String,
    pub(super) href: String,
}

/// Data of the template `store/frame.html`.
pub(super) struct Frame {
    pub(super) policy: String,
    pub(super) style: &'static str,
    pub(super) script: &'static str,
    /// Name of the page, which marks its link in the navigation.
    pub(super) name: String,
    pub(super) store: String,
    pub(super) links: Vec<Link>,
    pub(super) notes: Vec<String>,
    /// Whether the script keeps the page up to date.
    pub(super) is_live: bool,
    /// Whether a browser without scripts loads the page again.
    pub(super) reloads: bool,
}

impl Frame {
    /// Frame of a page. The links to the other pages keep the filter.
    pub(super) fn new(name: &str, catalog: &Catalog, site: Site, filter: &Filter) -> Frame {
        let link = |text: &str, filter: Filter| Link {
            text: text.into(),
            href: Query::of(filter).address(&site.page(&text.to_lowercase())),
        };
        let mut links = vec![
            link("Runs", filter.clone()),
            link("Batches", filter.clone()),
            link("Trends", for_trends(filter)),
        ];
        if site == Site::Files {
            links.push(Link { text: "Summary".into(), href: "index.html".into() });
        }
        let mut notes: Vec<String> =
            catalog.notes.iter().take(NOTES_MAX).map(|note| clean(note, 400)).collect();
        if catalog.notes.len() > NOTES_MAX {
            notes.push(format!("and {} more notes", catalog.notes.len() - NOTES_MAX));
        }
        Frame {
            policy: content_policy(site),
            style: STYLE,
            script: SCRIPT,
            name: name.into(),
            store: clean(&catalog.title, 120),
            links,
            notes,
            is_live: site == Site::Served,
            reloads: site == Site::Served && catalog.is_active(),
        }
    }
}

/// The filter without the conditions on results and times, which would make a trend meaningless.
pub(super) fn for_trends(filter: &Filter) -> Filter {
    let Filter { system, workload, nemesis, cluster, bug, .. } = filter.clone();
    Filter { system, workload, nemesis, cluster, bug, ..Filter::default() }
}

/// Page of a list whose newest rows come first.
pub(super) struct Pager {
    /// Positions of the rows on this page.
    pub(super) rows: std::ops::Range<usize>,
    /// Text such as `101–200 of 345`; empty if the page has all rows.
    pub(super) words: String,
    pub(super) newer: Option<String>,
    pub(super) older: Option<String>,
}

impl Pager {
    /// Page that the query asks for, or the last page if the list is shorter.
    pub(super) fn new(count: usize, query: &Query, site: Site, page: &str) -> Pager {
        let size = if site == Site::Served { SERVED_ROWS } else { FILE_ROWS_MAX };
        let last = count.saturating_sub(1) / size;
        let own = query.skipped_pages.min(last);
        let rows = own * size..count.min((own + 1) * size);
        let link =
            |skipped_pages| Query { skipped_pages, ..query.clone() }.address(&site.page(page));
        let [first, end, all] = [rows.start + 1, rows.end, count].map(|it| thousands(it as u64));
        let words = match site {
            _ if last == 0 => String::new(),
            Site::Served => format!("{first}–{end} of {all}"),
            Site::Files => format!("The newest {end} of {all}; tribunal serve shows all"),
        };
        let older = (own < last && site == Site::Served).then(|| link(own + 1));
        Pager { rows, words, newer: own.checked_sub(1).map(link), older }
    }
}

#[derive(Template)]
#[template(path = "store/error.html")]
struct ErrorPage {
    frame: Frame,
    sentence: String,
}

/// Renders the answer to a request that the server refuses. The page says nothing about the store.
pub fn render_error(title: &str, sentence: &str) -> String {
    let frame = Frame::new(title, &Catalog::default(), Site::Served, &Filter::default());
    rendered(&ErrorPage {
        frame: Frame { is_live: false, ..frame },
        sentence: clean(sentence, 400),
    })
}

pub(super) fn rendered(page: &impl Template) -> String {
    page.render().expect("invariant: writing to a string succeeds")
}
