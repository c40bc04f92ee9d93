//! Error messages for invalid input.

use std::io::{self, Read};

use tribunal_history::reading::{ReadError, ReadOptions, read};

use crate::{keyed, strictly};

const INVOKE: &str = "{:type :invoke, :f :write, :value 1, :process 0}\n";

fn message(text: impl AsRef<[u8]>) -> String {
    strictly(text.as_ref()).expect_err("it is refused").to_string()
}

#[test]
fn edn_errors_name_their_position() {
    let after = |text: &str| message(format!("{INVOKE}{text}\n"));
    for (text, error) in [
        (
            "{:type :ok, :f :write, :process 1}",
            "line 2: process 1 completes an operation it never invoked",
        ),
        (
            "{:type :invoke, :f :write, :process 0}",
            "line 2: process 0 invokes while its operation of line 1 is outstanding",
        ),
        (
            "{:type :maybe, :f :write, :process 0}",
            "line 2: type 'maybe' is not invoke, ok, fail or info",
        ),
        ("{:f :write, :process 0}", "line 2: the entry has no type"),
        ("{:type :invoke, :process 1}", "line 2: the entry has no f, the name of its function"),
        ("{:type :invoke, :f :read}", "line 2: the entry has no process"),
        (
            "{:type :invoke, :f :read, :process 1.5}",
            "line 2: the process is neither a number nor a name",
        ),
        (
            "{:type :invoke, :f :read, :process 2147483648}",
            "line 2: process 2147483648 is out of range; the largest number is 2147483647",
        ),
        (
            "{:type :invoke, :f :read, :process \"w3\"}",
            "line 2: process \"w3\" is not a number; give each client a number (only the nemesis may have a name)",
        ),
        (
            "{:type :ok, :f :read, :process 0}",
            "line 2: process 0 completes another operation than it invoked: the function differs",
        ),
        (
            "{:type :ok, :f :write, :process 0, :key 3}",
            "line 2: process 0 completes another operation than it invoked: the key differs",
        ),
        (
            "{:type :invoke, :f :a, :value 1x, :process 1}",
            "line 2, column 31: '1x' is not a number",
        ),
        ("{:type :ok, :value [1 }", "line 2, column 23: found '}', expected ']'"),
        ("{:type :ok, :value}", "line 2, column 19: the last field of this entry has no value"),
        ("{:type :ok, :value {:a}}", "line 2, column 23: the last key of this map has no value"),
        ("{:type :ok, :type :ok}", "line 2, column 13: 'type' occurs twice in this entry"),
        (
            "{:type :invoke, :f :write, :process 1, :value [1 #object[a.B 0x1f \"a.B@1f\"]]}",
            "line 2, column 50: a printed object cannot be compared: its address differs in every print",
        ),
        ("{:value \"\\q\"}", "line 2, column 9: invalid escape sequence"),
        (
            "{:type :invoke :f :a :process 1 :value \\nonsense}",
            "line 2, column 40: '\\nonsense' is not a character",
        ),
        ("{:value # 1}", "line 2, column 9: a # without a tag"),
        ("{:value #tag}", "line 2, column 13: expected a value before this"),
        ("oops", "line 2, column 1: expected an entry in braces"),
        (")", "line 2, column 1: unexpected closing bracket"),
        ("[[]]", "line 2, column 1: expected an entry in braces"),
        ("[0 :ok]", "line 2, column 7: this entry is too short; write [process type f value]"),
        (
            "[0 :ok :write 1 2]",
            "line 2, column 17: this entry is too long; write [process type f value]",
        ),
    ] {
        assert_eq!(after(text), error, "{text}");
    }
    assert_eq!(
        message(format!("[{INVOKE}] 5")),
        "line 2, column 3: unexpected data after the end of the history"
    );
    // An unclosed entry is reported at the next entry, not at the end of the file.
    let unclosed = format!("{}\n{INVOKE}{INVOKE}", INVOKE.replace('}', ""));
    assert_eq!(message(unclosed), "line 3, column 1: expected a field name or the entry's end");
    assert_eq!(
        message(b"{:type :invoke, :f :write, :value \"\xff\", :process 0}\n"),
        "line 1, column 35: this is not UTF-8 text; save the file as UTF-8"
    );
}

