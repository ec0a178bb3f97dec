//! Unit tests of the deduplication state.

use super::*;

fn message(highest: u64) -> Sequence<'static> {
    Sequence { producer: "p", highest, published_ms: 0, chunk: None }
}

fn chunk(highest: u64, id: i32) -> Sequence<'static> {
    Sequence { chunk: Some(Chunk { uuid: "p-1", id, count: 3 }), ..message(highest) }
}

#[test]
fn a_sequence_id_is_new_once() {
    let mut dedup = Dedup::default();
    assert_eq!(dedup.push(message(0)), DedupResult::New);
    assert_eq!(dedup.push(message(0)), DedupResult::Duplicate);
    dedup.observe(message(0), 0);
    assert_eq!(dedup.last_persisted("p"), Some(0));
    assert_eq!(dedup.push(message(5)), DedupResult::New);
    dedup.forget_unpersisted();
    assert_eq!(dedup.push(message(5)), DedupResult::New, "an add that was lost may be sent again");
}

#[test]
fn chunks_of_one_message_pass_once_each() {
    let mut dedup = Dedup::default();
    for id in 0..3 {
        assert_eq!(dedup.push(chunk(7, id)), DedupResult::New, "chunk {id}");
        dedup.observe(chunk(7, id), 0);
    }
    for id in 0..3 {
        assert_eq!(dedup.push(chunk(7, id)), DedupResult::Duplicate, "chunk {id} again");
    }
    assert_eq!(dedup.last_persisted("p"), Some(7));
}

#[test]
fn a_producer_that_moves_here_continues_its_sequence() {
    let mut dedup = Dedup::default();
    assert!(dedup.push_replicated(message(7), false) && dedup.push_replicated(chunk(8, 0), false));
    dedup.observe(message(7), 0);
    dedup.observe(chunk(8, 0), 0);
    dedup.producer_connected("p");
    assert_eq!(dedup.last_persisted("p"), Some(7));
    assert_eq!((dedup.push(message(7)), dedup.push(chunk(8, 0))), (DedupResult::Duplicate, DedupResult::Duplicate));
    assert_eq!(dedup.push(chunk(8, 1)), DedupResult::New);
}

#[test]
fn late_replicated_entries_do_not_drop_messages_of_a_connected_producer() {
    let mut dedup = Dedup::default();
    dedup.producer_connected("p");
    assert_eq!(dedup.push(message(3)), DedupResult::New);
    assert!(!dedup.push_replicated(message(4), true), "dedup I5");
    assert!(!dedup.detect_name_conflict(message(5)), "it has gone on");
    assert_eq!(dedup.push(message(5)), DedupResult::New);
    dedup.push_replicated(message(9), true);
    dedup.producer_connected("p");
    assert_eq!((dedup.last_persisted("p"), dedup.push(message(9))), (Some(9), DedupResult::Duplicate));
}

#[test]
fn two_producers_of_one_name_in_two_regions_lose_nothing() {
    let mut dedup = Dedup::default();
    dedup.producer_connected("p");
    assert_eq!(dedup.push(message(0)), DedupResult::New);
    dedup.push_replicated(message(1_000), true);
    assert!(dedup.detect_name_conflict(message(1)) && !dedup.detect_name_conflict(message(1)), "reported once");
    assert_eq!(dedup.push(message(1)), DedupResult::New);
    assert!(!dedup.push_replicated(message(1_001), false), "also while none is connected");
    dedup.replay_replicated(message(1_001));
    dedup.producer_connected("p");
    assert_eq!(dedup.push(message(2)), DedupResult::New);
}

#[test]
fn replaying_the_log_gives_the_same_results() {
    let mut live = Dedup::default();
    let mut replayed = Dedup::default();
    for seq in [message(3), chunk(4, 0), chunk(4, 1)] {
        live.push(seq);
        live.observe(seq, 0);
        replayed.replay(seq);
    }
    assert_eq!(replayed.push(chunk(4, 1)), DedupResult::Duplicate);
    assert_eq!(replayed.push(chunk(4, 2)), DedupResult::New);
    assert_eq!(live.push(message(3)), replayed.push(message(3)));
}

