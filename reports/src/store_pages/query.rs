//! Query of an address: the filter, the page number and the selected runs.

use super::filter::Filter;
use super::status::Status;
use crate::text::clean;
use crate::url::{percent_decoded, percent_encoded};

/// Maximum length of a parameter's value, in bytes.
const VALUE_BYTES_MAX: usize = 500;

/// Parameters of a page.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Query {
    /// Runs to show.
    pub filter: Filter,
    /// Number of pages of the list before the one to show.
    pub skipped_pages: usize,
    /// [Paths](super::ListedRun::path) of the runs that are selected for a comparison.
    pub runs: Vec<String>,
}

impl Query {
    /// Parses the part of an address after the question mark.
    ///
    /// # Errors
    /// A sentence for the reader, if a parameter is unknown or has an invalid value.
    pub fn parse(text: &str) -> Result<Query, String> {
        let mut query = Query::default();
        for pair in text.split('&').filter(|pair| !pair.is_empty()) {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            let shown = clean(name, 40);
            let value = percent_decoded(&value.replace('+', " "))
                .ok_or_else(|| format!("The value of '{shown}' is not percent-encoded UTF-8"))?;
            if value.len() > VALUE_BYTES_MAX {
                return Err(format!(
                    "The value of '{shown}' has more than {VALUE_BYTES_MAX} bytes"
                ));
            }
            query.set(name, value.trim())?;
        }
        Ok(query)
    }

    fn set(&mut self, name: &str, value: &str) -> Result<(), String> {
        let shown = clean(value, 40);
        match name {
            "verdict" | "page" | "run" if value.is_empty() => {}
            "verdict" => {
                let known = Status::ALL.map(Status::name).join(", ");
                let unknown = || format!("There is no verdict '{shown}'; give one of {known}");
                self.filter.verdict = Some(Status::named(value).ok_or_else(unknown)?);
            }
            "page" => {
                let skipped = value.parse::<usize>().ok().and_then(|page| page.checked_sub(1));
                let invalid = || format!("There is no page '{shown}'; give a number from 1");
                self.skipped_pages = skipped.ok_or_else(invalid)?;
            }
            "run" if self.runs.iter().any(|run| run == value) => {}
            "run" => self.runs.push(value.to_owned()),
            _ => {
                let mut texts = texts(&mut self.filter);
                let known = texts.each_ref().map(|(name, _)| *name).join(", ");
                let Some((_, text)) = texts.iter_mut().find(|(known, _)| *known == name) else {
                    let name = clean(name, 40);
                    return Err(format!(
                        "There is no parameter '{name}'; give {known}, verdict, page or run"
                    ));
                };
                value.clone_into(text);
            }
        }
        Ok(())
    }

    /// Query with only this filter.
    pub(super) fn of(filter: Filter) -> Query {
        Query { filter, ..Query::default() }
    }

    /// Address of a page with this query.
    pub(super) fn address(&self, page: &str) -> String {
        let mut filter = self.filter.clone();
        let mut pairs = texts(&mut filter).map(|(name, text)| (name, text.clone())).to_vec();
        pairs.extend(self.filter.verdict.map(|status| ("verdict", status.name().to_owned())));
        pairs.extend(self.runs.iter().map(|run| ("run", run.clone())));
        if self.skipped_pages > 0 {
            pairs.push(("page", self.skipped_pages.saturating_add(1).to_string()));
        }
        let given = pairs.iter().filter(|(_, value)| !value.is_empty());
        let pairs: Vec<String> =
            given.map(|(name, value)| format!("{name}={}", percent_encoded(value))).collect();
        if pairs.is_empty() { page.to_owned() } else { format!("{page}?{}", pairs.join("&")) }
    }
}

/// Conditions of a filter that are texts, each with the name of its parameter.
fn texts(filter: &mut Filter) -> [(&'static str, &mut String); 9] {
    [
        ("search", &mut filter.search),
        ("system", &mut filter.system),
        ("workload", &mut filter.workload),
        ("nemesis", &mut filter.nemesis),
        ("cluster", &mut filter.cluster),
        ("bug", &mut filter.bug),
        ("anomaly", &mut filter.anomaly),
        ("night", &mut filter.night),
        ("batch", &mut filter.batch),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_restores_its_query() {
        let text =
            "search=a+%26+b&system=&nemesis=kill%2Cpower:all&verdict=killed&page=3&run=runs/a";
        let query = Query::parse(text).unwrap();
        assert_eq!((query.filter.search.as_str(), query.skipped_pages), ("a & b", 2));
        let address = query.address("/");
        assert_eq!(Query::parse(address.strip_prefix("/?").unwrap()).unwrap(), query);
        assert_eq!(Query::default().address("/trends"), "/trends");
    }

    #[test]
    fn errors_name_the_parameter_and_the_remedy() {
        let error = |text: &str| Query::parse(text).unwrap_err();
        assert!(error("verdict=bad").contains("'bad'; give one of valid, invalid"));
        assert!(error("page=0").contains("a number from 1"));
        assert!(error("page=99999999999999999999").contains("a number from 1"));
        assert!(error("sytem=raft").contains("'sytem'; give search, system"));
        assert!(error("search=%ff").contains("'search' is not percent-encoded"));
        assert!(error(&format!("bug={}", "x".repeat(501))).contains("more than 500 bytes"));
    }
}
