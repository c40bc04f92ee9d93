//! Addresses of the pages, and percent-encoding (RFC 3986, §2.1).

use std::fmt::Write as _;

use super::catalog::ListedRun;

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

/// Encodes all bytes that have a meaning in an address, except the slash.
pub(super) fn percent_encoded(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || b"-._~,/".contains(&byte) {
            out.push(char::from(byte));
        } else {
            let _ = write!(out, "%{byte:02X}");
        }
    }
    out
}

/// Decodes a part of an address. `None` if an escape is incomplete or the result is not UTF-8.
pub fn percent_decoded(text: &str) -> Option<String> {
    let mut out = Vec::with_capacity(text.len());
    let mut bytes = text.bytes();
    while let Some(byte) = bytes.next() {
        if byte == b'%' {
            let mut digit = || char::from(bytes.next()?).to_digit(16);
            out.push((digit()? * 16 + digit()?) as u8);
        } else {
            out.push(byte);
        }
    }
    String::from_utf8(out).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decoding_restores_encoded_text() {
        let text = "a b&c=d?#%+\"<é×/,";
        assert_eq!(percent_encoded("a b&é"), "a%20b%26%C3%A9");
        assert_eq!(percent_decoded(&percent_encoded(text)).as_deref(), Some(text));
        for bad in ["%", "%4", "%zz", "%ff", "%+1"] {
            assert_eq!(percent_decoded(bad), None, "{bad}");
        }
    }

    #[test]
    fn addresses_of_files_stay_on_the_site() {
        assert_eq!(Site::Served.file("//host/x"), "/host/x");
        assert_eq!(Site::Served.file("\\host"), "/%5Chost");
        assert_eq!(Site::Files.file("javascript:x"), "./javascript%3Ax");
    }
}
