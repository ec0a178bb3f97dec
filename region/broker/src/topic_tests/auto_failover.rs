//! Tests of automatic failover among whole brokers: regions, and a witness as the last one.

mod delays;
mod empty_logs;
mod offset_gaps;
mod rebuilds;
mod resignations;
mod transactions;
mod verdicts;

use super::primary::namespace;
use super::txn_fixture::{self, CONTROL, Txn};
use crate::fixture::clients::named;
use crate::fixture::{TOPIC, TestBroker, options};
use api::io::{BrokerInput, RegionEvent};
use auth::AuditResult;
use base::{RegionId, RegionName};
use context::BrokerOptions;
use context::primary::Routing;
use std::time::Duration;
use tenancy::{
    AutoFailover, ClusterData, FailoverSettings, GeoDurability, LogCopies, PrimaryAuthor, PrimaryRecord,
    PrimaryTransition, Retention, Standby, keys,
};
use wire::pulsar::{CommandLookupTopic, TxnAction};
use wire::region::{RegionFrame, RegionMessage};

const TIMEOUT: Duration = Duration::from_secs(5);
const STEP: Duration = Duration::from_millis(20);
const EAST: usize = 0;
const WEST: usize = 1;
const NORTH: usize = 2;

type Filter = Box<dyn Fn(usize, usize, &RegionFrame) -> bool>;

struct Voters {
    brokers: Vec<TestBroker>,
    names: Vec<RegionName>,
    /// Which frames are lost, by sender and receiver.
    drops: Filter,
    /// This voter acts like one of an older version.
    ignores_rehearsals: Option<usize>,
    /// The bytes of all renewals and their responses.
    lease_bytes: usize,
    published: u64,
}

impl Voters {
    /// East is the primary, and has a producer on connection 1. `adjust` changes a region's options.
    fn start(
        regions: usize,
        max_loss_s: Option<u32>,
        durability: GeoDurability,
        adjust: fn(usize, &mut BrokerOptions),
    ) -> Self {
        Self::start_with(None, regions, max_loss_s, durability, adjust)
    }

    /// Like [`Self::new`] with two regions. The standby is an exact copy, and all messages are retained.
    fn with_copies(max_loss_s: Option<u32>) -> Self {
        let voters = Self::start_with(Some(LogCopies::new(0)), 2, max_loss_s, GeoDurability::Async, |_, _| ());
        assert_eq!(voters.standby(EAST, WEST), Some(Standby::Eligible));
        voters
    }

    fn start_with(
        copies: Option<LogCopies>,
        regions: usize,
        max_loss_s: Option<u32>,
        durability: GeoDurability,
        adjust: fn(usize, &mut BrokerOptions),
    ) -> Self {
        let names = ["east", "west", "north"].into_iter().take(regions).chain(["witness"]);
        let names: Vec<_> = names.map(|name| RegionName::parse(name).unwrap()).collect();
        let number = |index: usize| RegionId(u8::try_from(index).unwrap() + 1);
        let settings = FailoverSettings { timeout_ms: 5_000, max_loss_s, voters: names.iter().cloned().collect() };
        let home = Some(names[EAST].clone());
        let auto_failover = Some(Box::new(AutoFailover::start(None, settings, 1).unwrap()));
        let record = PrimaryRecord {
            step: 1,
            writer: home.clone(),
            home,
            protected: true,
            auto_failover,
            copies,
            ..Default::default()
        };
        let broker = |index: usize| {
            let mut own = BrokerOptions { region_name: names[index].clone(), region: number(index), ..options() };
            adjust(index, &mut own);
            let mut broker = TestBroker::new(own, |_| ());
            for (other, name) in names.iter().enumerate() {
                let data = ClusterData {
                    number: Some(number(other)),
                    broker_service_url: Some(format!("pulsar://{name}:6650")),
                    witness: other == regions,
                    ..Default::default()
                };
                broker.put(keys::cluster_key(name), &data);
            }
            if index < regions {
                broker.set_policies(|policies| {
                    policies.replication_clusters = names[..regions].iter().cloned().collect();
                    policies.geo_durability = Some(durability);
                    policies.retention = copies.map(|_| Retention::new(-1, -1));
                });
                broker.put(keys::primary_key(&namespace()), &record);
            }
            for region in names.iter().filter(|name| **name != names[index]).cloned() {
                broker.handle(BrokerInput::Region(RegionEvent::Up { region }));
            }
            broker
        };
        let brokers = (0..names.len()).map(broker).collect();
        let mut voters = Self {
            brokers,
            names,
            drops: Box::new(|_, _, _| false),
            ignores_rehearsals: None,
            lease_bytes: 0,
            published: 0,
        };
        voters.run(2 * TIMEOUT);
        voters.add_producer(EAST, 1);
        voters
    }

