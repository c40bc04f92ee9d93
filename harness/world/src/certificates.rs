//! Times at which certificates are valid. The date of a world must lie within them.

use std::fs::File;
use std::io::Read;
use std::ops::RangeInclusive;
use std::path::Path;
use std::time::UNIX_EPOCH;

use base64::prelude::{BASE64_STANDARD, Engine};

/// Endings of the files that hold certificates.
const ENDINGS: [&str; 9] = ["pem", "crt", "cer", "cert", "der", "p12", "pfx", "jks", "keystore"];
/// Folders with the authorities that the machine trusts. A few of them expire in any year.
const AUTHORITIES: [&str; 4] = ["/etc/ssl/certs", "/etc/pki", "/usr/share", "/usr/lib"];
/// Size above which a file is a list of such authorities.
const FILE_BYTES_MAX: u64 = 64 << 10;
/// Tags of DER.
const SEQUENCE: u8 = 0x30;
const SHORT_TIME: u8 = 0x17;
const LONG_TIME: u8 = 0x18;

/// Content of a file with certificates of a test; `None` if its name or size speaks against that.
pub fn read_certificates(path: &Path) -> Option<Vec<u8>> {
    let ending = path.extension()?.to_str()?;
    if !ENDINGS.contains(&ending) || AUTHORITIES.iter().any(|it| path.starts_with(it)) {
        return None;
    }
    path.metadata().ok().filter(|it| it.is_file() && it.len() <= FILE_BYTES_MAX)?;
    let mut bytes = Vec::new();
    File::open(path).ok()?.take(FILE_BYTES_MAX).read_to_end(&mut bytes).ok().map(|_| bytes)
}

/// Seconds since 1970 at which each certificate in these bytes is valid. They may be PEM, also
/// within another text, or DER. Encrypted ones are not found.
pub fn validities(bytes: &[u8]) -> Vec<RangeInclusive<u64>> {
    let text = String::from_utf8_lossy(bytes);
    let decode = |block: &str| {
        let letters =
            block.split('-').next()?.replace("\\n", "").split_whitespace().collect::<String>();
        BASE64_STANDARD.decode(letters).ok()
    };
    let blocks = text.split("BEGIN CERTIFICATE-----").skip(1).filter_map(decode);
    let spans = |der: Vec<u8>| Vec::from_iter((0..der.len()).filter_map(|at| span(&der[at..])));
    blocks.chain([bytes.to_vec()]).flat_map(spans).collect()
}

/// Reads a sequence of exactly two times. A certificate has only one such.
fn span(der: &[u8]) -> Option<RangeInclusive<u64>> {
    let [SEQUENCE, length, rest @ ..] = der else { return None };
    let (from, rest) = time(rest.get(..usize::from(*length))?)?;
    let (until, []) = time(rest)? else { return None };
    Some(from..=until)
}

/// Reads a time such as `270104120000Z`, and returns the bytes after it.
fn time(der: &[u8]) -> Option<(u64, &[u8])> {
    let (century, digits, rest) = match der {
        [SHORT_TIME, 13, rest @ ..] => (if *rest.first()? < b'5' { "20" } else { "19" }, 13, rest),
        [LONG_TIME, 15, rest @ ..] => ("", 15, rest),
        _ => return None,
    };
    let (text, rest) = rest.split_at_checked(digits)?;
    let mut text = century.to_owned() + str::from_utf8(text).ok().filter(|it| it.is_ascii())?;
    for (at, separator) in [(12, ':'), (10, ':'), (8, 'T'), (6, '-'), (4, '-')] {
        text.insert(at, separator);
    }
    Some((humantime::parse_rfc3339(&text).ok()?.duration_since(UNIX_EPOCH).ok()?.as_secs(), rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_kinds_of_time_are_read_from_der_and_pem() {
        let der = b"\x02\x01\x05\x30\x20\x17\x0d300101000000Z\x18\x0f20500101000001Z\x30\x00";
        let text = BASE64_STANDARD.encode(der);
        let (first, second) = text.split_at(8);
        let pem = format!("a = '-----BEGIN CERTIFICATE-----\r\n{first}\n  {second}\n-----END");
        for bytes in [der, pem.as_bytes()] {
            assert_eq!(validities(bytes), [RangeInclusive::new(1_893_456_000, 2_524_608_001)]);
        }
        assert_eq!(validities(&der[..30]), []);
    }
}
