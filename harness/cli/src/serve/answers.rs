//! Answers to the requests that the guard has accepted. All functions block.

use std::io;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use http_body_util::{Either, Full};
use hyper::header::HeaderValue;
use hyper::{Response, StatusCode, Uri, header};
use tribunal_history::Trial;
use tribunal_reports::clean;
use tribunal_reports::store_pages::{
    Catalog, ComparedRun, ListedRun, Query, RunFiles, Site, content_policy, render_batches,
    render_comparison, render_error, render_run, render_runs, render_trends,
};
use tribunal_runner::unstable::{FILE_BYTES_MAX, Links, OpenFolder, StoreReader, parse_trial};

use super::body::{Body, FileBody};
use super::route::{Route, is_run_file, media_type};

/// Request that gets an error page.
#[derive(Debug)]
pub(super) struct Refusal {
    status: StatusCode,
    /// Reason and remedy, without a full stop.
    sentence: String,
}

impl Refusal {
    pub(super) fn new(status: StatusCode, sentence: impl Into<String>) -> Refusal {
        Refusal { status, sentence: sentence.into() }
    }

    pub(super) fn into_response(self) -> Response<Body> {
        let title = self.status.canonical_reason().unwrap_or_default();
        let mut response = page(render_error(title, &self.sentence));
        *response.status_mut() = self.status;
        response
    }
}

/// Source of the answers about one store.
pub(super) struct Answers {
    store: PathBuf,
    reader: Mutex<StoreReader>,
}

impl Answers {
    pub(super) fn new(store: &Path) -> Answers {
        Answers { store: store.to_path_buf(), reader: Mutex::new(StoreReader::new(Links::Refuse)) }
    }

    /// Answer to a GET or HEAD request. A page shows the store as it is now.
    ///
    /// # Errors
    /// If the address is unknown or its query is invalid.
    pub(super) fn answer(&self, address: &Uri) -> Result<Response<Body>, Refusal> {
        let route = Route::of(address.path()).ok_or_else(|| {
            let sentence = "This server has only its pages, and the reports and records of runs";
            Refusal::new(StatusCode::NOT_FOUND, sentence)
        })?;
        let query = || {
            let query = Query::parse(address.query().unwrap_or_default());
            query.map_err(|sentence| Refusal::new(StatusCode::BAD_REQUEST, sentence))
        };
        let html = match route {
            Route::File(folder, name) => return self.file(&folder, &name),
            Route::Runs => render_runs(&self.catalog(), &query()?, Site::Served),
            Route::Batches => render_batches(&self.catalog(), &query()?, Site::Served),
            Route::Trends => render_trends(&self.catalog(), &query()?, Site::Served),
            Route::Comparison => self.comparison(&query()?)?,
            Route::Run(path) => self.run(&path)?,
        };
        Ok(page(html))
    }

    fn catalog(&self) -> Catalog {
        let mut reader = self.reader.lock().unwrap_or_else(PoisonError::into_inner);
        reader.read(&self.store.display().to_string(), &[(&self.store, "")])
    }

    /// Opens a folder of the store by its path in the store.
    fn folder(&self, path: &str) -> io::Result<OpenFolder> {
        OpenFolder::open(&self.store, Links::Refuse)?.descend(path.split('/'))
    }

    fn file(&self, folder: &str, name: &str) -> Result<Response<Body>, Refusal> {
        let missing = |error: io::Error| {
            Refusal::new(StatusCode::NOT_FOUND, format!("Cannot read {folder}/{name}: {error}"))
        };
        let file = self.folder(folder).and_then(|folder| folder.file(name)).map_err(missing)?;
        let length = file.metadata().map_err(missing)?.len();
        Ok(response(Either::Right(FileBody::new(file, length)), media_type(name), length))
    }

    fn run(&self, path: &str) -> Result<String, Refusal> {
        let catalog = self.catalog();
        let run = find(&catalog, path)?;
        let mut files = RunFiles { trial: self.trial(run), sizes: Vec::new() };
        if let Some(folder) = self.folder_of(run) {
            let sized = |name: String| {
                let size = folder.file(&name).ok()?.metadata().ok()?.len();
                Some((name, size))
            };
            let names = folder.names().into_iter().filter(|name| is_run_file(name));
            files.sizes = names.filter_map(sized).collect();
        }
        Ok(render_run(&catalog, run, &files))
    }

