//! Form with which a reader changes the filter. It offers the names that occur in the store.

use std::collections::BTreeSet;

use super::catalog::Catalog;
use super::query::Query;
use super::site::Site;
use super::status::Status;
use crate::text::{capitalised, clean, shortened};

/// Maximum number of names that a field offers.
const CHOICES_MAX: usize = 300;

pub(super) struct Choice {
    pub(super) value: String,
    pub(super) text: String,
    pub(super) is_selected: bool,
}

pub(super) struct Field {
    pub(super) name: &'static str,
    pub(super) label: String,
    pub(super) choices: Vec<Choice>,
}

/// Data of the template `store/form.html`.
pub(super) struct FilterForm {
    pub(super) action: String,
    /// Words of the search; `None` if the page has no search.
    pub(super) search: Option<String>,
    pub(super) fields: Vec<Field>,
    /// Run that stays selected for a comparison.
    pub(super) selected_run: Option<String>,
    /// Address of the page without a filter; `None` if there is no filter.
    pub(super) clear: Option<String>,
}

impl FilterForm {
    /// Form of the page `runs`, `batches` or `trends`; `None` without a server.
    pub(super) fn new(catalog: &Catalog, query: &Query, site: Site, page: &str) -> Option<Self> {
        if site != Site::Served {
            return None;
        }
        let filter = &query.filter;
        let [systems, workloads, nemeses, clusters, bugs] = names(catalog);
        let mut fields = vec![
            field("system", &filter.system, systems),
            field("workload", &filter.workload, workloads),
            field("nemesis", &filter.nemesis, nemeses),
            field("cluster", &filter.cluster, clusters),
            field("bug", &filter.bug, std::iter::once("none").chain(bugs)),
        ];
        let has_results = page != "trends";
        if has_results {
            let anomalies: BTreeSet<_> =
                catalog.runs.iter().flat_map(|it| it.anomalies()).collect();
            let verdict = filter.verdict.map_or("", Status::name);
            fields.push(field("verdict", verdict, Status::ALL.map(Status::name)));
            fields.push(field("anomaly", &filter.anomaly, anomalies));
        }
        // Links set these conditions. They get a field so that the reader sees and can remove them.
        for (name, value) in [("night", &filter.night), ("batch", &filter.batch)] {
            fields.extend((!value.is_empty()).then(|| field(name, value, [])));
        }
        let action = site.page(page);
        let unfiltered = Query { runs: query.runs.clone(), ..Query::default() };
        Some(FilterForm {
            search: has_results.then(|| clean(&filter.search, 500)),
            fields,
            selected_run: query.runs.first().map(|run| clean(run, 500)),
            clear: (!filter.is_empty()).then(|| unfiltered.address(&action)),
            action,
        })
    }
}

/// Names of the systems, workloads, nemeses, clusters and bugs in a catalog.
fn names(catalog: &Catalog) -> [BTreeSet<&str>; 5] {
    let of_runs = catalog.runs.iter().map(|run| &*run.line);
    let of_runs =
        of_runs.map(|it| ([&it.system, &it.workload, &it.nemesis, &it.cluster], &it.bugs));
    let of_batches = catalog.batches.iter().map(|batch| &batch.subject);
    let of_batches =
        of_batches.map(|it| ([&it.system, &it.workload, &it.nemesis, &it.cluster], &it.bugs));
    let mut names: [BTreeSet<&str>; 5] = Default::default();
    for ([system, workload, nemesis, cluster], bugs) in of_runs.chain(of_batches) {
        names[0].insert(system);
        names[1].insert(workload);
        names[2].extend(nemesis.split(','));
        names[3].insert(cluster);
        names[4].extend(bugs.iter().map(String::as_str));
    }
    names
}

fn field<'a>(
    name: &'static str,
    selected: &'a str,
    offered: impl IntoIterator<Item = &'a str>,
) -> Field {
    let mut values: Vec<&str> = offered.into_iter().take(CHOICES_MAX).collect();
    if !values.contains(&selected) {
        values.push(selected);
    }
    let choice = |value: &str| Choice {
        value: clean(value, 200),
        text: shortened(&clean(value, 60), 60),
        is_selected: value == selected,
    };
    let choices: Vec<_> =
        values.into_iter().filter(|value| !value.is_empty()).map(choice).collect();
    Field { name, label: capitalised(name), choices }
}