#[test]
fn replay_follows_a_restarted_sequence() {
    let mut dedup = Dedup::default();
    for seq in [message(1_000), message(0), message(1), chunk(2, 0)] {
        dedup.replay(seq);
    }
    assert_eq!(dedup.last_persisted("p"), Some(1), "dedup I6");
    assert_eq!((dedup.push(chunk(2, 0)), dedup.push(chunk(2, 1))), (DedupResult::Duplicate, DedupResult::New));
    dedup.replay_replicated(message(0));
    assert_eq!(dedup.last_persisted("p"), Some(1), "a late replicated entry does not restart the sequence");
}

#[test]
fn a_name_expires_only_when_its_producer_cannot_resend() {
    let mut dedup = Dedup::default();
    let of = |producer, highest| Sequence { producer, ..message(highest) };
    for (producer, stored_ms) in [("gone", 10), ("connected", 10), ("later", 30)] {
        dedup.push(of(producer, 7));
        dedup.observe(of(producer, 7), stored_ms);
    }
    dedup.push(of("under way", 7));
    dedup.record_disconnect("gone", 20);
    let is_connected = |name: &str| name == "connected";
    assert_eq!(dedup.forget_idle(19, is_connected), Some(0), "one producer has a message in flight");
    dedup.observe(of("under way", 7), 25);
    assert_eq!(dedup.forget_idle(20, is_connected), Some(25));
    assert_eq!((dedup.last_persisted("gone"), dedup.last_persisted("connected")), (None, Some(7)));
    assert_eq!(dedup.forget_idle(30, is_connected), None);
    assert_eq!(dedup.last_persisted("connected"), Some(7));
}

#[test]
fn no_name_is_kept_that_would_not_fit_a_checkpoint() {
    let mut dedup = Dedup::default();
    let long = "x".repeat(NAME_BYTES_MAX + 1);
    let by_name = Sequence { producer: &long, ..message(0) };
    let by_uuid = Sequence { chunk: Some(Chunk { uuid: &long, id: 0, count: 2 }), ..message(0) };
    for seq in [by_name, by_uuid, by_name, by_uuid] {
        assert_eq!(dedup.push(seq), DedupResult::New);
        dedup.observe(seq, 0);
    }
    assert!(dedup.is_empty());
}

#[test]
fn a_restarted_producer_may_reuse_the_uuid_of_an_unfinished_chunked_message() {
    let mut dedup = Dedup::default();
    assert_eq!((dedup.push(chunk(7, 0)), dedup.push(chunk(7, 1))), (DedupResult::New, DedupResult::New));
    dedup.producer_connected("p");
    for id in 0..3 {
        assert_eq!(dedup.push(Sequence { published_ms: 50, ..chunk(7, id) }), DedupResult::New, "chunk {id}");
    }
}

#[test]
fn only_the_first_new_message_of_a_connection_lowers_the_sequence_id() {
    let at = |highest, published_ms| Sequence { published_ms, ..message(highest) };
    let mut dedup = Dedup::default();
    dedup.replay(at(199, 10));
    dedup.replay_replicated(at(129, 20));
    let mut dedup: Dedup = serde_json::from_slice(&serde_json::to_vec(&dedup).unwrap()).unwrap();
    dedup.producer_connected("p");
    let results = [at(129, 20), at(130, 20), at(130, 30), at(131, 30)].map(|sequence| {
        dedup.rewind_if_reused(sequence, |_| false);
        dedup.push(sequence) == DedupResult::New
    });
    assert_eq!(results, [false, true, false, true], "dedup I7");
}

#[test]
fn a_checkpoint_without_publish_times_still_deduplicates() {
    let saved = r#"{"producers":{"p":{"pushed":7,"persisted":7,"touched":1}},"clock":1}"#;
    let mut dedup: Dedup = serde_json::from_str(saved).unwrap();
    let resent = Sequence { published_ms: 50, ..message(7) };
    dedup.rewind_if_reused(resent, |_| true);
    assert_eq!(dedup.push(resent), DedupResult::Duplicate);
}
