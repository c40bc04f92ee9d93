//! Tests of the just-in-time search against a brute-force judge and against the plain search.

mod limits;
mod oracle;
mod small_models;
