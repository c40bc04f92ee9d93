//! Percent-encoding of the parts of addresses (RFC 3986, §2.1).

use std::path::Path;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, percent_encode};

/// Bytes that are encoded in a value of a timeline's view.
const IN_VIEW: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-');
/// Bytes that are encoded in an address for a terminal, where a comma may end a link.
const IN_TERMINAL: &AsciiSet = &IN_VIEW.remove(b'.').remove(b'_').remove(b'~').remove(b'/');
/// Bytes that are encoded in a link of a page.
const IN_PAGE: &AsciiSet = &IN_TERMINAL.remove(b',');
/// Maximum number of bytes of a path in a link.
const PATH_BYTES_MAX: usize = 4_096;

/// Formats an absolute path as a `file://` URL that terminals make clickable.
pub fn file_url(path: &Path) -> String {
    format!("file://{}", percent_encode(path.as_os_str().as_encoded_bytes(), IN_TERMINAL))
}

/// Link to a path in the file system. All characters that are not usual in paths are escaped, so
/// that the link cannot name another scheme or host.
pub(crate) fn href(path: &str) -> String {
    let root = if path.starts_with('/') { "file://" } else { "./" };
    let path = &path.as_bytes()[..path.len().min(PATH_BYTES_MAX)];
    format!("{root}{}", percent_encode(path, IN_PAGE))
}

/// Encodes a value in a view of the timeline.
pub(crate) fn view_value(text: &str) -> String {
    percent_encode(text.as_bytes(), IN_VIEW).to_string()
}

/// Encodes all bytes that have a meaning in an address, except the slash.
pub(crate) fn percent_encoded(text: &str) -> String {
    percent_encode(text.as_bytes(), IN_PAGE).to_string()
}

/// Decodes a part of an address. `None` if an escape is incomplete or the result is not UTF-8.
pub fn percent_decoded(text: &str) -> Option<String> {
    let decoded = percent_decode_str(text).decode_utf8().ok()?;
    // The library keeps an incomplete escape as text. A complete one loses two bytes.
    (decoded.len() + 2 * text.matches('%').count() == text.len()).then(|| decoded.into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decoding_restores_encoded_text() {
        let text = "a b&c=d?#%+\"<é×/,";
        assert_eq!(percent_encoded("a b&é"), "a%20b%26%C3%A9");
        assert_eq!(percent_decoded(&percent_encoded(text)).as_deref(), Some(text));
        for bad in ["%", "%4", "%zz", "%ff", "%+1", "%%41"] {
            assert_eq!(percent_decoded(bad), None, "{bad}");
        }
    }

    #[test]
    fn each_kind_of_address_keeps_its_own_punctuation() {
        let path = "/a-._~,#";
        assert_eq!(href(path), "file:///a-._~,%23");
        assert_eq!(file_url(Path::new(path)), "file:///a-._~%2C%23");
        assert_eq!(view_value(path), "%2Fa-%2E%5F%7E%2C%23");
    }
}
