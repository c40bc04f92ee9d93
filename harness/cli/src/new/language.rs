//! Languages in which `tribunal new system` writes a client.
//!
//! `clients` in this folder is a link to `systems/clients`, which `cargo package` follows.

use clap::ValueEnum;

/// Lines of `[client]` that start the client in Python.
pub(super) const PYTHON_PROGRAM: &str = "program = \"python3\"\nargs = [\"{here}/client.py\"]";

const MANIFEST: &str = r#"[package]
name = "client"
edition = "2024"
rust-version = "1.100"

[[bin]]
name = "client"
path = "client.rs"

[dependencies]
serde_json = "1"

# Not a member of a workspace around this folder.
[workspace]
"#;

/// Language of a client.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(super) enum Language {
    Python,
    Go,
    Rust,
}

impl Language {
    /// Files of the client with their contents. The user changes the first.
    pub(super) const fn files(self) -> &'static [(&'static str, &'static str)] {
        match self {
            // A run needs no copy of this module, but editors and type checkers do.
            Language::Python => &[
                ("client.py", include_str!("clients/client.py")),
                ("tribunal_client.py", include_str!("clients/tribunal_client.py")),
            ],
            Language::Go => &[
                ("client.go", include_str!("clients/client.go")),
                ("tribunal_client.go", include_str!("clients/tribunal_client.go")),
            ],
            Language::Rust => &[
                ("client.rs", include_str!("clients/client.rs")),
                ("tribunal_client.rs", include_str!("clients/tribunal_client.rs")),
                ("Cargo.toml", MANIFEST),
            ],
        }
    }

    /// Command that builds the client in its folder, and the program that it makes. Digests and
    /// containers leave out `_build`.
    pub(super) const fn build(self) -> Option<(&'static str, &'static str)> {
        match self {
            Language::Python => None,
            Language::Go => {
                Some(("go build -o _build/client client.go tribunal_client.go", "_build/client"))
            }
            Language::Rust => Some(("cargo build --target-dir _build", "_build/debug/client")),
        }
    }

    /// Changes a `system.toml` with a client in Python to one with this client.
    pub(super) fn describe(self, description: &str) -> String {
        let Some((command, program)) = self.build() else { return description.into() };
        let lines = format!("# After each change: {command}\nprogram = \"{{here}}/{program}\"");
        description.replace(PYTHON_PROGRAM, &lines)
    }
}
