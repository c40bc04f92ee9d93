//! Files as users have them: saved by different editors, truncated, converted or written by hand.

use tribunal_history::reading::{Answers, ReadError, ReadOptions, Written, read, read_literally};
use tribunal_history::{FaultFamily, Nanos, TimeBase};

use crate::{describe, leniently, strictly};

/// Reads a file and describes each event in one line.
fn lines(bytes: impl AsRef<[u8]>) -> String {
    let bytes = bytes.as_ref();
    let text = String::from_utf8_lossy(bytes);
    describe(&strictly(bytes).unwrap_or_else(|error| panic!("{error}\n{text}"))).join("\n")
}

const OURS: &str = r#"{"tribunal_history":1}
{"index":0,"time":10,"process":3,"type":"invoke","f":"write","key":5,"value":[1,"é"],"node":"n2"}
{"index":1,"time":20,"process":3,"type":"ok","f":"write","key":5,"value":[1,"é"],"node":"n2"}
{"index":2,"time":30,"process":3,"type":"invoke","f":"read","key":5,"value":null,"node":"n2"}
{"index":3,"time":40,"process":3,"type":"ok","f":"read","key":5,"value":null,"node":"n2"}
"#;

const EDN: &str = "{:process 0 :type :invoke :f :write :value \"é\"}
{:process 0 :type :ok :f :write :value \"é\"}
";

/// Variants of a file as Windows, old Macs and editors save it.
fn saved(text: &str) -> Vec<Vec<u8>> {
    let utf16 =
        |text: &str, bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect();
    let marked = format!("\u{feff}{text}");
    vec![
        marked.clone().into_bytes(),
        utf16(&marked, u16::to_le_bytes),
        utf16(&marked, u16::to_be_bytes),
        utf16(text, u16::to_le_bytes),
        text.replace('\n', "\r\n").into(),
        text.replace('\n', "\r").into(),
        utf16(&marked.replace('\n', "\r\n"), u16::to_le_bytes),
        text.replacen('\n', "\r\n", 1).into(),
        text.trim_end().into(),
        format!("{text}\n \n\n").into(),
    ]
}

#[test]
fn encodings_and_line_ends_do_not_change_the_history() {
    for text in [OURS, EDN, "0\t:invoke\t:write\t\"é\"\n0\t:ok\t:write\t\"é\"\n"] {
        let expected = strictly(text.as_bytes()).unwrap();
        for bytes in saved(text) {
            let parsed = strictly(&bytes).unwrap_or_else(|error| panic!("{error}: {bytes:?}"));
            assert_eq!(describe(&parsed), describe(&expected), "{bytes:?}");
            assert_eq!(parsed.lines, expected.lines, "{bytes:?}");
            assert!(parsed.warnings.is_empty() && parsed.is_ours == expected.is_ours);
        }
    }
}

#[test]
fn tribunals_histories_are_recognized_after_jq() {
    let objects: Vec<serde_json::Value> =
        OURS.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let spread: Vec<String> =
        objects.iter().map(|object| serde_json::to_string_pretty(object).unwrap()).collect();
    let expected = lines(OURS);
    for text in [
        spread.join("\n") + "\n",
        serde_json::to_string_pretty(&objects).unwrap(),
        serde_json::to_string(&objects).unwrap(),
        OURS.replace("\":", "\" : "),
        OURS.replace(":10,", ":10.0,").replace(":1}", ":1.0}").replace(":3,", ":3.0,"),
    ] {
        let parsed = strictly(text.as_bytes()).unwrap_or_else(|error| panic!("{error}\n{text}"));
        assert!(parsed.is_ours, "{text}");
        assert_eq!(describe(&parsed).join("\n"), expected, "{text}");
    }
    assert!(!strictly(OURS.split_once('\n').unwrap().1.as_bytes()).unwrap().is_ours);
    // Tribunal's rules apply: a process never invokes after an `info`.
    let back = spread.join("\n").replace("\"ok\"", "\"info\"");
    let error = strictly(back.as_bytes()).unwrap_err().to_string();
    assert!(error.ends_with("process 3 invokes after an info retired it"), "{error}");
    // A newer version of the format is also refused after formatting by `jq`.
    let newer =
        serde_json::to_string_pretty(&objects).unwrap().replace("history\": 1", "history\": 2");
    assert!(strictly(newer.as_bytes()).unwrap_err().to_string().contains("version 2"));
}

#[test]
fn truncated_objects_on_several_lines_cause_a_warning() {
    let text =
        "{\n \"process\":0,\n \"type\":\"invoke\",\n \"f\":\"read\"\n}\n{\n \"process\":0,\n";
    let parsed = strictly(text.as_bytes()).unwrap();
    assert!(parsed.is_cut && parsed.history.len() == 1);
    let rest = "with all lines after it; if the file is whole, close that entry";
    assert_eq!(parsed.warnings, [format!("line 6 is unfinished and was cut, {rest}")]);
}

#[test]
fn zeros_at_the_end_count_as_a_missing_end() {
    for text in [OURS, EDN] {
        let parsed = strictly(&[text.as_bytes(), &[0; 5_000]].concat()).unwrap();
        assert_eq!(describe(&parsed).join("\n"), lines(text));
        assert!(parsed.is_cut);
        assert_eq!(parsed.warnings, ["it ends in 5000 zero bytes, which were ignored"]);
        let amid = [text.as_bytes(), &[0; 100_000], text.as_bytes()].concat();
        assert!(strictly(&amid).is_err());
    }
}

#[test]
fn maps_and_sets_are_equal_in_any_order() {
    let edn = |value: &str| {
        lines(format!(
            "{{:process 0 :type :invoke :f :write :value {{:b [1] :a #{{2 3}}}}}}
            {{:process 0 :type :ok :f :write :value {value}}}"
        ))
    };
    let expected = edn("{:b [1] :a #{2 3}}");
    for value in ["{:a #{3 2} :b [1]}", "#my.Record{:a #{3 2}, :b [1]}", "{:b (1), :a #{3 2}}"] {
        assert_eq!(edn(value), expected, "{value}");
    }
    assert_ne!(edn("{:a #{3 2} :b [2]}"), expected);
    let json = |value: &str| {
        lines(format!(
            r#"{{"process":0,"type":"invoke","f":"write","value":{{"x":1,"7":[2,3]}}}}
{{"process":0,"type":"ok","f":"write","value":{value}}}"#
        ))
    };
    assert_eq!(json(r#"{"7":[2,3.0],"x":1e0}"#), json(r#"{"x":1,"7":[2,3]}"#));
    assert_ne!(json(r#"{"7":[3,2],"x":1}"#), json(r#"{"x":1,"7":[2,3]}"#));
}

#[test]
fn unused_fields_may_contain_printed_objects() {
    for odd in [
        "#object[my.Client 0x12ab \"my.Client@12ab\"]",
        "#object[clojure.lang.Atom 0x12ab {:status :ready, :val #object[a.B 0x1 \"a.B@1\"]}]",
        "#<Atom@1f: {:a 1, :b #<B b->c>}>",
        "#error {:cause \"gone\" :via [{:type java.io.IOException}] :trace [[a.B run \"B.java\" 1]]}",
        "#my.Record{:a #my.Other{:b 08}}",
        "[1x \\nonsense #\"\\d\" #'a/b : ::c 36rZZ 1/0]",
        "#inst \"2024-01-01T00:00:00Z\"",
    ] {
        let text = format!(
            "{{:process 0 :type :invoke :f :write :value 5 :conn {odd}}}
            {{:process 0 :x {odd} :type :ok :f :write :value 5 :error {odd}}}"
        );
        let read = strictly(text.as_bytes()).unwrap_or_else(|error| panic!("{error}\n{text}"));
        assert_eq!(read.history.len(), 2, "{text}");
        assert_eq!(describe(&read)[0], "0 invoke write 5");
    }
}

#[test]
fn a_printed_object_is_an_error_only_as_a_result() {
    let object = "#object[a.B 0x1f \"a.B@1f\"]";
    let text = |kind: &str, f: &str| {
        format!(
            "{{:process 0 :type :invoke :f {f} :value 5}}
            {{:process 0 :type {kind} :f {f} :value [{object}]}}"
        )
    };
    assert_eq!(lines(text(":info", ":read")), "0 invoke read 5\n0 info read 5");
    assert_eq!(lines(text(":ok", ":write")), "0 invoke write 5\n0 ok write 5");
    let read = text(":ok", ":read");
    let error = strictly(read.as_bytes()).unwrap_err().to_string();
    assert!(error.starts_with("line 2, column 52: a printed object cannot be compared"), "{error}");
    let parsed = leniently(read.as_bytes()).unwrap();
    assert_eq!((describe(&parsed)[1].as_str(), parsed.notes.lost), ("0 info read 5", 1));
}

#[test]
fn entries_without_a_process_are_paired_if_unambiguous() {
    let plain = "{:type :invoke :f :write :value 1} {:type :invoke :f :read} {:type :ok :f :write}
        {:type :invoke :f :write :value 2} {:type :invoke :f :write :value 3}
        {:type :ok :f :write :value 3} {:type :ok :f :read :value 1} {:type :info :f :write}
        {:type :invoke :f :read} {:process :nemesis :type :info :f :kill} {:type :fail}";
    assert_eq!(
        lines(plain).replace('\n', ", "),
        "0 invoke write 1, 1 invoke read nil, 0 ok write 1, 0 invoke write 2, 2 invoke write 3, \
         2 ok write 3, 1 ok read 1, 0 info write 2, 1 invoke read nil, 1 fail read nil"
    );
    let doubtful =
        "{:type :invoke :f :read}\n{:type :invoke :f :read}\n{:type :ok :f :read :value 1}";
    let error = strictly(doubtful.as_bytes()).unwrap_err().to_string();
    assert_eq!(
        error,
        "line 3: the entry has no process, and not exactly one of the 2 outstanding operations \
         matches it; add a process to every entry"
    );
}

#[test]
fn knossos_tuples_are_read_as_entries() {
    let expected = "0 invoke write 1\n0 ok write 1\n1 invoke read nil\n1 ok read 1";
    for text in [
        "[0 :invoke :write 1]\n[0 :ok :write 1]\n[1 :invoke :read nil]\n[1 :ok :read 1]\n",
        "[[0 :invoke :write 1] [0 :ok :write] [1 :invoke :read] [1 :ok :read 1]]",
        "([0, :invoke, :write, 1] [0 :ok :write 1] [:nemesis :info :start nil]
            [1 :invoke :read nil] {:process 1 :type :ok :f :read :value 1})",
        "[0,\"invoke\",\"write\",1]\n[0,\"ok\",\"write\",1]\n[1,\"invoke\",\"read\",null]\n[1,\"ok\",\"read\",1]\n",
        "[[0,\"invoke\",\"write\",1],[0,\"ok\",\"write\",1],\n[1,\"invoke\",\"read\",null],[1,\"ok\",\"read\",1]]",
    ] {
        assert_eq!(lines(text), expected, "{text}");
    }
}

#[test]
fn times_may_be_nanoseconds_seconds_or_dates() {
    let times = |times: [&str; 4]| {
        let entry = |(process, time): (usize, &&str)| {
            format!(
                "{{\"process\":{process},\"type\":\"invoke\",\"f\":\"read\",\"time\":{time}}}\n"
            )
        };
        let text: String = times.iter().enumerate().map(entry).collect();
        let parsed = strictly(text.as_bytes()).unwrap();
        assert_eq!(parsed.history.clock(), TimeBase::Time);
        parsed.history.events().iter().map(|event| event.time.0 / 1_000_000).collect::<Vec<_>>()
    };
    assert_eq!(times(["1000000", "2000000", "3000000.0", "4000000"]), [1, 2, 3, 4]);
    assert_eq!(times(["1", "1.25", "2", "2.0005"]), [1_000, 1_250, 2_000, 2_000]);
    assert_eq!(times(["1734640000.5", "1734640001", "-1", "1734640001.75"]), [0, 500, 500, 1_250]);
    let dates = [
        "\"2024-01-31T23:59:59.5Z\"",
        "\"2024-02-01T00:00:00Z\"",
        "null",
        "\"2024-02-01 00:00:01\"",
    ];
    assert_eq!(times(dates), [0, 500, 500, 1_500]);
}

#[test]
fn long_results_are_supported() {
    let elements: Vec<String> = (0..200_000).map(|number| number.to_string()).collect();
    let json = format!(
        "{{\"process\":0,\"type\":\"invoke\",\"f\":\"read\"}}\n{{\"process\":0,\"type\":\"ok\",\"f\":\"read\",\"value\":[{}]}}\n",
        elements.join(",")
    );
    let log = format!("0\t:invoke\t:read\tnil\n0\t:ok\t:read\t#{{{}}}\n", elements.join(" "));
    for text in [json, log] {
        assert!(text.len() > 1 << 20);
        let history = strictly(text.as_bytes()).unwrap().history;
        assert_eq!(history.values().list(history.events()[1].value).unwrap().len(), 200_000);
    }
}

#[test]
fn values_are_split_if_reads_show_keys() {
    let text = "{:process 0 :type :invoke :f :write :value [1 5]}
        {:process 0 :type :ok :f :write :value [1 5]}
        {:process 1 :type :invoke :f :cas :value [x [5 6]]}
        {:process 1 :type :info :f :cas :value nil :error :timeout}
        {:process 0 :type :invoke :f :read :value [1 nil]}
        {:process 0 :type :ok :f :read :value [1 5]}";
    let parsed = strictly(text.as_bytes()).unwrap();
    let options = ReadOptions { keyed: true, ..ReadOptions::default() };
    assert_eq!(describe(&parsed), describe(&read(text.as_bytes(), &options).unwrap()));
    assert_eq!(describe(&parsed)[5], "0 ok read 1: 5");
    assert!(parsed.notes.describe(6).iter().any(|note| note.starts_with("values are split")));
    let transaction = "[0 :invoke :txn [7 [[:r 1 nil]]]] [0 :ok :txn [7 [[:r 1 2]]]]";
    assert_eq!(lines(transaction), "0 invoke txn 7: [[\"r\" 1 nil]]\n0 ok txn 7: [[\"r\" 1 2]]");
    // A pair of two values looks like a pair of key and value.
    let doubtful = "[0 :invoke :write [1 5]] [0 :ok :write [1 5]]";
    let notes = strictly(doubtful.as_bytes()).unwrap().notes;
    assert!(notes.describe(2).iter().any(|note| note.ends_with("add --keyed")));
    for other in [
        "[0 :invoke :cas [1 nil]] [0 :ok :cas [1 nil]]",
        "[0 :invoke :write 1] [0 :ok :write 1] [0 :invoke :read nil] [0 :ok :read [1 2]]",
        "[0 :invoke :txn [[:r 0 nil] [:r 1 nil]]] [0 :ok :txn [[:r 0 1] [:r 1 nil]]]",
    ] {
        let notes = strictly(other.as_bytes()).unwrap().notes;
        assert!(!notes.describe(2).concat().contains("key and value"), "{other}");
    }
}

/// Returns the arguments of a history's writes. Each operation consists of function, argument and
/// result.
fn arguments(operations: &[[&str; 3]]) -> Vec<String> {
    let entry = |[f, argument, result]: &[&str; 3]| {
        format!("[0 :invoke {f} {argument}] [0 :ok {f} {result}]\n")
    };
    let text: String = operations.iter().map(entry).collect();
    let history = strictly(text.as_bytes()).unwrap().history;
    let writes = history.calls().into_iter().filter(|call| !call.function.is_read());
    writes.map(|call| history.values().show(call.argument)).collect()
}

#[test]
fn the_result_of_a_write_replaces_its_argument() {
    assert_eq!(
        arguments(&[[":write", "\"a\"", "{:v \"a\" :n 1}"], [":read", "nil", "{:n 1 :v \"a\"}"]]),
        ["[[\"v\" \"a\"] [\"n\" 1]]"]
    );
    assert_eq!(arguments(&[[":write", "nil", "7"], [":read", "nil", "7"]]), ["7"]);
    assert_eq!(arguments(&[[":enqueue", "nil", "7"]]), ["7"]);
    assert_eq!(arguments(&[[":write", "5", "6"], [":read", "nil", "5"]]), ["6"]);
    assert_eq!(arguments(&[[":write", "5", "nil"]]), ["5"]);
    let mixed = [[":write", "1", "1"], [":write", "5", "6"], [":read", "nil", "5"]];
    assert_eq!(arguments(&mixed), ["1", "6"]);
}

#[test]
fn acknowledgements_do_not_replace_arguments() {
    let reads = [[":read", "nil", "5"], [":read", "nil", "7"]];
    for [first, second] in [["\"OK\"", "\"OK\""], ["true", "true"], ["1", "1"], ["101", "102"]] {
        let writes = [[":write", "5", first], [":write", "7", second]];
        assert_eq!(arguments(&[writes, reads].concat()), ["5", "7"], "{first}");
    }
    assert_eq!(arguments(&[[":write", "5", "ok"], reads[0]]), ["5"]);
    // The model for revisions judges pairs of a value and its revision.
    assert_eq!(arguments(&[[":put", "x", "[x 1]"], [":get", "nil", "[x 1]"]]), ["\"x\""]);
    // The result of an add or acquire never replaces the argument.
    assert_eq!(arguments(&[[":add", "5", "true"], [":acquire", "nil", "33"]]), ["5", "nil"]);
}

#[test]
fn answers_are_plain_if_the_history_shows_their_meaning() {
    use Written::{Answer, Argument};
    for (text, expected) in [
        ("[0 :invoke :write 4] [0 :ok :write :OK]", (Argument, true)),
        (
            "[0 :invoke :write 4] [0 :ok :write 1] [0 :invoke :write 5] [0 :ok :write 1]",
            (Argument, true),
        ),
        ("[0 :invoke :write nil] [0 :ok :write 4]", (Answer, true)),
        (
            "[0 :invoke :write a] [0 :ok :write A] [0 :invoke :read] [0 :ok :read A]",
            (Answer, false),
        ),
        // A write that failed explains no read.
        (
            "[0 :invoke :write a] [0 :ok :write 7] [0 :invoke :write a] [0 :fail :write a]
             [0 :invoke :read] [0 :ok :read a]",
            (Argument, true),
        ),
    ] {
        let parsed = read_literally(text.as_bytes(), &ReadOptions::default(), &|| false).unwrap();
        let answers = Answers::of(&parsed.history, true).expect("they differ");
        assert_eq!(answers.meaning(&parsed.history), expected, "{text}");
    }
}

#[test]
fn only_literal_reading_accepts_completions_alone() {
    let text = "[3 :ok :txn [[:r x 1] [:w x 2 9] [:commit 9]]] [3 :info :txn [[:w y 1]]]";
    assert!(strictly(text.as_bytes()).unwrap_err().to_string().contains("never invoked"));
    let parsed = read_literally(text.as_bytes(), &ReadOptions::default(), &|| false).unwrap();
    assert!(parsed.notes.has_only_completions);
    let events = describe(&parsed);
    assert_eq!((events.len(), &*events[0]), (4, r#"3 invoke txn [["r" "x" nil] ["w" "x" 2]]"#));
}

#[test]
fn literal_reading_ends_when_it_is_stopped() {
    let calls = std::cell::Cell::new(0);
    let stop = || calls.replace(calls.get() + 1) > 20;
    let error = read_literally(std::io::repeat(b'\n'), &ReadOptions::default(), &stop).unwrap_err();
    assert!(matches!(error, ReadError::Io(it) if it.kind() == std::io::ErrorKind::TimedOut));
}

#[test]
fn nemesis_faults_use_the_same_times_as_events() {
    let text = "{:time 1000000000 :type :invoke :process 0 :f :write :value 5}
        {:time 1500000000 :type :ok :process 0 :f :write :value 5}
        {:time 2000000000 :type :info :process :nemesis :f :start-partition :value [:isolated {\"n1\" #{\"n2\"}}]}
        {:time 3000000000 :type :invoke :process 0 :f :read}
        {:time 5000000000 :type :info :process :nemesis :f :stop-partition :value :network-healed}
        {:time 6000000000 :type :ok :process 0 :f :read :value 5}";
    let parsed = strictly(text.as_bytes()).unwrap();
    let [fault] = &parsed.faults[..] else { panic!("{:?}", parsed.faults) };
    assert_eq!(fault.planned.family, FaultFamily::Partition);
    assert_eq!(
        (fault.begun, fault.installed),
        (Some(Nanos::from_secs(2)), Some(Nanos::from_secs(2)))
    );
    assert_eq!(
        (fault.healed, fault.first_ok),
        (Some(Nanos::from_secs(5)), Some(Nanos::from_secs(6)))
    );
    assert!(fault.is_installed());
    let untimed: String = text
        .split(":time ")
        .map(|part| part.trim_start_matches(|it: char| it.is_ascii_digit()))
        .collect();
    let fault = &strictly(untimed.as_bytes()).unwrap().faults[0];
    assert_eq!((fault.begun, fault.healed), (Some(Nanos(3)), Some(Nanos(5))));
    let log = "INFO [jepsen nemesis] jepsen.print: :nemesis\t:info\t:kill\t{\"n1\" :killed\n\
               INFO [jepsen worker 0] jepsen.print: 0\t:invoke\t:read\tnil\n";
    let faults = strictly(log.as_bytes()).unwrap().faults;
    assert_eq!((faults.len(), faults[0].planned.family), (1, FaultFamily::Kill));
}

#[test]
fn a_history_with_only_nemesis_entries_is_empty() {
    let text =
        "[{:process :nemesis, :type :info, :f :kill}\n {:process :nemesis, :type :info, :f :kill}]";
    let parsed = strictly(text.as_bytes()).unwrap();
    assert!(parsed.history.is_empty());
    assert_eq!((parsed.notes.others, parsed.faults.len()), (2, 1));
    assert_eq!(parsed.notes.describe(0), ["2 entries of other processes (nemesis) ignored"]);
}

#[test]
fn logs_of_newer_jepsen_versions_are_read() {
    let text = "2026-09-27 10:00:01,000{GMT}\tINFO\t[jepsen worker 0] jepsen.print: 0\t:maybe\t:read\tnil\n";
    let error = strictly(text.as_bytes()).unwrap_err().to_string();
    assert_eq!(error, "line 1: type 'maybe' is not invoke, ok, fail or info");
}

#[test]
fn a_key_under_another_name_gets_a_note() {
    let notes = |second: &str| {
        let text = format!("{{:process 0 :type :invoke :f :read}}\n{second}\n");
        strictly(text.as_bytes()).unwrap().notes.describe(2).concat()
    };
    let misnamed = notes("{:process 1 :type :invoke :f :read :k 7}");
    assert!(misnamed.contains("the field 'k' is ignored; "), "{misnamed}");
    for fields in [":k 7 :key 7", ":kind 7"] {
        let notes = notes(&format!("{{:process 1 :type :invoke :f :read {fields}}}"));
        assert!(!notes.contains("is ignored"), "{notes}");
    }
}
