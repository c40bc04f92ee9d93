//! Message log: it does not change the run, and it contains every message.

use tribunal_history::{MessageFate, Nanos};
use tribunal_sim::{
    Conditions, MessageLogOptions, NoWatch, SimOptions, Simulated, Transport, simulate,
};

use crate::rig::{Trial, prepare};

fn simulated(trial: &Trial, message_log_options: Option<MessageLogOptions>) -> Simulated {
    let (mut run, options) = prepare(trial);
    simulate(SimOptions { message_log_options, ..options }, &mut run, &mut NoWatch)
        .expect("a known core")
}

#[test]
fn the_message_log_does_not_change_the_run() {
    for transport in [Transport::Stream, Transport::Datagram] {
        let trial = Trial {
            nemesis: "partition,kill,pause,packet",
            conditions: Conditions::LOCAL.with_transport(transport),
            ..Trial::new(3)
        };
        let plain = simulated(&trial, None);
        let all = MessageLogOptions { until: Nanos::MAX, max_count: usize::MAX };
        let logged = simulated(&trial, Some(all));
        assert_eq!((plain.trace, plain.events), (logged.trace, logged.events));
        assert!(plain.record.messages.is_none());

        let messages = logged.record.messages.expect("notes");
        assert_eq!(messages.left_out, 0);
        let of_nodes = |fate: Option<MessageFate>| {
            let messages = messages.messages.iter();
            let has_fate = |it: MessageFate| fate.is_none_or(|fate| fate == it);
            messages.filter(|it| it.from.is_some() && it.to.is_some() && has_fate(it.fate)).count()
        };
        // The log contains every sent message, and the repeated ones in addition.
        let again = of_nodes(Some(MessageFate::Repeated)) as u64;
        assert_eq!(of_nodes(None) as u64, logged.messages + again);
        assert!(of_nodes(Some(MessageFate::Came)) > 1_000);
        assert!(of_nodes(Some(MessageFate::Held)) + of_nodes(Some(MessageFate::Cut)) > 0);
        let in_time = messages.messages.iter().all(|it| it.ended.is_none_or(|end| end > it.sent));
        assert!(in_time, "a message comes after it is sent");
        let last = messages.messages.last().expect("a message");
        assert!(last.term.is_some() || last.label.contains("of client"), "{last:?}");

        // A limited log contains the last messages of the full log.
        let few = simulated(&trial, Some(MessageLogOptions { until: Nanos::MAX, max_count: 50 }));
        let few = few.record.messages.expect("notes");
        let from = messages.messages.len() - 50;
        assert_eq!((few.left_out, &few.messages[..]), (from as u64, &messages.messages[from..]));
    }
}
