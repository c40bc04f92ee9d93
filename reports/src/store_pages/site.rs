//! Addresses of the pages.

use super::catalog::ListedRun;
use crate::url::percent_encoded;

/// Way in which the pages reach their reader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Site {
    /// A server renders each request, so pages have forms and follow the store.
    Served,
    /// The pages are the files `runs.html`, `batches.html` and `trends.html` in one folder.
    Files,
}

impl Site {
    /// Address of the page `runs`, `batches` or `trends`.
    pub(super) fn page(self, name: &str) -> String {
        match (self, name) {
            (Site::Served, "runs") => "/".into(),
            (Site::Served, _) => format!("/{name}"),
            (Site::Files, _) => format!("{name}.html"),
        }
    }

    /// Address of a stored file. No path can make it an address of another host or scheme.
    pub(super) fn file(self, path: &str) -> String {
        let root = if self == Site::Served { "/" } else { "./" };
        format!("{root}{}", percent_encoded(path.trim_start_matches('/')))
    }

    /// Address of a run's report, if there is one.
    pub(super) fn report(self, run: &ListedRun) -> Option<String> {
        Some(self.file(&format!("{}/{}", run.path(), run.report.as_ref()?)))
    }

    /// Address of the page with a run's facts and files, which only a server has.
    pub(super) fn run(self, run: &ListedRun) -> Option<String> {
        (self == Site::Served).then(|| self.file(&format!("{}/", run.path())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_of_files_stay_on_the_site() {
        assert_eq!(Site::Served.file("//host/x"), "/host/x");
        assert_eq!(Site::Served.file("\\host"), "/%5Chost");
        assert_eq!(Site::Files.file("javascript:x"), "./javascript%3Ax");
    }
}
