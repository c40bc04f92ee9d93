//! Environment variables of a world. Even their length moves a program's stack, so there are few.

use std::env;
use std::ffi::OsString;

/// Variables by which programs find their installation.
const INHERITED: [&str; 13] = [
    "CLASSPATH",
    "ERL_LIBS",
    "GEM_HOME",
    "GEM_PATH",
    "HOME",
    "JAVA_HOME",
    "LD_LIBRARY_PATH",
    "NODE_PATH",
    "PATH",
    "PERL5LIB",
    "PYTHONHOME",
    "PYTHONPATH",
    "RUBYLIB",
];

const FIXED: [(&str, &str); 4] = [
    ("LANG", "C.UTF-8"),
    // The search for leaks, which AddressSanitizer includes, needs `ptrace` at each exit.
    ("LSAN_OPTIONS", "detect_leaks=0"),
    // The next run would find the compiled modules.
    ("PYTHONDONTWRITEBYTECODE", "1"),
    ("TZ", "UTC"),
];

/// Variables that every program of a world gets, in a fixed order.
pub fn base_environment() -> Vec<(OsString, OsString)> {
    let inherited = INHERITED.iter().filter_map(|name| Some((name.into(), env::var_os(name)?)));
    inherited.chain(FIXED.map(|(name, value)| (name.into(), value.into()))).collect()
}
