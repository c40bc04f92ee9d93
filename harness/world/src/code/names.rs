//! Readable names of symbols, and the names that belong to runtimes.

use std::path::Path;

use cpp_demangle::{DemangleOptions, Symbol};

use super::{Binary, Scope, go};

/// Programs whose functions say nothing about the server that they run; without their versions.
const INTERPRETERS: &str = "ash bash beam.smp bun busybox dash deno dotnet java lua luajit mono \
    nodejs perl php pypy python ruby sh zsh";
const SYSTEM_LIBRARIES: [&str; 7] =
    ["ld-", "libc.", "libc-", "libc++", "libgcc_s", "libpthread", "libstdc++"];
/// Beginnings of the symbols of the standard libraries of C++ and Rust. They only save work.
const STANDARD_SYMBOLS: [&str; 7] =
    ["_ZSt", "_ZNSt", "_ZNKSt", "_ZN4core", "_ZN3std", "_ZN5alloc", "_ZN9__gnu_cxx"];
const STANDARD_PACKAGES: [&str; 6] = ["std", "core", "alloc", "boost", "__gnu_cxx", "__cxxabiv1"];
/// Crates that Rust's standard library brings with it.
const STANDARD_CRATES: &str = "__rustc addr2line adler adler2 compiler_builtins gimli \
    hashbrown memchr miniz_oxide object panic_abort panic_unwind rustc_demangle std_detect unwind";
/// Beginning of the symbols of the thunks and wrappers that a compiler of C++ adds.
const THUNK: &str = "_ZT";
/// Marks of the copies that a compiler makes of a function. A number follows each.
const COPIES: [&str; 5] = [".constprop.", ".isra.", ".part.", ".lto_priv.", ".llvm."];
/// Number of levels of modules that make a package.
const PACKAGE_LEVELS: usize = 2;

fn file_name(path: &Path) -> &str {
    path.file_name().and_then(|it| it.to_str()).unwrap_or_default()
}

pub(crate) fn is_interpreter(program: &Path) -> bool {
    let name = file_name(program).trim_end_matches(|it: char| it.is_ascii_digit() || it == '.');
    INTERPRETERS.split_whitespace().any(|it| it == name)
        || is_system_library(program)
        || name == "node" && is_node_js(program)
}

/// Many servers are called `node` too.
fn is_node_js(program: &Path) -> bool {
    let names = Binary::open(program).and_then(|mut it| it.section(".dynstr"));
    names
        .is_some_and(|it| it.bytes.split(|it| *it == 0).any(|it| it.starts_with(b"_ZN4node5Start")))
}

pub(crate) fn is_system_library(library: &Path) -> bool {
    SYSTEM_LIBRARIES.iter().any(|it| file_name(library).starts_with(it))
}

/// False for reserved names, and for the rare paths that a compiler has moved out of a function.
pub(super) fn may_be_own(symbol: &str) -> bool {
    let is_mangled = symbol.starts_with("_Z") || symbol.starts_with("_R");
    (is_mangled || !symbol.starts_with('_'))
        && !symbol.contains(".cold")
        && symbol != "rust_eh_personality"
        && !symbol.starts_with(THUNK)
        && !STANDARD_SYMBOLS.iter().any(|it| symbol.starts_with(it))
}

/// `None` for a function of a standard library.
pub(super) fn scope(symbol: &str) -> Option<Scope> {
    let name = readable(symbol);
    // A closure of C++ has its function's name and parameters before its own.
    let levels: Vec<&str> = name.split('(').next()?.split("::").collect();
    let outer = &levels[..levels.len() - 1];
    if outer.is_empty() {
        return Some(Scope { package: format!("{}…", first_word(&name)), part: None, name });
    }
    let is_rust = rustc_demangle::try_demangle(symbol).is_ok();
    let is_standard =
        STANDARD_PACKAGES.contains(&outer[0]) || is_rust && is_standard_crate(outer[0]);
    (!is_standard).then_some(())?;
    let is_module = |it: &&&str| it.starts_with(char::is_lowercase);
    let depth = outer.iter().take(PACKAGE_LEVELS).take_while(is_module).count().max(1);
    let part = outer.get(..=depth).map(|it| it.join("::"));
    Some(Scope { package: outer[..depth].join("::"), part, name })
}

