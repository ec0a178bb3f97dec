//! Tests of the Kafka checkers on small histories.

use super::{check, unprocessed_record};
use crate::check::ViolationKind as Kind;
use crate::history::apps::kafka::{
    Acquisition, Assignment, BoundedRead, Commit, ErrorResponse, Failback, Fetch, FetchedOffset, Initialization,
    IsolationLevel, KafkaHistory, ListedOffset, OffsetQuery, Partition, Reader, Record, RoundTrip, Takeover,
    Transaction,
};
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::ApiKey;

fn at(step: u64) -> RoundTrip {
    RoundTrip { region: 0, sent: step, received: step + 1 }
}

/// One partition with two inputs and the committed result of the first. A group has processed them, and committed twice.
fn correct() -> KafkaHistory {
    let input = Record { producer_id: Some(7), sent_to: [0].into(), is_acknowledged: true, ..Record::default() };
    let result = Record { txn: Some(0), source: Some(0), timestamp: 5, ..input.clone() };
    let fetch = Fetch { trip: at(20), offsets: 0..3, records: (0..3).zip(0..).collect(), ..Fetch::default() };
    let commit = |offset, step| Commit { offset, accepted: Some(at(step)), ..Commit::default() };
    let reader = Reader { topics: vec![String::new()], processed: (0..3).zip(22..).collect() };
    KafkaHistory {
        records: vec![input.clone(), input, result],
        transactions: vec![Transaction { commit_requested: Some(10), is_committed: true, ..Transaction::default() }],
        final_reads: vec![Fetch { trip: at(90), ..fetch.clone() }],
        fetches: vec![fetch],
        commits: vec![commit(1, 30), commit(3, 40)],
        fetched_offsets: vec![FetchedOffset { trip: at(50), offset: 3, commit: Some(1), ..FetchedOffset::default() }],
        readers: [(String::new(), reader)].into(),
        ..KafkaHistory::default()
    }
}

fn kinds(has_failover: bool, change: impl FnOnce(&mut KafkaHistory)) -> Vec<Kind> {
    let mut history = correct();
    let mut found = Vec::new();
    change(&mut history);
    check(&history, has_failover, Vec::new(), &mut found);
    found.iter().map(|violation| violation.kind).collect()
}

#[test]
fn a_correct_history_passes() {
    assert_eq!(kinds(false, |_| ()), []);
    assert_eq!(unprocessed_record(&correct()), None);
}

#[test]
fn the_final_log_has_acknowledged_records_and_whole_transactions() {
    assert_eq!(kinds(true, |history| history.records.push(history.records[0].clone())), [Kind::Lost]);
    let partial = |history: &mut KafkaHistory| {
        history.transactions[0].is_committed = false;
        history.records.push(Record { txn: Some(0), ..Record::default() });
    };
    assert_eq!(kinds(true, partial), [Kind::Lost]);
}

#[test]
fn only_a_retry_in_another_region_after_a_failover_is_stored_twice() {
    let stored_twice = |has_failover, region| {
        kinds(has_failover, |history| {
            history.fetches[0].records.insert(3, 2);
            history.records[2].sent_to.insert(region);
        })
    };
    assert_eq!(stored_twice(false, 1), [Kind::Duplicate]);
    assert_eq!(stored_twice(true, 0), [Kind::Duplicate]);
    assert_eq!(stored_twice(true, 1), []);
}

#[test]
fn records_keep_their_order_and_their_offsets() {
    assert_eq!(kinds(true, |history| history.fetches[0].records.extend([(0, 1), (1, 0)])), [Kind::Order]);
    let moved_in_other_region = |history: &mut KafkaHistory| history.records[1].stored_at = Some((1, 0));
    assert_eq!(kinds(false, moved_in_other_region), [Kind::Position]);
    assert_eq!(kinds(true, moved_in_other_region), []);
    let gap = Fetch { offsets: 1..2, ..Fetch::default() };
    assert_eq!(kinds(true, |history| history.fetches.push(gap)), [Kind::DeliveryOrder]);
}

#[test]
fn a_late_copy_is_out_of_order_only_if_its_original_is_known_to_be_absent() {
    let is_reported = |is_protected, fetched_from| {
        let found = kinds(true, |history| {
            history.is_protected = is_protected;
            history.records.push(history.records[2].clone());
            history.records[2].stored_at = Some((0, 2));
            let trip = RoundTrip { region: 1, ..at(70) };
            let records = [(3, 3), (4, 2)].into();
            history.fetches.push(Fetch { trip, offsets: fetched_from..5, records, ..Fetch::default() });
        });
        found.contains(&Kind::Order)
    };
    assert_eq!([is_reported(true, 3), is_reported(true, 2), is_reported(false, 3)], [false, true, true]);
}

#[test]
fn listed_offsets_agree_with_earlier_fetches() {
    let listed = |query, offset| {
        let listed = ListedOffset { partition: Partition::default(), trip: at(30), query, offset };
        kinds(false, |history| history.listed_offsets.push(listed))
    };
    let time = OffsetQuery::Time(5);
    for (query, right, wrong) in
        [(OffsetQuery::Earliest, 0, 1), (OffsetQuery::Latest, 3, 2), (time, 2, 1), (time, 2, -1)]
    {
        assert_eq!((listed(query, right), listed(query, wrong)), (vec![], vec![Kind::Position]), "{query:?}");
    }
}