#[test]
fn json_errors_name_their_position() {
    let first = "{\"type\":\"invoke\",\"f\":\"read\",\"process\":0,\"index\":4}\n";
    let after = |text: &str| message(format!("{first}{text}\n"));
    for (text, error) in [
        (
            "{\"type\":\"ok\",\"process\":0,\"index\":4}",
            "line 2: index 4 occurs twice in this file",
        ),
        ("{\"type\":\"ok\" \"f\":1}", "line 2, column 14: expected a comma or the end"),
        ("{\"type\":ok}", "line 2, column 9: 'ok' is not a JSON value"),
        ("{type:1}", "line 2, column 2: expected a name in quotes"),
        ("{\"type\" 1}", "line 2, column 9: expected a colon"),
        ("{\"type\":}", "line 2, column 9: expected a value"),
        ("{\"value\":\"a", "line 2, column 10: the string is not closed on its line"),
        ("{\"value\":[1,", "line 2, column 13: the object is not closed on its line"),
        ("{\"value\":[1}", "line 2, column 12: unexpected '}'"),
        (
            "{\"type\":\"ok\",\"process\":0} x",
            "line 2, column 27: unexpected data after the object",
        ),
        ("17", "line 2, column 1: expected an entry in braces"),
    ] {
        assert_eq!(after(text), error, "{text}");
    }
    assert_eq!(
        message("{\"tribunal_history\":9}\n"),
        "its format is version 9, this program reads version 1"
    );
}

#[test]
fn log_errors_name_their_position() {
    let after =
        |text: &str| message(format!("INFO  jepsen.util - 0\t:invoke\t:read\tnil\n{text}\n"));
    for (text, error) in [
        (
            "INFO  jepsen.util - 0\t:maybe\t:read\tnil",
            "line 2: type 'maybe' is not invoke, ok, fail or info",
        ),
        (
            "INFO  jepsen.util - 1\t:ok\t:read\tnil",
            "line 2: process 1 completes an operation it never invoked",
        ),
        ("INFO  jepsen.util - 1\t:invoke\t:cas\t[1 2", "line 2: the value is incomplete"),
        ("INFO  jepsen.util - 1\t:invoke\t:cas\t[1)", "line 2, column 38: found ')', expected ']'"),
        (
            "INFO  jepsen.util - 1\t:invoke\t:read\tnil 5",
            "line 2, column 41: unexpected data after the value",
        ),
        (
            "INFO  jepsen.util - 99999999999\t:invoke\t:read\tnil",
            "line 2: process 99999999999 is out of range; the largest number is 2147483647",
        ),
    ] {
        assert_eq!(after(text), error, "{text}");
    }
}

#[test]
fn the_keyed_option_requires_pairs() {
    let error = keyed(INVOKE.as_bytes()).unwrap_err().to_string();
    assert_eq!(error, "line 1: the value is not a pair of key and value; omit the option keyed");
    let own = INVOKE.replace(":value 1", ":key 1 :value [1 2]");
    let error = keyed(own.as_bytes()).unwrap_err().to_string();
    assert_eq!(
        error,
        "line 1: the entry has a key field, so its value is not split; omit the option keyed"
    );
}

#[test]
fn a_binary_file_gets_its_advice_wherever_zeros_lie() {
    for zero in [(1 << 13) - 1, 1 << 13] {
        let mut bytes = b"JEPSEN".repeat(2_000);
        bytes[zero] = 0;
        assert!(strictly(&bytes).unwrap_err().to_string().contains("test.jepsen"), "{zero}");
    }
}

