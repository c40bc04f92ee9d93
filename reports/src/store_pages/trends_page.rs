//! Page with trends over nights: pass rate, throughput, recovery time, and the time to find each
//! planted bug.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use askama::Template;
use tribunal_history::Nanos;

use super::catalog::Catalog;
use super::filter::Filter;
use super::filter_form::FilterForm;
use super::frame::{Frame, for_trends, rendered};
use super::nights::{ByNight, Combination, NIGHTS_MAX, Nights, Results, Search, median};
use super::query::Query;
use super::run_facts::rate_text;
use super::site::Site;
use super::trend_chart::{Point, Scale, trend_chart};
use crate::batches::batch::length;
use crate::text::{clean, counted, thousands};

/// Maximum number of charts for throughput, and for recovery time.
const COMBINATIONS_MAX: usize = 12;
/// Maximum number of charts for planted bugs.
const BUGS_MAX: usize = 150;
/// Pass rate of 100 %, in tenths of a percent.
const ALL_PASSED: u64 = 1_000;

const THROUGHPUT: Scale = Scale { low: 0, high: None, label: short_count };
const TIME: Scale = Scale { low: 0, high: None, label: |time| Nanos(time).to_string() };

struct Chart {
    title: String,
    /// Figure of the last night that has one.
    last: String,
    is_bad: bool,
    svg: String,
}

struct Section {
    id: &'static str,
    title: &'static str,
    /// Definition of the figure, or the reason why there is no chart.
    about: &'static str,
    charts: Vec<Chart>,
    omitted: usize,
}

struct NightRow {
    date: String,
    href: Option<String>,
    rate: String,
    /// Numbers of runs: all, invalid ones, and other failures.
    counts: [String; 3],
    bugs: String,
}

#[derive(Template)]
#[template(path = "store/trends.html")]
struct Page {
    frame: Frame,
    form: Option<FilterForm>,
    headline: String,
    lead: String,
    /// Number of passed simulations that the filter leaves out because their system is unknown.
    unattributed: Option<String>,
    pass_rate: Option<Chart>,
    sections: Vec<Section>,
    rows: Vec<NightRow>,
}

/// Figures with the settings of their page.
struct Trends<'a> {
    nights: Nights<'a>,
    filter: Filter,
    site: Site,
}

/// Renders the trends of the last 60 nights with runs. Of the query's filter, only the conditions
/// on settings apply. O(runs · log runs).
pub fn render_trends(catalog: &Catalog, query: &Query, site: Site) -> String {
    let filter = for_trends(&query.filter);
    let trends = Trends { nights: Nights::new(catalog, &filter), filter, site };
    let (nights, filter) = (&trends.nights, &trends.filter);
    rendered(&Page {
        frame: Frame::new("Trends", catalog, site, filter),
        form: FilterForm::new(catalog, &Query::of(filter.clone()), site, "trends"),
        headline: trends.headline(),
        lead: match nights.omitted {
            0 => format!("{} with runs", counted(nights.dates.len() as u64, "night", "nights")),
            older => format!("The last {NIGHTS_MAX} of {} nights with runs", NIGHTS_MAX + older),
        },
        unattributed: unattributed(catalog, filter),
        pass_rate: trends.pass_rate(),
        sections: vec![trends.bugs(), trends.throughput(), trends.recovery()],
        rows: nights.dates.iter().rev().map(|date| trends.row(date)).collect(),
    })
}