    fn new(regions: usize, max_loss_s: Option<u32>, durability: GeoDurability) -> Self {
        let voters = Self::start(regions, max_loss_s, durability, |_, _| ());
        assert!((1..regions).all(|standby| voters.standby(EAST, standby) == Some(Standby::Eligible)));
        voters
    }

    fn add_producer(&mut self, at: usize, conn: u64) {
        self.brokers[at].connect(conn);
        self.brokers[at].produce(conn, named(1, "p"));
        self.run(10 * STEP);
        assert_eq!(self.brokers[at].lines(conn), ["producer 1 p"]);
    }

    /// Exchanges frames, and checks after each step that at most one region serves.
    fn run(&mut self, time: Duration) {
        for _ in 0..time.as_millis() / STEP.as_millis() {
            for from in 0..self.brokers.len() {
                for (to, mut frame) in std::mem::take(&mut self.brokers[from].sent) {
                    let to = self.names.iter().position(|name| *name == to).unwrap();
                    self.lease_bytes +=
                        failover_message(&frame).filter(|json| json.contains("Renew")).map_or(0, str::len);
                    if self.ignores_rehearsals == Some(to) {
                        hide_rehearsal(&mut frame);
                    }
                    if !(self.drops)(from, to, &frame) {
                        self.brokers[to]
                            .handle(BrokerInput::Region(RegionEvent::Frame { from: self.names[from].clone(), frame }));
                    }
                }
            }
            self.brokers.iter_mut().for_each(|broker| broker.advance(STEP));
            assert!(self.serving().len() <= 1, "{:?}", self.serving());
        }
    }

    fn serving(&self) -> Vec<usize> {
        let serves =
            |index: &usize| self.brokers[*index].broker.core().producer_routing(&namespace()) == Routing::Local;
        (0..self.brokers.len() - 1).filter(serves).collect()
    }

    fn isolate(&mut self, region: usize) {
        self.drops = Box::new(move |from, to, _| from == region || to == region);
    }

    fn cut(&mut self, a: usize, b: usize) {
        self.drops = Box::new(move |from, to, _| [from, to] == [a, b] || [from, to] == [b, a]);
    }

    fn heal(&mut self) {
        self.drops = Box::new(|_, _, _| false);
    }

    fn record(&self, at: usize) -> &PrimaryRecord {
        self.brokers[at].broker.core().directory.primary(&namespace()).unwrap()
    }

    fn standby(&self, at: usize, standby: usize) -> Option<Standby> {
        self.record(at).auto_failover.as_ref().unwrap().standbys.get(&self.names[standby]).cloned()
    }

    /// Publishes in east, and returns the number of receipts that have arrived after `wait`.
    fn publish(&mut self, wait: Duration) -> usize {
        self.brokers[EAST].publish(1, self.published, "m");
        self.published += 1;
        self.run(wait);
        self.receipts()
    }

    fn receipts(&mut self) -> usize {
        self.brokers[EAST].lines(1).iter().filter(|line| line.starts_with("receipt")).count()
    }
}

fn failover_message(frame: &RegionFrame) -> Option<&str> {
    let RegionFrame::Message { message: RegionMessage::Failover { message }, .. } = frame else { return None };
    std::str::from_utf8(message).ok()
}

/// Gives the field a name that the receiver does not know.
fn hide_rehearsal(frame: &mut RegionFrame) {
    if let RegionFrame::Message { message: RegionMessage::Failover { message }, .. } = frame {
        *message = String::from_utf8_lossy(message).replace("\"rehearsal\":", "\"unknown\":").into();
    }
}