fn is_standard_crate(name: &str) -> bool {
    let mut all = STANDARD_CRATES.split(' ').chain(["std", "core", "alloc", ""]);
    all.any(|it| it == name)
}

/// Part of a readable name that its symbol also has, however that is mangled. It may be empty.
pub(super) fn word_in_symbol(name: &str) -> &str {
    // Operators and closures have codes instead of names.
    let before = name.split("operator").next().and_then(|it| it.split('{').next());
    let mut words = before.unwrap_or_default().split(|it: char| !it.is_alphanumeric() && it != '_');
    words.rfind(|it| !it.is_empty()).filter(|it| it.is_ascii()).unwrap_or_default()
}

/// Name that a [`Scope`] has for the function which a stack trace shows in this way.
pub(crate) fn plain_name(shown: &str) -> String {
    let mut parts = without_copy(shown).split("[abi:");
    let first = parts.next().unwrap_or_default().to_owned();
    let untagged = parts.fold(first, |all, it| all + it.split_once(']').map_or("", |it| it.1));
    let name =
        without_arguments(&with_plain_type(&untagged.replace("(anonymous namespace)::", "")));
    if name.contains("::") || name.starts_with("operator") { name } else { go::plain_name(&name) }
}

/// `save` of `save.isra.0`, and of `save [clone .isra.0]`.
fn without_copy(shown: &str) -> &str {
    let name = shown.split(" [clone ").next().unwrap_or(shown);
    let start = |mark: &&str| {
        name.find(mark).filter(|at| name[at + mark.len()..].starts_with(char::is_numeric))
    };
    &name[..COPIES.iter().filter_map(start).min().unwrap_or(name.len())]
}

/// Name without parameters, generic arguments and the suffixes of compilers.
fn readable(symbol: &str) -> String {
    if let Ok(name) = rustc_demangle::try_demangle(symbol) {
        return plain_name(&format!("{name:#}"));
    }
    let symbol = symbol.split('.').next().unwrap_or(symbol);
    let options = DemangleOptions::new().no_params().no_return_type();
    let parsed = symbol.starts_with("_Z").then(|| Symbol::new(symbol).ok()).flatten();
    match parsed.and_then(|it| it.demangle_with_options(&options).ok()) {
        Some(name) => plain_name(&name),
        None => symbol.to_owned(),
    }
}

/// Turns Rust's `<&Type as Trait>::method` into `Type::method`. If only the trait is the program's
/// own, it takes the place of the type.
fn with_plain_type(name: &str) -> String {
    let Some((inner, method)) = name.strip_prefix('<').and_then(split_at_close) else {
        return name.to_owned();
    };
    let inner = without_arguments(inner);
    let mut paths = inner.split(|it: char| !it.is_alphanumeric() && !"_:".contains(it));
    let is_own = |path: &&str| path.split_once("::").is_some_and(|it| !is_standard_crate(it.0));
    format!("{}{method}", paths.find(is_own).unwrap_or("core"))
}

/// Text before and after the `>` that closes a bracket which is open.
fn split_at_close(text: &str) -> Option<(&str, &str)> {
    let mut depth = 1_u32;
    let close = text.char_indices().find(|&(at, it)| {
        depth += u32::from(it == '<');
        depth -= u32::from(it == '>' && !text[..at].ends_with('-'));
        depth == 0
    })?;
    Some((&text[..close.0], &text[close.0 + 1..]))
}

fn without_arguments(mut name: &str) -> String {
    let mut plain = String::new();
    while let Some((before, rest)) = name.split_once('<') {
        let operator = ["<=>", "<<=", "<<", "<=", "<"].into_iter().find(|it| {
            before.rsplit("::").next() == Some("operator") && name[before.len()..].starts_with(it)
        });
        if let Some(operator) = operator {
            let (whole, after) = name.split_at(before.len() + operator.len());
            (plain, name) = (plain + whole, after.trim_start());
            continue;
        }
        plain += before.trim_end_matches("::");
        name = split_at_close(rest).map_or("", |it| it.1);
    }
    plain + name
}

