//! Certificate and key of a node or client.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Certificate and key of a node or client, and the certificate of the authority that it trusts.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identity {
    pub(super) certificate: Vec<u8>,
    /// Private key in PKCS#8 form.
    pub(super) key: Vec<u8>,
    pub(super) authority: Vec<u8>,
}

/// Shows no key, so that none can get into a log.
impl fmt::Debug for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Identity")
    }
}

impl Identity {
    /// Environment variable that passes a node's identity to its process. Files of a node can get
    /// into the store, its environment cannot.
    pub const VARIABLE: &str = "TRIBUNAL_TLS_IDENTITY";

    /// Replaces the authority that this identity trusts by the one that `other` trusts.
    #[must_use]
    pub fn with_authority_of(self, other: &Identity) -> Identity {
        Identity { authority: other.authority.clone(), ..self }
    }

    /// Encodes the identity as hexadecimal digits.
    pub fn to_text(&self) -> String {
        let bytes = postcard::to_allocvec(self).expect("invariant: it encodes into memory");
        bytes.iter().map(|byte| format!("{byte:02x}")).collect()
    }

    /// Decodes the text of [`Identity::to_text`]; `None` if it is not valid.
    pub fn read(text: &str) -> Option<Identity> {
        let digits = text.as_bytes().chunks(2);
        let byte = |pair: &[u8]| u8::from_str_radix(std::str::from_utf8(pair).ok()?, 16).ok();
        postcard::from_bytes(&digits.map(byte).collect::<Option<Vec<_>>>()?).ok()
    }
}