#[test]
fn a_primary_without_its_lease_sends_no_receipt_for_a_message_that_it_accepted_before() {
    let mut voters = Voters::new(2, None, GeoDurability::Async);
    voters.brokers[EAST].hold_storage = true;
    assert_eq!(voters.publish(STEP), 0);
    voters.isolate(EAST);
    voters.run(TIMEOUT + 30 * STEP);
    assert_eq!(voters.serving(), [WEST]);
    voters.brokers[EAST].release_storage();
    assert_eq!(voters.brokers[EAST].lines(1), ["close producer 1"]);
    let decision = &voters.brokers[WEST].audited.last().unwrap().reason;
    assert!(decision.contains("takes over from region east") && decision.contains("west, witness"), "{decision}");

    voters.run(TIMEOUT / 5);
    let lookup = CommandLookupTopic { topic: TOPIC.to_owned(), request_id: 7, ..Default::default() };
    voters.brokers[EAST].send_command(1, lookup);
    let response = voters.brokers[EAST].lines(1).concat();
    assert!(
        response.contains("pulsar://west:6650"),
        "a client that reaches only the former primary is sent on: {response}"
    );
    voters.run(3 * TIMEOUT);
    assert!(voters.standby(WEST, EAST).unwrap().is_barred(), "although it lacks no message");

    voters.heal();
    voters.brokers[WEST].handle(BrokerInput::Region(RegionEvent::Up { region: voters.names[EAST].clone() }));
    voters.run(4 * TIMEOUT);
    assert_eq!(
        (voters.serving(), voters.standby(WEST, EAST)),
        (vec![WEST], Some(Standby::Eligible)),
        "there is no failback"
    );
}

#[test]
fn a_primary_that_can_send_but_not_receive_is_replaced() {
    for max_loss_s in [None, Some(1), Some(3)] {
        let mut voters = Voters::new(2, max_loss_s, GeoDurability::Async);
        voters.drops = Box::new(|_, to, _| to == EAST);
        voters.publish(TIMEOUT + TIMEOUT * 7 / 10);
        assert_eq!(voters.serving(), [WEST], "{max_loss_s:?}");
    }
}

#[test]
fn the_loss_of_one_link_of_the_witness_or_of_the_standby_stops_nothing() {
    let faults: [fn(&mut Voters); 4] =
        [|v| v.cut(EAST, WEST), |v| v.cut(EAST, 2), |v| v.isolate(2), |v| v.isolate(WEST)];
    for fault in faults {
        let mut voters = Voters::new(2, None, GeoDurability::Async);
        fault(&mut voters);
        (0..20).for_each(|_| assert_eq!(voters.publish(TIMEOUT / 5), 1));
        voters.heal();
        voters.run(TIMEOUT);
        assert_eq!((voters.serving(), voters.record(EAST).term), (vec![EAST], 0));
    }
}

#[test]
fn a_standby_that_exceeds_the_largest_loss_is_not_elected_and_says_why() {
    let mut voters = Voters::new(2, Some(1), GeoDurability::Async);
    voters.drops = Box::new(|_, to, frame| to == WEST && failover_message(frame).is_none());
    assert_eq!((0..8).map(|_| voters.publish(TIMEOUT / 10)).sum::<usize>(), 8);
    assert_eq!(voters.standby(WEST, WEST), Some(Standby::Eligible), "the record has not reached it");
    voters.isolate(EAST);
    voters.run(4 * TIMEOUT);
    assert_eq!(voters.serving(), [0; 0]);
    let refusals: Vec<_> =
        voters.brokers[WEST].audited.iter().filter(|event| event.result == AuditResult::Refused).collect();
    assert!(
        matches!(refusals[..], [only] if only.reason.contains("has fallen behind on persistent://acme/orders/t")),
        "{refusals:?}"
    );
    voters.heal();
    voters.run(TIMEOUT);
    assert_eq!(voters.serving(), [EAST]);
}