impl Trends<'_> {
    fn headline(&self) -> String {
        let Some(date) = self.nights.dates.last() else { return "No run has ended".into() };
        let mut parts = Vec::new();
        if let Some(Results { runs, passed, .. }) = self.nights.results.get(date) {
            parts.push(format!(
                "{} of {} passed",
                thousands(*passed),
                counted(*runs, "run", "runs")
            ));
        }
        if let (found, all @ 1..) = self.bugs_found(date) {
            parts.push(format!("{found} of {} found", counted(all, "planted bug", "planted bugs")));
        }
        format!("{date}: {}", parts.join(", "))
    }

    /// Numbers of the planted bugs that a night found, and that it looked for.
    fn bugs_found(&self, date: &str) -> (u64, u64) {
        let searches = self.nights.searches.values().filter_map(|nights| nights.get(date));
        searches.fold((0, 0), |(found, all), search| (found + u64::from(search.is_found), all + 1))
    }

    /// Address of the runs of one night.
    fn href(&self, date: &str, filter: &Filter) -> Option<String> {
        let query = Query::of(Filter { night: date.into(), ..filter.clone() });
        (self.site == Site::Served).then(|| query.address(&self.site.page("runs")))
    }

    /// Chart of values. `describe` returns the figure of a value, its text, and whether it is bad.
    fn chart<T>(
        &self,
        (id, title): (&str, String),
        (values, scale): (&ByNight<'_, T>, Scale),
        filter: &Filter,
        describe: impl Fn(&T) -> (u64, String, bool),
    ) -> Chart {
        let point = |date: &&str| {
            let (value, text, is_bad) = describe(values.get(*date)?);
            let (words, href) = (format!("{date}: {text}"), self.href(date, filter));
            Some(Point { value, is_bad, words, href })
        };
        let points: Vec<Option<Point>> = self.nights.dates.iter().map(point).collect();
        let last = points.iter().flatten().next_back();
        Chart {
            last: last.map(|point| point.words.clone()).unwrap_or_default(),
            is_bad: last.is_some_and(|point| point.is_bad),
            svg: trend_chart((id, &title), &self.nights.dates, &points, scale),
            title,
        }
    }

    fn pass_rate(&self) -> Option<Chart> {
        let results = &self.nights.results;
        let lowest = results.values().map(rate).min()?;
        // Most rates are near 100 %, so the axis begins just below the lowest.
        let low = [980, 900, 800, 500].into_iter().find(|low| *low <= lowest).unwrap_or(0);
        let scale = Scale { low, high: Some(ALL_PASSED), label: percent };
        let filter = Filter { bug: "none".into(), ..self.filter.clone() };
        let title = "Runs that passed".to_owned();
        Some(self.chart(("chart-passed", title), (results, scale), &filter, |night| {
            let runs = counted(night.runs, "run", "runs");
            (rate(night), format!("{} of {runs}", percent(rate(night))), night.invalid > 0)
        }))
    }

    fn throughput(&self) -> Section {
        let all = &self.nights.throughput;
        let about = match all.is_empty() {
            true => {
                "No valid run without a planted bug has a line of its own. Simulations that pass in a batch are only counted, unless it has --keep-all."
            }
            false => {
                "Operations per second that ended ok: the median of a night's valid runs without a planted bug. The largest change from earlier nights comes first."
            }
        };
        let text = |value| format!("{} ok/s", thousands(value));
        self.medians(("throughput", "Throughput", about), all, THROUGHPUT, text)
    }

    fn recovery(&self) -> Section {
        let all = &self.nights.recovery;
        let about = match all.is_empty() {
            true => "No run without a planted bug has recorded a recovery time.",
            false => {
                "Time from the last heal until every node had answered: the median of a night's runs without a planted bug. The largest change from earlier nights comes first."
            }
        };
        self.medians(("recovery", "Recovery time", about), all, TIME, |time| length(Nanos(time)))
    }

    /// Section with a chart of medians for each combination.
    fn medians(
        &self,
        (id, title, about): (&'static str, &'static str, &'static str),
        all: &BTreeMap<Combination<'_>, ByNight<'_, Vec<u64>>>,
        scale: Scale,
        text: fn(u64) -> String,
    ) -> Section {
        let mut series: Vec<_> =
            all.iter().map(|(key, nights)| (key, nights, change(nights))).collect();
        series.sort_by_cached_key(|(_, nights, change)| {
            Reverse((change.map(i64::abs), nights.len()))
        });
        let mut charts = Vec::new();
        for (combination, nights, change) in series.into_iter().take(COMBINATIONS_MAX) {
            let [system, workload, nemesis, cluster] =
                combination.names.map(|name| clean(name, 60));
            let nodes = counted(combination.nodes.into(), "node", "nodes");
            let rate = rate_text(combination.rate);
            let name =
                format!("{system}: {workload} × {nemesis} ({cluster}, {nodes}, rate {rate})");
            let bug = "none".into();
            let filter = Filter { system, workload, nemesis, cluster, bug, ..Filter::default() };
            let id = format!("chart-{id}-{}", charts.len());
            let mut chart = self.chart((&id, name), (nights, scale), &filter, |values| {
                let (median, runs) = (median(values), counted(values.len() as u64, "run", "runs"));
                (median, format!("{} in {runs}", text(median)), false)
            });
            if let Some(change) = change.filter(|change| *change != 0) {
                chart.last.push_str(&format!(", {change:+} %").replace('-', "−"));
            }
            charts.push(chart);
        }
        Section { id, title, about, omitted: all.len() - charts.len(), charts }
    }

    fn bugs(&self) -> Section {
        let mut series: Vec<_> = self.nights.searches.iter().collect();
        series.sort_by_cached_key(|(_, nights)| {
            nights.values().next_back().is_some_and(|it| it.is_found)
        });
        let mut charts = Vec::new();
        for ((system, bugs), nights) in series.iter().take(BUGS_MAX) {
            let name = format!("{}: {}", clean(system, 60), clean(&bugs.join(", "), 120));
            let bug = bugs.first().map(|bug| clean(bug, 100)).unwrap_or_default();
            let filter = Filter { system: clean(system, 100), bug, ..self.filter.clone() };
            let id = format!("chart-bug-{}", charts.len());
            charts.push(self.chart((&id, name), (nights, TIME), &filter, |search: &Search| {
                let (runs, took) = (counted(search.runs, "run", "runs"), length(search.took));
                let result = if search.is_found { "found" } else { "not found" };
                let effort = match search.lacks_time {
                    true => format!("{runs} and at least {took}"),
                    false => format!("{took} and {runs}"),
                };
                (search.took.0, format!("{result} in {effort}"), !search.is_found)
            }));
        }
        let about = match charts.is_empty() {
            true => "No run has a planted bug.",
            false => {
                "Time of a night's runs with the bug, until the first one found a violation. A cross marks a night that did not find it; bugs that were missed last come first."
            }
        };
        let omitted = series.len() - charts.len();
        Section { id: "bugs", title: "Time to find each planted bug", about, charts, omitted }
    }

    fn row(&self, date: &str) -> NightRow {
        let results = self.nights.results.get(date).cloned().unwrap_or_default();
        let Results { runs, passed, invalid } = results;
        let others = runs.saturating_sub(passed).saturating_sub(invalid);
        NightRow {
            date: date.into(),
            href: self.href(date, &self.filter),
            rate: if runs == 0 { "–".into() } else { percent(rate(&results)) },
            counts: [runs, invalid, others].map(thousands),
            bugs: match self.bugs_found(date) {
                (_, 0) => "–".into(),
                (found, all) => format!("{found} of {all}"),
            },
        }
    }
}

fn unattributed(catalog: &Catalog, filter: &Filter) -> Option<String> {
    let (system, cluster) = (String::new(), String::new());
    let others = Filter { system, cluster, ..filter.clone() };
    let unknown = catalog.batches.iter().filter(|batch| batch.subject.system.is_empty());
    let left_out = unknown.filter(|it| others.accepts_passed(it) && !filter.accepts_passed(it));
    let count = left_out.fold(0_u64, |sum, batch| sum.saturating_add(batch.passed.runs));
    (count > 0).then(|| counted(count, "passed simulation", "passed simulations"))
}

/// Pass rate in tenths of a percent. It is rounded down, so one failure never shows as 100 %.
fn rate(results: &Results) -> u64 {
    (u128::from(results.passed) * u128::from(ALL_PASSED) / u128::from(results.runs.max(1))) as u64
}

fn percent(tenths: u64) -> String {
    match tenths % 10 {
        0 => format!("{} %", tenths / 10),
        rest => format!("{}.{rest} %", tenths / 10),
    }
}

/// Number that fits beside an axis: `800`, `40,000`, `6 M`.
fn short_count(count: u64) -> String {
    if count < 1_000_000 { thousands(count) } else { format!("{} M", count / 1_000_000) }
}

/// Change in percent of the last night's median from the median of the earlier nights; `None`
/// without an earlier night.
fn change(nights: &ByNight<'_, Vec<u64>>) -> Option<i64> {
    let medians: Vec<u64> = nights.values().map(|values| median(values)).collect();
    let (last, earlier) = medians.split_last()?;
    let usual = Some(median(earlier)).filter(|usual| *usual > 0)?;
    Some(((*last as f64 / usual as f64 - 1.0) * 100.0).round() as i64)
}