#[test]
fn unsupported_files_are_refused_with_advice() {
    for (bytes, error) in [
        (&b""[..], "it holds no events"),
        (b" \n\t\n", "it holds no events"),
        (b"[]", "it holds no events"),
        (
            b"JEPSEN\x00\x00",
            "its format is unknown: this is Jepsen's binary test.jepsen; use the history.edn in the same folder",
        ),
        (
            b"once upon a time\n",
            "its format is unknown: no line contains an operation; give JSON, EDN or a log of Jepsen",
        ),
        (b"\x00\x01", "its format is unknown: it contains zero bytes, so it is not text"),
        (b"\0\0\0", "its format is unknown: it contains zero bytes, so it is not text"),
        (
            b"\xff\xfe\0\0{\0\0\0",
            "its format is unknown: this is UTF-32, which is not supported; save the file as UTF-8",
        ),
        (
            b"// Run 7\n{\"type\":\"ok\"}",
            "its format is unknown: it begins with a comment, which JSON does not have; remove it",
        ),
        (b"{:type :inv", "line 1: the file ends within its first entry"),
    ] {
        assert_eq!(message(bytes), error);
    }
    assert!(matches!(strictly(b"<html>"), Err(ReadError::Unknown(_))));
}

#[test]
fn an_unfinished_end_is_cut_at_any_position() {
    let whole = "[{:type :invoke, :f :write, :value [1 2], :process 0}\n\
                 {:type :ok, :f :write, :value \"a b\", :process 0}]\n";
    let entries = whole.find('\n').unwrap();
    for end in entries..whole.len() - 2 {
        let parsed =
            strictly(&whole.as_bytes()[..end]).unwrap_or_else(|error| panic!("{end}: {error}"));
        let is_whole = end > whole.len() - 3;
        assert_eq!(parsed.history.len(), if is_whole { 2 } else { 1 }, "{end}");
        let warning = match end - entries {
            0 | 1 => "the end of the list of entries is missing",
            _ => "line 2 is unfinished and was cut",
        };
        assert_eq!(parsed.warnings, [warning], "{end}");
    }
    let log = "0 :invoke :write 1\n0 :ok :write [1";
    assert_eq!(strictly(log.as_bytes()).unwrap().warnings, ["line 2 is unfinished and was cut"]);
}

/// An endless input that panics if a reader consumes more than 4 MiB.
struct Endless {
    start: &'static [u8],
    byte: u8,
    given: usize,
}

impl Read for Endless {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        assert!(self.given < 4 << 20, "the reader does not stop");
        let begins = self.start.len().min(out.len());
        out[..begins].copy_from_slice(&self.start[..begins]);
        self.start = &self.start[begins..];
        out[begins..].fill(self.byte);
        self.given += out.len();
        Ok(out.len())
    }
}

#[test]
fn oversized_entries_are_refused_early() {
    for (start, byte, error) in [
        (&b"{:value \""[..], b'x', "line 1, column 9: a token is longer than 1048576 bytes"),
        (b"{:value [", b'1', "line 1, column 10: a token is longer than 1048576 bytes"),
        (
            b"{:value [1 ",
            b' ',
            "line 1, column 1: an entry is longer than 1048576 bytes; this is not a history",
        ),
        (
            b"{:value {;",
            b'x',
            "line 1, column 1: an entry is longer than 1048576 bytes; this is not a history",
        ),
        (b"{\"value\":\"", b'x', "line 1, column 10: a token is longer than 1048576 bytes"),
        (b"INFO ", b'x', "line 1: longer than 1048576 bytes; this is not a history"),
    ] {
        let endless = Endless { start, byte, given: 0 };
        let options = ReadOptions { unpacked_bytes_max: 1 << 20, ..ReadOptions::default() };
        let refused = read(endless, &options).unwrap_err().to_string();
        assert_eq!(refused, error, "{}", String::from_utf8_lossy(start));
    }
}

/// A reader that fails after some bytes.
struct Broken(&'static [u8]);

impl Read for Broken {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        if self.0.is_empty() {
            return Err(io::Error::new(io::ErrorKind::PermissionDenied, "the disk is gone"));
        }
        self.0.read(out)
    }
}

#[test]
fn read_errors_are_reported() {
    for start in
        [&b"{:type :invoke, :f :read, :process 0}"[..], b"", b"0 :invoke :read nil\n", b"{\"a\":"]
    {
        let error = read(Broken(start), &ReadOptions::default()).unwrap_err().to_string();
        assert_eq!(error, "cannot read it: the disk is gone");
    }
}