#[test]
fn a_primary_that_is_cut_off_stops_its_receipts_at_the_largest_loss() {
    let mut voters = Voters::new(2, Some(1), GeoDurability::Async);
    voters.isolate(EAST);
    assert_eq!((0..10).map(|_| voters.publish(TIMEOUT / 16)).sum::<usize>(), 4);
    voters.run(TIMEOUT);
    assert_eq!((voters.serving(), voters.receipts()), (vec![WEST], 0));
}

#[test]
fn sync_waits_for_every_standby_until_a_majority_has_barred_it() {
    let mut voters = Voters::new(3, None, GeoDurability::Sync { regions: 1 });
    assert_eq!(voters.publish(10 * STEP), 1);
    voters.isolate(NORTH);
    assert_eq!(voters.publish(TIMEOUT - STEP), 0);
    voters.run(10 * STEP);
    assert_eq!((voters.receipts(), voters.publish(10 * STEP)), (1, 1));
    assert!(voters.standby(EAST, NORTH).unwrap().is_barred());
    voters.heal();
    voters.run(4 * TIMEOUT);
    assert_eq!(voters.standby(EAST, NORTH), Some(Standby::Eligible));
    voters.isolate(NORTH);
    assert_eq!(voters.publish(TIMEOUT / 2), 0, "receipts wait for it again");
}

/// East has an open transaction with one message.
fn begin_transaction(voters: &mut Voters) -> Txn {
    txn_fixture::enable(&mut voters.brokers[EAST]);
    let txn = Txn::begin(&mut voters.brokers[EAST]);
    txn.publish(&mut voters.brokers[EAST], 1, 0, "x");
    txn
}

#[test]
fn a_primary_without_its_lease_confirms_no_commit_until_it_has_one_again() {
    let mut voters = Voters::new(2, None, GeoDurability::Async);
    let txn = begin_transaction(&mut voters);
    voters.drops = Box::new(|_, _, _| true);
    voters.run(TIMEOUT);
    assert!(!txn.try_end(&mut voters.brokers[EAST], TxnAction::Commit));
    voters.heal();
    voters.run(TIMEOUT);
    assert_eq!(voters.brokers[EAST].lines(CONTROL).len(), 1);
}

#[test]
fn a_standby_that_lacks_only_a_transaction_is_barred() {
    for (max_loss_s, durability) in [(None, GeoDurability::Sync { regions: 1 }), (Some(1), GeoDurability::Async)] {
        let mut voters = Voters::new(2, max_loss_s, durability);
        let txn = begin_transaction(&mut voters);
        voters.drops = Box::new(|_, _, frame| matches!(frame, RegionFrame::Entry { .. }));
        let is_confirmed = txn.try_end(&mut voters.brokers[EAST], TxnAction::Commit);
        voters.run(TIMEOUT + 30 * STEP);
        assert!(voters.standby(EAST, WEST).unwrap().is_barred(), "{durability:?}");
        assert_eq!(voters.brokers[EAST].lines(CONTROL).len(), usize::from(!is_confirmed));
    }
}

#[test]
fn sync_confirms_a_commit_behind_an_open_transaction_only_when_no_standby_without_it_may_be_elected() {
    for ends_earlier in [true, false] {
        let mut voters = Voters::new(2, None, GeoDurability::Sync { regions: 1 });
        let earlier = begin_transaction(&mut voters);
        let later = Txn::begin(&mut voters.brokers[EAST]);
        later.publish(&mut voters.brokers[EAST], 1, 1, "y");
        voters.run(10 * STEP);
        assert!(!later.try_end(&mut voters.brokers[EAST], TxnAction::Commit));
        voters.run(TIMEOUT / 2);
        assert_eq!(voters.brokers[EAST].lines(CONTROL).len(), 0);
        if ends_earlier {
            earlier.abort(&mut voters.brokers[EAST]);
        }
        voters.run(TIMEOUT);
        assert_eq!(voters.brokers[EAST].lines(CONTROL).len(), 1);
        assert_eq!(voters.standby(EAST, WEST) == Some(Standby::Eligible), ends_earlier);
        voters.run(if ends_earlier { Duration::ZERO } else { 4 * TIMEOUT });
        assert_eq!(voters.standby(EAST, WEST) == Some(Standby::Eligible), ends_earlier, "it still lacks the commit");
    }
}