/// `rdb` of `rdbSave`, `heap` of `heap_insert`, and `XLog` of `XLogWrite`.
fn first_word(name: &str) -> &str {
    let mut pairs = name.chars().zip(name.char_indices().skip(1));
    let end = pairs.find(|(last, (_, next))| {
        !next.is_alphanumeric() || last.is_lowercase() && next.is_uppercase()
    });
    end.map_or(name, |(_, (at, _))| &name[..at])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parts(symbol: &str) -> Option<String> {
        let Scope { package, part, name } = scope(symbol)?;
        Some(format!("{package} | {} | {name}", part.unwrap_or_default()))
    }

    #[test]
    fn symbols_get_a_package_a_part_and_a_plain_name() {
        for (symbol, expected) in [
            ("rdbSave.constprop.0", "rdb… |  | rdbSave"),
            ("XLogWrite", "XLog… |  | XLogWrite"),
            ("heap_insert", "heap… |  | heap_insert"),
            ("_ZN2db4repl3Log4syncIiEEvT_", "db::repl | db::repl::Log | db::repl::Log::sync"),
            ("_ZN3Log4syncEv", "Log |  | Log::sync"),
            ("_ZN2db12_GLOBAL__N_14syncEv", "db |  | db::sync"),
            ("_ZN2db3wal4sync17h0123456789abcdefE", "db::wal |  | db::wal::sync"),
            (
                "_ZN53_$LT$db..Log$LT$T$GT$$u20$as$u20$core..fmt..Debug$GT$3fmt17h0123456789abcdefE",
                "db | db::Log | db::Log::fmt",
            ),
        ] {
            assert_eq!(parts(symbol).as_deref(), Some(expected));
        }
    }

    #[test]
    fn functions_of_standard_libraries_are_not_own() {
        assert_eq!(parts("_ZN5boost4asio3runEv"), None);
        let of_slice =
            "_ZN48_$LT$$u5b$T$u5d$$u20$as$u20$core..fmt..Debug$GT$3fmt17h0123456789abcdefE";
        assert_eq!(parts(of_slice), None);
        assert_eq!(parts("_ZN5gimli4read4unit5parse17h0123456789abcdefE"), None);
        let others = ["__libc_start_main", "save.cold", "_ZThn8_N2db3Log4syncEv"];
        assert!(!others.into_iter().any(may_be_own));
    }

    #[test]
    fn a_name_from_a_stack_trace_becomes_that_of_its_function() {
        for (shown, expected) in [
            ("example.org/kv/store.(*Log).Append", "store.(*Log).Append"),
            ("main.(*box[...]).set", "main.(*box).set"),
            ("<kv::Table as kv::Put>::put", "kv::Table::put"),
            ("kv::Slot<T>::set", "kv::Slot::set"),
            ("db::(anonymous namespace)::name[abi:cxx11]", "db::name"),
            ("db::Table::operator[]", "db::Table::operator[]"),
            ("operator/", "operator/"),
            ("db::Key<int>::operator< <int>", "db::Key::operator<"),
            ("db::Key::operator<<", "db::Key::operator<<"),
            ("<alloc::string::String as kv::Text>::trim", "kv::Text::trim"),
            ("heap_insert", "heap_insert"),
            ("rdbSave.part.0.isra.0", "rdbSave"),
            ("db::sync [clone .constprop.0]", "db::sync"),
            ("main.part.flush", "main.part.flush"),
        ] {
            assert_eq!([shown, expected].map(plain_name), [expected; 2]);
        }
    }

    #[test]
    fn interpreters_are_known_with_any_version() {
        assert!(is_interpreter("/usr/bin/python3.11".as_ref()));
        assert!(!is_interpreter("/usr/bin/nodestore".as_ref()));
    }
}
