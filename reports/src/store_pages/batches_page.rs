//! Page with the campaigns and the batches, newest first.

use std::collections::{BTreeMap, BTreeSet};

use askama::Template;
use tribunal_history::Nanos;

use super::catalog::{
    Activity, BatchRuns, Catalog, ListedBatch, ListedCampaign, ListedRun, batch_started,
    readable_time,
};
use super::filter::Filter;
use super::filter_form::FilterForm;
use super::frame::{Frame, Link, Pager, rendered};
use super::query::Query;
use super::site::Site;
use super::status::Status;
use crate::batches::batch::length;
use crate::text::{clean, counted, thousands};

/// Maximum number of campaigns on the page, and of links to the pages of one campaign.
const CAMPAIGNS_MAX: usize = 100;
/// Maximum number of anomalies that a row names.
const ANOMALIES_MAX: usize = 3;

/// Row of the template `store/batch_rows.html`.
pub(super) struct BatchRow {
    pub(super) status: Status,
    pub(super) started: String,
    pub(super) subject: String,
    pub(super) conditions: String,
    pub(super) result: String,
    pub(super) remarks: Vec<String>,
    pub(super) runs: String,
    pub(super) took: String,
    pub(super) page: Option<String>,
    /// Address of the list of the batch's runs.
    pub(super) list: Option<String>,
}

struct CampaignRow {
    status: Status,
    name: String,
    started: String,
    progress: String,
    links: Vec<Link>,
}

#[derive(Template)]
#[template(path = "store/batches.html")]
struct Page {
    frame: Frame,
    form: Option<FilterForm>,
    headline: String,
    campaigns: Vec<CampaignRow>,
    batches: Vec<BatchRow>,
    pager: Pager,
}

/// Renders a page of the batches that the query's filter accepts: first those that are running,
/// then the newest. Without a filter the page also lists the campaigns. O(runs · log runs).
pub fn render_batches(catalog: &Catalog, query: &Query, site: Site) -> String {
    let (filter, runs) = (&query.filter, BatchRuns::new(catalog));
    let newest_first = catalog.batches.iter().rev();
    let mut batches: Vec<&ListedBatch> =
        newest_first.filter(|batch| filter.accepts_batch(batch, runs.of(batch))).collect();
    batches.sort_by_key(|batch| batch.activity != Activity::Running);
    let pager = Pager::new(batches.len(), query, site, "batches");
    let all = counted(catalog.batches.len() as u64, "batch", "batches");
    let mut last_of_place = BTreeMap::new();
    for batch in &catalog.batches {
        last_of_place.insert(batch.place.as_str(), (batch, batch.status(runs.of(batch))));
    }
    let campaigns = catalog.campaigns.iter().filter(|_| filter.is_empty()).take(CAMPAIGNS_MAX);
    let shown = batches[pager.rows.clone()].iter();
    rendered(&Page {
        frame: Frame::new("Batches", catalog, site, filter),
        form: FilterForm::new(catalog, query, site, "batches"),
        headline: match filter.is_empty() {
            true => all,
            false => format!("{} of {all}", thousands(batches.len() as u64)),
        },
        campaigns: campaigns.map(|it| campaign_row(it, &last_of_place, site)).collect(),
        batches: shown.map(|batch| batch_row(batch, runs.of(batch), site)).collect(),
        pager,
    })
}

pub(super) fn batch_row(batch: &ListedBatch, runs: &[&ListedRun], site: Site) -> BatchRow {
    let has_ended = batch.activity == Activity::Ended;
    let made = batch.passed.runs.saturating_add(runs.len() as u64).max(batch.recorded);
    // Simulations that pass are recorded only when their batch ends.
    let made = format!("{}{}", if has_ended { "" } else { "≥ " }, thousands(made));
    let count = |status: Status| {
        let own = runs.iter().filter(|run| run.status() == status).count() as u64;
        let count = own.saturating_add(if status == Status::Valid { batch.passed.runs } else { 0 });
        (count > 0).then(|| format!("{} {}", thousands(count), status.word().to_lowercase()))
    };
    let counts: Vec<String> = Status::ALL.into_iter().filter_map(count).collect();
    let anomalies: BTreeSet<_> = runs.iter().flat_map(|run| run.anomalies()).collect();
    let mut remarks: Vec<String> =
        anomalies.into_iter().take(ANOMALIES_MAX).map(|kind| clean(kind, 100)).collect();
    let missed = runs.iter().filter(|run| !run.line.missed_thresholds.is_empty()).count() as u64;
    remarks.extend((missed > 0).then(|| counted(missed, "run", "runs") + " missed a threshold"));
    remarks.extend((has_ended && !batch.missing.is_empty()).then(|| clean(&batch.missing, 200)));
    let took =
        batch.passed.took_or(runs.iter().fold(Nanos::ZERO, |sum, run| sum + run.line.duration));
    let conditions = [clean(&batch.subject.cluster, 30), batch.subject.planted()];
    // Batches of different stores may have the same id, so the search names the store.
    let own = Filter { batch: batch.id.clone(), search: batch.place.clone(), ..Filter::default() };
    let has_list = site == Site::Served && !runs.is_empty();
    BatchRow {
        status: batch.status(runs),
        started: readable_time(&batch_started(&batch.id)),
        subject: Some(batch.subject.name())
            .filter(|it| !it.is_empty())
            .unwrap_or_else(|| clean(&batch.id, 80)),
        conditions: conditions.join(", ").trim_matches([',', ' ']).to_owned(),
        result: match (counts.is_empty(), batch.activity) {
            (false, _) => counts.join(", "),
            (true, Activity::Running) => "No run has failed so far".into(),
            (true, _) => "No run is recorded".into(),
        },
        remarks,
        runs: batch.asked.map_or(made.clone(), |asked| format!("{made} of {}", thousands(asked))),
        took: if has_ended && took.0 > 0 { length(took) } else { String::new() },
        page: batch.has_page.then(|| site.file(&format!("{}/index.html", batch.path()))),
        list: has_list.then(|| Query::of(own).address(&site.page("runs"))),
    }
}

fn campaign_row(
    campaign: &ListedCampaign,
    last_of_place: &BTreeMap<&str, (&ListedBatch, Status)>,
    site: Site,
) -> CampaignRow {
    let places = campaign.combinations.iter();
    let begun: Vec<_> = places.filter_map(|place| last_of_place.get(place.as_str())).collect();
    let ended = begun.iter().filter(|(batch, _)| batch.activity == Activity::Ended).count();
    let all = campaign.combinations.len();
    let own = if ended == all && all > 0 { Status::Valid } else { Status::Unknown };
    let page = |folder: &String| Link {
        text: clean(folder, 40),
        href: site.file(&format!("{}{folder}/index.html", campaign.path)),
    };
    let mut links: Vec<Link> = campaign.pages.iter().take(CAMPAIGNS_MAX).map(page).collect();
    if site == Site::Served {
        let own = Query::of(Filter { search: campaign.path.clone(), ..Filter::default() });
        links.push(Link { text: "batches".into(), href: own.address(&site.page("batches")) });
    }
    let started = begun.iter().map(|(batch, _)| batch_started(&batch.id)).min();
    CampaignRow {
        status: begun.iter().map(|(_, status)| *status).fold(own, Status::min),
        name: clean(&campaign.name, 100),
        started: readable_time(&started.unwrap_or_default()),
        progress: format!(
            "{} of {} ended",
            thousands(ended as u64),
            counted(all as u64, "combination", "combinations")
        ),
        links,
    }
}