#[test]
fn the_most_complete_standby_is_elected() {
    for (behind, ahead) in [(WEST, NORTH), (NORTH, WEST)] {
        let mut voters = Voters::new(3, None, GeoDurability::Async);
        voters.drops = Box::new(move |_, to, frame| to == behind && matches!(frame, RegionFrame::Entry { .. }));
        assert_eq!(voters.publish(TIMEOUT / 2), 1);
        voters.isolate(EAST);
        voters.run(TIMEOUT + 40 * STEP);
        assert_eq!(voters.serving(), [ahead]);
    }
}

#[test]
fn a_primary_gets_the_grants_of_a_voter_back_after_a_failed_election() {
    let mut voters = Voters::new(2, None, GeoDurability::Async);
    // The witness gets west's pre-vote, but not its request for the vote.
    let is_vote =
        |frame: &RegionFrame| failover_message(frame).is_some_and(|json| json.contains("\"is_pre_vote\":false"));
    voters.drops = Box::new(move |from, to, frame| from == EAST || to == EAST || is_vote(frame));
    voters.run(TIMEOUT + 40 * STEP);
    voters.drops = Box::new(move |from, _, frame| from == WEST && is_vote(frame));
    voters.run(3 * TIMEOUT);
    assert!(voters.record(WEST).term > 0 && !voters.record(WEST).failed_over, "{:?}", voters.record(WEST));
    voters.isolate(2);
    voters.run(2 * TIMEOUT);
    assert_eq!(voters.serving(), [EAST]);
}

/// West is the primary by a record that east wrote. East has then been removed, and north and the witness vote with west.
fn after_removal_of_the_writer(writer_number: Option<RegionId>, durability: GeoDurability) -> Voters {
    let mut voters = Voters::new(3, None, durability);
    let author = PrimaryAuthor { writer: voters.names[EAST].clone(), writer_number: RegionId(1), by: None, now_ms: 2 };
    let moved = voters.record(EAST).apply(PrimaryTransition::Set { home: voters.names[WEST].clone() }, None, author);
    let moved = PrimaryRecord { writer_number, ..moved.unwrap() };
    voters.brokers[EAST].put(keys::primary_key(&namespace()), &moved);
    voters.run(2 * TIMEOUT);
    assert_eq!(voters.serving(), [WEST]);

    voters.isolate(EAST);
    let record = voters.record(WEST).clone();
    let paused = record.running_failover().unwrap().pause(true);
    let settings =
        FailoverSettings { voters: voters.names[WEST..].iter().cloned().collect(), ..paused.settings.clone() };
    let resumed = AutoFailover::start(Some(&paused), settings, 3).unwrap();
    let resumed = record.with_auto_failover(&voters.names[WEST], resumed).unwrap();
    voters.brokers[WEST].put(keys::primary_key(&namespace()), &resumed);
    for broker in &mut voters.brokers[WEST..=NORTH] {
        broker.set_policies(|policies| {
            policies.replication_clusters = voters.names[WEST..=NORTH].iter().cloned().collect();
            policies.geo_durability = Some(durability);
        });
        broker.write(meta_api::Write::Delete { key: keys::cluster_key(&voters.names[EAST]) });
    }
    voters.run(4 * TIMEOUT);
    assert_eq!(voters.standby(NORTH, NORTH), Some(Standby::Eligible));
    voters
}

#[test]
fn a_standby_is_elected_after_the_writer_of_the_record_was_removed() {
    // A released version stores no number.
    for writer_number in [Some(RegionId(1)), None] {
        let mut voters = after_removal_of_the_writer(writer_number, GeoDurability::Async);
        voters.drops = Box::new(|from, to, _| from < NORTH || to < NORTH);
        voters.run(TIMEOUT + 40 * STEP);
        assert_eq!(voters.serving(), [NORTH], "{writer_number:?}");
    }
}