#[test]
fn uncommitted_records_and_offsets_are_invisible() {
    assert_eq!(kinds(true, |history| history.transactions[0].commit_requested = Some(25)), [Kind::Isolation]);
    let aborted_offset = |history: &mut KafkaHistory| {
        history.transactions.push(Transaction::default());
        history.commits[1].txn = Some(1);
    };
    assert_eq!(kinds(true, aborted_offset), [Kind::Isolation]);
}

#[test]
fn a_replaced_producer_or_member_cannot_commit() {
    let producer = Initialization { trip: at(5), ..Initialization::default() };
    assert_eq!(kinds(true, |history| history.initializations.push(producer)), [Kind::Outcome]);
    let member = Assignment { member: "other".to_owned(), trip: at(35), ..Assignment::default() };
    assert_eq!(kinds(true, |history| history.assignments.push(member)), [Kind::Sharing]);
}

#[test]
fn an_assignment_does_not_outlast_a_failback() {
    let kept = |history: &mut KafkaHistory| {
        history.failback = Some(Failback { to: 0, step: 35 });
        history.commits[1].assignment.trip.region = 1;
    };
    assert_eq!(kinds(true, kept), [Kind::Fence]);
}

#[test]
fn an_input_has_exactly_one_result() {
    assert_eq!(kinds(false, |history| history.records[1].source = Some(0)), [Kind::Duplicate]);
    let history = KafkaHistory { transformed_topic: Some(String::new()), ..correct() };
    assert!(unprocessed_record(&history).unwrap().starts_with("record 1 has no committed result"));
}

#[test]
fn committed_offsets_are_kept_and_skip_nothing() {
    let fetched = |offset, commit| {
        let fetched = FetchedOffset { trip: at(60), offset, commit, ..FetchedOffset::default() };
        kinds(false, |history| history.fetched_offsets.push(fetched))
    };
    assert_eq!(fetched(1, Some(0)), [Kind::AckForgotten]);
    assert_eq!(fetched(-1, None), [Kind::AckForgotten]);
    assert_eq!(fetched(2, Some(1)), [Kind::Position]);
    let skip = |history: &mut KafkaHistory| {
        history.readers.get_mut("").unwrap().processed.remove(&1);
        assert!(unprocessed_record(history).unwrap().contains("has not processed record 1"));
    };
    assert_eq!(kinds(true, skip), [Kind::Lost]);
}

#[test]
fn an_accepted_record_is_not_acquired_again() {
    let accepted = Acquisition { finished: Some(at(10)), ..Acquisition::default() };
    let again = Acquisition { trip: at(20), ..Acquisition::default() };
    assert_eq!(kinds(true, |history| history.acquisitions.extend([accepted, again])), [Kind::AckForgotten]);
}

#[test]
fn whether_an_error_is_fatal_depends_on_the_request() {
    let error = |api| ErrorResponse { client: String::new(), api, code: Code::NotLeaderOrFollower, step: 0 };
    assert_eq!(kinds(false, |history| history.errors.push(error(ApiKey::Produce))), []);
    assert_eq!(kinds(false, |history| history.errors.push(error(ApiKey::Heartbeat))), [Kind::FatalError]);
}

#[test]
fn a_new_primary_shows_whole_transactions_and_one_result_of_each_input() {
    let with_second_record = |source, origin_offset, until| {
        kinds(true, |history| {
            history.takeover = Some(Takeover { by: 0, from: 0, until });
            let stored_at = Some((1, origin_offset));
            history.records.push(Record { source, stored_at, ..history.records[2].clone() });
            history.final_reads[0].records.insert(3, 3);
            history.fetches.push(history.final_reads[0].clone());
            history.fetched_offsets.clear();
        })
    };
    assert_eq!(with_second_record(None, 3, 25), []);
    assert_eq!(with_second_record(None, 2, 25), [Kind::Isolation]);
    assert_eq!(with_second_record(Some(0), 3, 25), [Kind::Isolation]);
    assert_eq!(with_second_record(Some(0), 2, 15), [], "the former primary had returned");
}

#[test]
fn a_consumer_reaches_its_end_offset() {
    let read_up_to = |position, has_needless_marker| {
        let partition = Partition::default();
        let isolation = IsolationLevel::ReadUncommitted;
        let read = BoundedRead { partition, isolation, fetch_version: 4, end: 3, position, has_needless_marker };
        kinds(true, |history| history.bounded_reads.push(read))
    };
    assert_eq!(read_up_to(3, false), []);
    assert_eq!(read_up_to(2, false), [Kind::Liveness]);
    assert_eq!(read_up_to(3, true), [Kind::Liveness]);
}

#[test]
fn read_uncommitted_may_add_the_records_of_open_transactions_but_skips_none() {
    let fetched = |numbers: &[(i64, usize)]| {
        kinds(false, |history| {
            history.transactions.push(Transaction::default());
            history.records.push(Record { txn: Some(1), ..Record::default() });
            let records = numbers.iter().copied().collect();
            history.uncommitted_fetches.push(Fetch { trip: at(60), offsets: 2..4, records, ..Fetch::default() });
        })
    };
    assert_eq!(fetched(&[(2, 2), (3, 3)]), []);
    assert_eq!(fetched(&[(3, 3)]), [Kind::DeliveryOrder]);
}