    /// Comparison of two runs. With one run, the list in which the reader selects the other.
    fn comparison(&self, query: &Query) -> Result<String, Refusal> {
        let catalog = self.catalog();
        match query.runs.as_slice() {
            [one] => find(&catalog, one).map(|_| render_runs(&catalog, query, Site::Served)),
            [a, b] => {
                let runs = [find(&catalog, a)?, find(&catalog, b)?];
                let trials = runs.map(|run| self.trial(run));
                let side = |at: usize| ComparedRun { run: runs[at], trial: trials[at].as_ref() };
                Ok(render_comparison(&catalog, [side(0), side(1)]))
            }
            runs => {
                let sentence = format!("{} runs are selected; go back and select two", runs.len());
                Err(Refusal::new(StatusCode::BAD_REQUEST, sentence))
            }
        }
    }

    fn folder_of(&self, run: &ListedRun) -> Option<OpenFolder> {
        // The id in a log line may be any text; `has_folder` says that it names a folder of `runs`.
        run.has_folder.then(|| self.folder(&run.path()).ok()).flatten()
    }

    /// Contents of a run's `run.json`; `None` if the file is missing, damaged or too large.
    fn trial(&self, run: &ListedRun) -> Option<Trial> {
        let file = self.folder_of(run)?.file("run.json").ok()?;
        let mut bytes = Vec::new();
        file.take(FILE_BYTES_MAX).read_to_end(&mut bytes).ok()?;
        parse_trial(&bytes).ok()
    }
}

fn find<'a>(catalog: &'a Catalog, path: &str) -> Result<&'a ListedRun, Refusal> {
    catalog.run(path).ok_or_else(|| {
        let sentence = format!("The store has no run {}; see the list of runs", clean(path, 200));
        Refusal::new(StatusCode::NOT_FOUND, sentence)
    })
}

fn page(html: String) -> Response<Body> {
    let length = html.len() as u64;
    let mut response = response(Either::Left(Full::from(html)), media_type(".html"), length);
    let policy = format!("{}; frame-ancestors 'none'", content_policy(Site::Served));
    let policy = HeaderValue::try_from(policy).expect("invariant: the policy is printable ASCII");
    response.headers_mut().insert(header::CONTENT_SECURITY_POLICY, policy);
    response
}

/// Response with an explicit length, which a HEAD request gets too.
fn response(body: Body, media_type: &'static str, length: u64) -> Response<Body> {
    let mut response = Response::new(body);
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static(media_type));
    response.headers_mut().insert(header::CONTENT_LENGTH, length.into());
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mutated_addresses_get_a_page_or_a_refusal() {
        let (a, b) = ("runs/2026-12-19T22-22-43Z-3", "runs/2026-12-19T22-22-50Z-7");
        let examples = [
            "/?search=raft+-kill&verdict=valid&page=1&night=2026-12-19".to_owned(),
            "/?search=%3Chostile%3E%22&system=%3Chostile%3E&nemesis=partition%2Ckill".to_owned(),
            "/batches?page=1&bug=none&batch=%3Chostile%3E".to_owned(),
            "/trends?anomaly=linearizable%2Fstale-read&night=2026-12-19".to_owned(),
            format!("/compare?run={a}&run={b}"),
            format!("/{a}/plan.json"),
        ];
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
        let answers = Answers::new(&root.join("fixtures/first-release/store"));
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        crate::mutator::mutate(&examples, 300, |address| {
            let Ok(address) = Uri::try_from(address) else { return false };
            let response = answers.answer(&address).unwrap_or_else(Refusal::into_response);
            let status = response.status();
            assert!([200, 400, 404].contains(&status.as_u16()));
            if let Either::Left(page) = response.into_body() {
                let page = runtime.block_on(http_body_util::BodyExt::collect(page)).unwrap();
                assert!(!String::from_utf8_lossy(&page.to_bytes()).contains("<hostile"));
            }
            status.is_success()
        });
    }
}