#[test]
fn voters_store_a_bar_after_the_writer_of_the_record_was_removed() {
    for writer_number in [Some(RegionId(1)), None] {
        let mut voters = after_removal_of_the_writer(writer_number, GeoDurability::Sync { regions: 1 });
        voters.add_producer(WEST, 2);
        voters.drops = Box::new(|from, to, _| [from, to].iter().any(|region| [EAST, NORTH].contains(region)));
        voters.brokers[WEST].publish(2, 0, "m");
        voters.run(2 * TIMEOUT);
        assert!(voters.standby(WEST, NORTH).unwrap().is_barred());

        voters.drops = Box::new(|from, to, _| from < NORTH || to < NORTH);
        voters.run(4 * TIMEOUT);
        assert_eq!(voters.serving(), [0; 0], "{writer_number:?}");
        assert!(voters.standby(NORTH, NORTH).unwrap().is_barred(), "the witness has passed the bar on");
    }
}

/// The worst case: the region has got all records back, and they do not show what it has lost.
fn mark_emptied(voters: &mut Voters, region: usize) {
    let ballot = format!("{}{}", keys::BALLOTS, namespace());
    voters.brokers[region].write(meta_api::Write::Delete { key: ballot });
    voters.brokers[region].put(keys::emptied_key(&namespace()), &true);
}

#[test]
fn an_emptied_primary_serves_nothing_and_is_replaced() {
    let mut voters = Voters::new(2, None, GeoDurability::Async);
    mark_emptied(&mut voters, EAST);
    assert_eq!(voters.brokers[EAST].broker.core().producer_routing(&namespace()), Routing::Emptied);
    assert_eq!(voters.publish(TIMEOUT + 40 * STEP), 0);
    assert_eq!(voters.serving(), [WEST]);

    voters.run(6 * TIMEOUT);
    assert_eq!(voters.brokers[EAST].broker.core().producer_routing(&namespace()), Routing::Remote(&voters.names[WEST]));
    let state = voters.standby(WEST, EAST).unwrap();
    assert!(state.reason().is_some_and(|reason| reason.contains("empty disks")), "{state:?}");
}

#[test]
fn an_emptied_standby_is_not_elected_although_the_record_allows_it() {
    let mut voters = Voters::new(2, None, GeoDurability::Async);
    mark_emptied(&mut voters, WEST);
    voters.isolate(EAST);
    voters.run(4 * TIMEOUT);
    assert_eq!((voters.serving(), voters.record(WEST).term), (vec![], 0));
}

#[test]
fn an_emptied_region_does_not_vote_until_its_mark_is_removed() {
    let mut voters = Voters::new(2, None, GeoDurability::Async);
    mark_emptied(&mut voters, WEST);
    voters.isolate(2);
    voters.run(4 * TIMEOUT);
    assert_eq!(voters.serving(), [0; 0]);
    voters.brokers[WEST].write(meta_api::Write::Delete { key: keys::emptied_key(&namespace()) });
    voters.run(2 * TIMEOUT);
    assert_eq!(voters.serving(), [EAST]);
}

#[test]
fn the_size_of_renewals_does_not_grow_with_the_namespaces() {
    let mut voters = Voters::new(2, None, GeoDurability::Async);
    let bytes_per_timeout = |voters: &mut Voters| {
        voters.run(4 * TIMEOUT);
        voters.lease_bytes = 0;
        voters.run(TIMEOUT);
        voters.lease_bytes
    };
    let of_one = bytes_per_timeout(&mut voters);
    let record = voters.record(EAST).clone();
    let policies = voters.brokers[EAST].broker.core().directory.namespace_record(&namespace()).unwrap().clone();
    let names: Vec<_> =
        (0..100).map(|number| base::NamespaceName::new("acme", &format!("n{number}")).unwrap()).collect();
    for name in &names {
        voters.brokers[EAST].put(keys::namespace_key(name), &policies);
        voters.brokers[EAST].put(keys::primary_key(name), &record);
    }
    assert!(bytes_per_timeout(&mut voters) < of_one * 11 / 10);
    assert!(names.iter().all(|name| !voters.brokers[EAST].broker.core().is_fenced(name)));
}
