use super::*;

fn read(text: &str) -> (Option<String>, Option<String>) {
    let report = CrashReport::of(text.lines());
    (report.message(), report.place())
}

#[track_caller]
fn assert_reads(text: &str, headline: &str, frame: Option<&str>) {
    assert_eq!(read(text), (Some(headline.to_owned()), frame.map(str::to_owned)));
}

#[test]
fn a_panic_of_go_has_its_first_frame_outside_the_logger() {
    let text = "ready
panic: index 7 is missing

goroutine 9 [running]:
go.uber.org/zap/zapcore.CheckWriteAction.OnWrite(0x1, 0xc0)
\t/go/zap/entry.go:196 +0x54
app/raft.(*Logger).Panicf(0xc0, {0x1, 0x2})
\t/app/raft/logger.go:12 +0x1d
app/raft.(*Log).commitTo(0xc0, 0x7)
\t/app/raft/log.go:41 +0x1d
main.run()
\t/app/main.go:9 +0x2
created by main.main in goroutine 1
\t/app/main.go:20 +0x85";
    assert_reads(text, "panic: index 7 is missing", Some("app/raft.(*Log).commitTo"));
}

#[test]
fn a_panic_of_rust_has_its_reason_and_perhaps_a_frame() {
    let panic = "thread 'main' panicked at src/log.rs:41:5:\nshort record\n";
    let headline = "thread 'main' panicked at src/log.rs:41:5: short record";
    assert_reads(&format!("{panic}note: run with `RUST_BACKTRACE=1`"), headline, None);
    let frames = "stack backtrace:
   0: __rustc::rust_begin_unwind
             at /rustc/library/std/src/panicking.rs:697:5
   1: core::option::unwrap_failed
   2: app::log::read
             at ./src/log.rs:41:5
   3: app::main";
    assert_reads(&format!("{panic}{frames}"), headline, Some("app::log::read"));
}

const PYTHON: &str = r#"Traceback (most recent call last):
  File "/app/server.py", line 9, in <module>
    load()
  File "/app/server.py", line 5, in load
    json.loads(text)
  File "/usr/lib/python3.11/json/__init__.py", line 346, in loads
    return decode(s)
ValueError: no value"#;

#[test]
fn a_traceback_of_python_has_its_last_own_frame() {
    assert_reads(PYTHON, "ValueError: no value", Some("load (server.py)"));
}

const JAVA: &str = "ERROR cannot start
java.lang.RuntimeException: no database
\tat app.Server.start(Server.java:9)
Caused by: java.io.EOFException
\tat java.base/java.io.DataInputStream.readInt(DataInputStream.java:397)
\tat app.Log.read(Log.java:41)
\t... 3 more
exiting with code 1";

#[test]
fn an_exception_of_java_has_its_cause_and_the_farewell() {
    let message = "java.lang.RuntimeException: no database / Caused by: java.io.EOFException / \
                   exiting with code 1";
    assert_reads(JAVA, message, Some("app.Server.start / app.Log.read"));
}

#[test]
fn an_exception_that_the_program_survived_is_no_crash() {
    for exception in [PYTHON, JAVA] {
        assert_eq!(
            read(&format!(
                "{exception}
a
b
c
the log is corrupt"
            )),
            (None, None)
        );
    }
}

#[test]
fn a_chain_of_errors_keeps_its_first() {
    let outer = r#"Traceback (most recent call last):
  File "/app/server.py", line 20, in main
  File "/app/server.py", line 2, in check
OSError: worker failed"#;
    let chain = format!(
        "{PYTHON}

The above exception was the direct cause of this:

{outer}"
    );
    let place = "load (server.py) / main (server.py)";
    assert_reads(&chain, "ValueError: no value / OSError: worker failed", Some(place));

    let nested = |text: &str| {
        text.lines()
            .map(|it| {
                format!(
                    "    | {it}
"
                )
            })
            .collect::<String>()
    };
    let group = format!(
        "{}    +---- 1 ----
{}    +----",
        nested(outer),
        nested(PYTHON)
    );
    let place = "main (server.py) / load (server.py)";
    assert_reads(&group, "OSError: worker failed / ValueError: no value", Some(place));

    let panics = "thread 'a' panicked at a.rs:1:
torn
thread 'b' panicked at b.rs:2:
poisoned";
    let both = "thread 'a' panicked at a.rs:1: torn / thread 'b' panicked at b.rs:2: poisoned";
    assert_reads(panics, both, None);

    let caused = "Error: failed
    at main (/a.js:1:1) {
  [cause]: Error: torn
      at \
                  read (/a.js:2:1)
}";
    assert_reads(caused, "Error: failed / Error: torn", Some("main / read"));
}

#[test]
fn last_words_are_neither_fillers_nor_routine() {
    let thrown = CrashReport::of(["^", "torn", "(Use `node --trace-uncaught`)", "Node.js v20"]);
    assert_eq!((thrown.last_line(), thrown.ends_routinely()), (Some("torn"), false));
    assert!(CrashReport::of(["served 1", "synced", "served 2"]).ends_routinely());
}

#[test]
fn an_error_of_node_has_its_first_frame_outside_the_runtime() {
    let text = "/app/log.js:41
    throw error;
    ^

Error: ENOENT: no such file
    at Object.openSync (node:fs:573:18)
    at readLog (/app/log.js:41:7)

Node.js v20.1.0";
    assert_reads(text, "Error: ENOENT: no such file", Some("readLog"));
}

#[test]
fn crashes_of_c_and_cpp_have_their_reasons() {
    let thrown = "terminate called after throwing an instance of 'Torn'\n  what():  short record";
    let headline = "terminate called after throwing an instance of 'Torn' what():  short record";
    assert_reads(thrown, headline, None);
    let sanitized = "==7==ERROR: AddressSanitizer: heap-use-after-free
    #0 0x7f10 in __interceptor_memcpy /src/asan.cc:8
    #1 0x55d0 in log_read /app/log.c:41
SUMMARY: AddressSanitizer: heap-use-after-free";
    assert_reads(sanitized, "==7==ERROR: AddressSanitizer: heap-use-after-free", Some("log_read"));
    let handled = "7:M # Redis 7.0.15 crashed by signal: 11
/lib/libc.so.6(+0x3c050)[0x7f10]
redis-server *:6379(aofLoad+0x1d)[0x55d0]";
    assert_reads(handled, "7:M # Redis 7.0.15 crashed by signal: 11", Some("aofLoad"));
    let (_, frame) = read("7:M # ==> aof.c:41 'len > limit' is not true");
    assert_eq!(frame.as_deref(), Some("aof.c:# 'len > limit'"));
}
