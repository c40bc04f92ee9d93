//! The library as a caller uses it, beginning with the examples of its documentation.

/// Stands in for the variable by which cargo names the server of the example's package.
macro_rules! env {
    ("CARGO_BIN_EXE_server") => {
        crate::servers::example_server()
    };
}

mod own_model;
#[path = "../../example/tests/own_object.rs"]
mod own_object;
#[path = "../../example/tests/own_protocol.rs"]
mod own_protocol;
#[path = "../../example/tests/own_server.rs"]
mod own_server;
mod servers;
mod settings;
mod simulated;
