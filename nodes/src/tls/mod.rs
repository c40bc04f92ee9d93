//! Mutual TLS between nodes, and between nodes and clients (`--option tls=on`).
//!
//! Each run has an authority of its own ([`Authority`]), whose key exists only in the memory of the
//! harness. It issues a certificate to every node and client. The certificate names the [`Right`]
//! of its owner, and the receiver of a request compares it with the operation.
//!
//! The keys of nodes and clients exist only in memory and in the environment of the nodes'
//! processes, never in the store. Only the right *admin* opens the admin channel, which also needs
//! the run's token, and only nodes may connect as peers.
//!
//! During a run, a client that may only read and one with a certificate of another authority ask
//! every node for a session. If a node opens one, the run is *invalid*; if no node answers them, it
//! is *unknown*.

mod authority;
mod identity;
mod maybe_tls;
mod right;
mod security;

pub use authority::Authority;
pub use identity::Identity;
pub use maybe_tls::MaybeTls;
pub use right::Right;
pub use security::Security;

/// Reason why TLS cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// The processor lacks instructions that the cryptography needs.
    #[error("this processor lacks instructions that tls=on needs (such as AES and AVX2)")]
    Processor,
    /// A certificate could not be made.
    #[error("cannot make a certificate")]
    Certificate(#[from] rcgen::Error),
    /// A key could not be made or read.
    #[error("cannot make a key: {0:?}")]
    Key(graviola::Error),
    /// A certificate or key does not fit the configuration.
    #[error("cannot use a certificate")]
    Configuration(#[from] rustls::Error),
    /// The authority's certificate cannot be used to check others.
    #[error("cannot use the authority's certificate")]
    Verifier(#[from] rustls::server::VerifierBuilderError),
}

#[cfg(test)]
mod tests;
