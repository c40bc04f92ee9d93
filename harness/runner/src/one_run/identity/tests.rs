use tribunal_history::anomalies::{FATAL_LOG_LINE, STALE_READ, VALUE_FROM_NOWHERE};
use tribunal_history::known::{Damage, Persistence};
use tribunal_history::properties::CONVERGENCE;

use super::*;

const SEEDED: Conditions = Conditions { is_in_real_time: false, is_scripted: false };
const REAL: Conditions = Conditions { is_in_real_time: true, ..SEEDED };

fn seen(property: &str, anomaly: &str) -> Signature {
    Signature { property: property.into(), anomaly: anomaly.into(), ..Signature::default() }
}

fn crash(message: &str, place: Option<&str>) -> Signature {
    let place = place.map(str::to_owned);
    Signature { message: Some(message.into()), place, ..seen(NO_CRASH, UNASKED_EXIT) }
}

#[test]
fn only_real_timing_gives_a_late_value_another_name() {
    for (property, first, again, [seeded, real]) in [
        (LINEARIZABLE, STALE_READ, STALE_READ, [true, true]),
        (LINEARIZABLE, STALE_READ, LOST_WRITE, [false, true]),
        (LINEARIZABLE, LOST_WRITE, STALE_READ, [false, false]),
        (LINEARIZABLE, VALUE_FROM_NOWHERE, LOST_WRITE, [false, false]),
        (LINEARIZABLE, STALE_READ, VALUE_FROM_NOWHERE, [false, false]),
        (CONVERGENCE, STALE_READ, LOST_WRITE, [false, false]),
        (NO_CRASH, UNASKED_EXIT, FATAL_LOG_LINE, [true, true]),
        (NO_CRASH, FATAL_LOG_LINE, UNASKED_EXIT, [false, false]),
    ] {
        let identity = Identity::of(&seen(property, first));
        let repeats = |timing| identity.is_repeated_by(&seen(property, again), timing);
        assert_eq!([SEEDED, REAL].map(repeats), [seeded, real], "{first}, {again}");
    }
    let identity = Identity::of(&seen(LINEARIZABLE, STALE_READ));
    assert!(!identity.is_repeated_by(&seen(CONVERGENCE, STALE_READ), REAL));
}

#[test]
fn milder_forms_are_covered_and_worse_ones_repeat() {
    let mild = seen(LINEARIZABLE, STALE_READ);
    let lasting = Signature { course: Some(Persistence::Lasting), ..mild.clone() };
    let damaging = Signature { damage: vec![Damage::Missing], ..mild.clone() };
    for worse in [lasting, damaging] {
        assert!(Identity::of(&worse).covers(&mild));
        assert!(!Identity::of(&mild).covers(&worse));
        assert!(Identity::of(&mild).is_repeated_by(&worse, SEEDED));
        assert!(!Identity::of(&worse).is_repeated_by(&mild, REAL));
        let scripted = Conditions { is_scripted: true, ..SEEDED };
        assert!(Identity::of(&worse).is_repeated_by(&mild, scripted));
    }
}

#[test]
fn only_an_outage_of_all_nodes_covers_others() {
    let outage =
        |place: &str| Signature { place: Some(place.into()), ..seen("recovery", PROGRESS) };
    assert!(Identity::of(&outage(ALL_NODES)).covers(&outage("writes")));
    assert!(!Identity::of(&outage("writes")).covers(&outage(ALL_NODES)));
    assert!(!Identity::of(&outage(ALL_NODES)).is_repeated_by(&outage("writes"), SEEDED));
}

#[test]
fn crashes_differ_by_words_and_frames_but_not_numbers() {
    let identity = Identity::of(&crash("panic: index 7", Some("log.read")));
    assert!(identity.covers(&crash("panic: index 12", Some("log.read"))));
    assert!(!identity.covers(&crash("panic: index 7", Some("log.write"))));
    assert!(!identity.covers(&crash("panic: index 7", None)));
    assert!(!identity.covers(&crash("panic: term 7", Some("log.read"))));
}

#[test]
fn a_common_message_is_too_vague_without_a_place() {
    let common = Signature { needs_place: true, ..crash("panic: nil", Some("log.read")) };
    let wide = Identity::stated(crash("panic: nil", None));
    assert!(wide.covers(&common) && wide.is_too_vague_for(&common));
    assert!(!Identity::of(&common).is_too_vague_for(&common));
    assert!(!wide.is_too_vague_for(&crash("panic: nil", Some("log.read"))));
}

#[test]
fn an_old_message_must_quote_the_crash() {
    for (line, is_vague) in [("created by main.main", true), ("ValueError: torn", false)] {
        let released = format!("pid 7 ended with exit status 1: {line}");
        let old = Identity::of(&crash(&released, None));
        let now = Signature { released_message: Some(released), ..crash("ValueError: torn", None) };
        assert!(old.covers(&now), "{line}");
        assert_eq!(old.is_too_vague_for(&now), is_vague, "{line}");
    }
}
