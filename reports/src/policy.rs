//! Content security policy of the pages. A page may run its own script and use its own style, and
//! nothing else. The page has no network access, so a report cannot send data anywhere.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use sha2::{Digest, Sha256};

/// Policy for a page with exactly this script and this style inline.
pub(crate) fn policy(script: &str, style: &str) -> String {
    format!(
        "default-src 'none'; script-src 'sha256-{}'; style-src 'sha256-{}'; base-uri 'none'; \
         form-action 'none'",
        STANDARD.encode(Sha256::digest(script)),
        STANDARD.encode(Sha256::digest(style)),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_policy_contains_the_hash_of_its_script() {
        // SHA-256 of the empty string, from the examples of FIPS 180-4.
        let hash = "47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=";
        assert_eq!(policy("", "").matches(hash).count(), 2);
    }
}
