//! Frames of the stack traces of Go, Rust, Python, Java, Node.js, C and C++.
//!
//! A name has no line number and no address, because each build changes them.

use crate::one_run::identity::pattern::pattern;

/// Parts of the names of functions that only report an error which their caller has found.
const REPORTING: [&str; 9] = [
    "panic",
    "fatal",
    "abort",
    "assert",
    "backtrace",
    "stacktrace",
    "crashreport",
    "sigsegv",
    "signalhandler",
];
/// Whole names of such functions.
const HELPERS: [&str; 8] =
    ["check", "require", "verify", "ensure", "must", "fail", "die", "invariant"];
/// Starts of the names of functions that belong to a runtime or to a logger.
const FOREIGN_STARTS: [&str; 23] = [
    "runtime.",
    "runtime/",
    "internal/",
    "sync.",
    "log.",
    "go.uber.org/zap",
    "github.com/sirupsen/logrus",
    "k8s.io/klog",
    "created by ",
    "std::",
    "core::",
    "alloc::",
    "<std::",
    "<core::",
    "<alloc::",
    "<usize as ",
    "rust_",
    "__",
    "java.",
    "jdk.",
    "scala.",
    "kotlin.",
    "com.google.common.",
];
/// Parts of the paths of a runtime's files.
const FOREIGN_PATHS: [&str; 6] =
    ["/lib/python", "<frozen ", "node:", "/libc.so", "/libpthread", "/libstdc++"];

pub(super) struct Frame {
    pub(super) style: Style,
    /// `None` if the frame has no name, or is not the program's own.
    pub(super) own_name: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Style {
    /// The line above the first frame is the message.
    BelowHeadline,
    /// The line below the last frame is the message.
    AboveHeadline,
    Other,
}

impl Frame {
    /// The frame in this line. `previous` is the last line that was not indented.
    pub(super) fn of(line: &str, previous: &str) -> Option<Frame> {
        let text = line.trim();
        let is_indented = line.starts_with(char::is_whitespace);
        let mut style = Style::Other;
        let name = match text.strip_prefix("at ").filter(|_| is_indented) {
            // Rust gives the file below the function.
            Some(place) if place.contains(".rs:") => String::new(),
            Some(place) => {
                style = Style::BelowHeadline;
                of_java_or_node(place)
            }
            None if is_indented && text.starts_with("File \"") && text.contains(", in ") => {
                style = Style::AboveHeadline;
                of_python(text)?
            }
            None if is_indented => {
                of_go(text, previous).or_else(|| of_python(text)).or_else(|| numbered(text))?
            }
            None => of_glibc(text).or_else(|| of_redis(text))?,
        };
        let lowercase = name.to_lowercase();
        // Python has its file after the function.
        let path = lowercase.split(' ').next().unwrap_or_default();
        let function = path.rsplit(['.', ':']).next().unwrap_or_default();
        let is_own = !name.is_empty()
            && !HELPERS.contains(&function)
            && !REPORTING.iter().any(|word| path.contains(word))
            && !FOREIGN_STARTS.iter().any(|start| name.starts_with(start))
            && !FOREIGN_PATHS.iter().any(|path| text.contains(path));
        Some(Frame { style, own_name: is_own.then_some(name) })
    }
}

/// `/app/log.go:41 +0x1d`, below `main.(*Log).Read(0x1, ...)`.
fn of_go(text: &str, previous: &str) -> Option<String> {
    let (_, line) = text.split_once(".go:")?;
    let name = previous.rsplit_once('(').map_or(previous, |it| it.0);
    line.starts_with(|it: char| it.is_ascii_digit()).then(|| name.to_owned())
}

/// `File "/app/log.py", line 41, in read`
fn of_python(text: &str) -> Option<String> {
    let (path, rest) = text.strip_prefix("File \"")?.split_once('"')?;
    let (_, function) = rest.split_once(" in ")?;
    Some(format!("{function} ({})", file_name(path)))
}

/// `12: app::log::read` of Rust, or `#1 0x55d0 in log_read /app/log.c:41` of a sanitizer.
fn numbered(text: &str) -> Option<String> {
    let (number, rest) = text.split_once(' ')?;
    let number = number.strip_prefix('#').or_else(|| number.strip_suffix(':'))?;
    number.parse::<u32>().ok()?;
    let name = match rest.split_once(" in ") {
        Some((_, function)) => function.split([' ', '(']).next()?,
        // A full backtrace of Rust has an address before the name, and a hash after it.
        None if rest.trim_start().starts_with("0x") => {
            let name = rest.split_once(" - ").map_or("", |it| it.1);
            name.rsplit_once("::h").map_or(name, |it| it.0)
        }
        None => rest.trim_start(),
    };
    Some(name.to_owned())
}

/// `app.Log.read(Log.java:41)`, `read (/app/log.js:41:7)` or `/app/log.js:41:7`
fn of_java_or_node(place: &str) -> String {
    match place.split_once('(') {
        Some((function, _)) => function.trim().to_owned(),
        None => file_name(place).split(':').next().unwrap_or_default().to_owned(),
    }
}

/// `./server(log_read+0x1d)[0x55d0]`
fn of_glibc(text: &str) -> Option<String> {
    let (call, _) = text.strip_suffix(']')?.rsplit_once(")[0x")?;
    let (_, symbol) = call.rsplit_once('(')?;
    Some(symbol.split('+').next()?.to_owned())
}

/// `==> aof.c:41 'len > 0' is not true`. It says more than the stacks of all threads after it.
fn of_redis(text: &str) -> Option<String> {
    let condition = || text.strip_suffix(" is not true")?.split_once("# ==> ");
    let (_, place) = condition().or_else(|| text.split_once("# Guru Meditation: "))?;
    Some(pattern(place))
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}
