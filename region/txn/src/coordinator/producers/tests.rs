//! Transactional ids on a coordinator whose log and topics are played by the tests. Its table has no budget, so every id is evicted at once.

mod random;

use super::*;
use crate::coordinator::id_store::EXPIRY_MS;
use api::producer_txn::ReplyTo;
use api::txn::{Signal, TxnMessage};
use base::{Mono, NamespaceName, NodeId, RegionId, SubscriptionName, TopicName, TxnId};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use table::{MemoryLog, Table};
use tenancy::accounts::AccountQuotas;

type Op = ProducerOp<(TopicName, Option<SubscriptionName>)>;

const TIMEOUT_MS: u64 = 10_000;
const INIT: Op = Op::Init { timeout_ms: TIMEOUT_MS, current: None };

fn topic(name: &str) -> TopicName {
    TopicName::parse(name).unwrap()
}

fn add(producer: ProducerEpoch, name: &str) -> Op {
    Op::Add { producer, members: vec![(topic(name), None)], is_implicit: false }
}

fn end(producer: ProducerEpoch, commits: bool, bumps_epoch: bool) -> Op {
    Op::End { producer, commits, bumps_epoch }
}

struct Fixture {
    coordinator: Coordinator,
    producers: Producers,
    log: MemoryLog,
    accounts: Accounts,
    /// The ids up to this metadata revision are those of a deleted namespace.
    deleted_up_to: u64,
    now: Now,
    /// The sender of the next request.
    caller: ProducerCall,
    responses: BTreeMap<u64, Result<ProducerEpoch, ErrorCode>>,
    network: Vec<TxnMessage>,
    /// What the topics have of each transaction: its producer and its records.
    open: BTreeMap<(TopicName, TxnId), (ProducerEpoch, BTreeSet<u64>)>,
    committed: BTreeSet<(u64, TopicName)>,
}

fn open(log: &MemoryLog, accounts: &Accounts, now: Now) -> (Coordinator, Producers) {
    let mut table = log.replay(Table::paged(2_000, PAGED_KIND));
    table.set_budget(0);
    let mut coordinator = Coordinator::open(2, RegionId(7), table, now).unwrap();
    coordinator.handle_durable(now, |_| false);
    let producers = Producers::open(&mut coordinator, accounts.clone(), 10, now).unwrap();
    (coordinator, producers)
}

impl Fixture {
    fn new() -> Self {
        let now = Now { mono: Mono(1), wall_ms: 1_800_000_000_000 };
        let log = MemoryLog::default();
        let accounts = Accounts::default();
        let (coordinator, producers) = open(&log, &accounts, now);
        let caller = ProducerCall {
            handover: None,
            reply_to: ReplyTo { node: NodeId(1), conn: 1, request_id: 0 },
            namespace: NamespaceName::parse("public/default").unwrap(),
            revision: Some(10),
            transactional_id: "with/slashes/".to_owned(),
            role: Some("app".to_owned()),
            is_privileged: false,
            op: INIT,
        };
        let (responses, network, open, committed) = Default::default();
        Self {
            coordinator,
            producers,
            log,
            accounts,
            deleted_up_to: 0,
            now,
            caller,
            responses,
            network,
            open,
            committed,
        }
    }

    fn restart(&mut self) {
        (self.coordinator, self.producers) = open(&self.log, &self.accounts, self.now);
    }

    fn send(&mut self, request_id: u64, op: Op) {
        self.caller.reply_to.request_id = request_id;
        self.caller.op = op;
        assert_eq!(self.handle(), None);
    }

    fn handle(&mut self) -> Option<ProducerOutcome> {
        self.fetch(&self.caller.clone());
        self.producers.handle(&self.caller, &mut self.coordinator, self.deleted_up_to, self.now)
    }

    fn fetch(&mut self, call: &ProducerCall) {
        while !self.producers.fetch(call, &mut self.coordinator, self.deleted_up_to, self.now).unwrap() {
            assert!(self.log.read(&mut self.coordinator.table));
        }
    }

    fn store(&mut self) {
        loop {
            self.coordinator.table.begin_round();
            while let Some(entry) = self.coordinator.table.take_entry() {
                self.log.append(entry, &mut self.coordinator.table);
                self.coordinator.handle_durable(self.now, |_| false);
            }
            if !self.log.read(&mut self.coordinator.table) {
                return self.coordinator.table.evict();
            }
        }
    }

    /// Handles one slice of the running sweeps.
    fn sweep_once(&mut self) {
        while self.log.read(&mut self.coordinator.table) {}
        self.producers.sweep(&mut self.coordinator, true, &|_| self.deleted_up_to, self.now);
    }

    fn sweep(&mut self) {
        self.sweep_once();
        while self.producers.sweeps.is_running() {
            self.sweep_once();
        }
        self.settle();
    }

    /// The number of ids in the log.
    fn stored_ids(&self) -> usize {
        self.log.replay(Table::new(2_000)).rows(&[PAGED_KIND]).count()
    }

    fn list(&mut self) -> Vec<String> {
        let mut names = Vec::new();
        let mut from = Some(String::new());
        self.caller.op = Op::List { coordinator: 2 };
        while let Some(id) = from {
            self.caller.transactional_id = id;
            let Some(Ok(ProducerReply::Listed { ids, next })) = self.handle() else { panic!("no page") };
            names.extend(ids.into_iter().map(|info| info.transactional_id));
            from = next;
        }
        names
    }

    fn execute(&mut self) {
        for effect in self.coordinator.take_effects() {
            match effect {
                Effect::Respond { to: Requester::Producer(to, next), result, .. } => {
                    self.responses.insert(to.request_id, result.map(|()| next).map_err(|(code, _)| code));
                }
                Effect::Send(message) => self.network.push(message),
                Effect::Respond { .. } | Effect::Alarm(_) => (),
            }
        }
    }

    fn deliver(&mut self, message: TxnMessage) {
        let key = (message.topic.clone(), message.txn);
        let signal = match &message.signal {
            Signal::Register(wanted) => {
                let (producer, _) = self.open.entry(key).or_insert_with(|| (wanted.producer.unwrap(), BTreeSet::new()));
                assert_eq!(Some(*producer), wanted.producer, "a transaction's id is used once");
                Signal::Registered { access: wanted.access, refusal: None }
            }
            Signal::End(outcome) => {
                let (_, records) = self.open.remove(&key).filter(|_| *outcome == Outcome::Commit).unwrap_or_default();
                self.committed.extend(records.into_iter().map(|record| (record, key.0.clone())));
                Signal::Ended
            }
            _ => return self.coordinator.handle_message(message, self.now),
        };
        self.network.push(TxnMessage { signal, ..message });
    }

    fn produce(&mut self, producer: ProducerEpoch, name: &str, record: u64) -> bool {
        let newest = self.open.iter_mut().rev().find(|(key, open)| key.0.local() == name && open.0 == producer);
        newest.map(|(_, (_, records))| records.insert(record)).is_some()
    }

    fn advance(&mut self, ms: u64) {
        self.now = Now { mono: self.now.mono + Duration::from_millis(ms), wall_ms: self.now.wall_ms + ms };
        self.coordinator.on_deadline(self.now);
    }

    fn settle(&mut self) {
        loop {
            self.store();
            self.execute();
            let Some(message) = self.network.pop() else { return };
            self.deliver(message);
        }
    }

    fn call(&mut self, op: Op) -> Result<ProducerEpoch, ErrorCode> {
        self.send(0, op);
        self.settle();
        self.responses.remove(&0).expect("a response")
    }

    /// A new producer, with one record in an open transaction.
    fn begin(&mut self) -> ProducerEpoch {
        let producer = self.call(INIT).unwrap();
        self.call(add(producer, "a")).unwrap();
        assert!(self.produce(producer, "a", 1));
        producer
    }
}

#[test]
fn handover_an_id_moves_to_the_transaction_log_once_its_open_transaction_has_ended() {
    let mut region = Fixture::new();
    let producer = region.begin();
    let mut log = Fixture::new();
    let copies = tenancy::LogCopies { earlier_ids_until_ms: u64::MAX, ..Default::default() };
    let own = crate::coordinator::OwnLog { namespace: log.caller.namespace.clone(), copies };
    log.coordinator = Coordinator::open_log(own, RegionId(7), Table::new(2_000), log.now).unwrap();
    let passed_on = |fixture: &mut Fixture, call: &ProducerCall| {
        fixture.fetch(call);
        match fixture.producers.pass_on(call, true, &mut fixture.coordinator, fixture.now)?.signal {
            Signal::Request(call) => Some(*call),
            other => panic!("{other:?}"),
        }
    };

    let commit = ProducerCall { op: end(producer, true, false), ..log.caller.clone() };
    assert_eq!(passed_on(&mut log, &commit), Some(commit.clone()));
    assert_eq!(passed_on(&mut region, &commit), None, "I1");
    assert_eq!(region.call(commit.op.clone()), Ok(producer));

    // The client repeats its commit, and then continues with the same epoch.
    log.caller = passed_on(&mut region, &commit).expect("I2");
    assert_eq!(log.call(commit.op.clone()), Ok(producer));
    log.caller.handover = None;
    assert_eq!(passed_on(&mut log, &commit), None);
    assert_eq!(log.call(add(producer, "a")), Ok(producer));

    // The namespace has lost its protection, and its log is in another region.
    region.fetch(&commit);
    assert!(region.producers.pass_on(&commit, false, &mut region.coordinator, region.now).is_none());
    assert_ne!(region.call(INIT).unwrap().id, producer.id, "I3");
}

#[test]
fn i5_a_namespace_loses_its_ids_only_once_its_deletion_is_known() {
    let mut fixture = Fixture::new();
    for id in 0..5 {
        fixture.caller.transactional_id = id.to_string();
        fixture.begin();
    }
    fixture.restart();
    fixture.deleted_up_to = 9;
    fixture.sweep();
    assert_eq!([fixture.stored_ids(), fixture.open.len()], [5; 2]);

    // A later namespace of that name does not wait for the sweep.
    fixture.deleted_up_to = 11;
    assert!(fixture.list().is_empty());
    fixture.caller.transactional_id = "0".to_owned();
    fixture.caller.revision = Some(12);
    assert_eq!(fixture.call(INIT).unwrap().epoch, 0);
    assert_eq!([fixture.stored_ids(), fixture.open.len()], [5, 4]);

    fixture.producers.mark_deleted(&fixture.caller.namespace, 11, fixture.now.mono);
    fixture.sweep();
    assert_eq!(fixture.stored_ids(), 1);
    assert!(fixture.open.is_empty() && fixture.committed.is_empty());
    fixture.restart();
    fixture.deleted_up_to = 12;
    fixture.sweep();
    assert_eq!(fixture.stored_ids(), 0);
}

#[test]
fn i1_a_new_producer_aborts_the_transaction_and_fences_the_old_one() {
    let mut fixture = Fixture::new();
    let old = fixture.begin();
    assert_eq!(fixture.call(INIT), Ok(ProducerEpoch { epoch: 1, ..old }));
    fixture.restart();
    for op in
        [add(old, "a"), end(old, true, true), end(old, false, false), Op::Init { timeout_ms: 1, current: Some(old) }]
    {
        assert_eq!(fixture.call(op), Err(ErrorCode::ProducerFenced));
    }
    assert!(fixture.open.is_empty() && fixture.committed.is_empty());
}

#[test]
fn a_commit_and_a_new_epoch_can_be_repeated_also_when_the_producer_id_changes() {
    let mut fixture = Fixture::new();
    let first = fixture.begin();
    let mut producer = first;
    while producer.id == first.id {
        fixture.call(add(producer, "a")).unwrap();
        let next = fixture.call(end(producer, true, true)).unwrap();
        fixture.restart();
        assert_eq!([true, false].map(|bumps| fixture.call(end(producer, true, bumps))), [Ok(next); 2]);
        assert_eq!(fixture.call(end(producer, false, true)), Err(ErrorCode::InvalidTxnStatus));
        assert!(next > producer);
        producer = next;
    }
    let bump = Op::Init { timeout_ms: 1, current: Some(producer) };
    assert_eq!([fixture.call(bump.clone()), fixture.call(bump)], [Ok(ProducerEpoch { epoch: 1, ..producer }); 2]);
}

#[test]
fn i2_the_row_decides_if_a_crash_loses_the_decision() {
    let mut fixture = Fixture::new();
    let producer = fixture.begin();
    // The id's row fills the entry, so the decision is in the next one.
    fixture.coordinator.table.write(&[Change::Put(b"z", &vec![0; table::ENTRY_BYTES - 50])]);
    fixture.send(0, end(producer, true, true));
    let with_row = fixture.coordinator.table.take_entry().unwrap();
    fixture.log.append(with_row, &mut fixture.coordinator.table);
    assert!(!fixture.coordinator.table.take_entry().unwrap().starts_snapshot);
    fixture.restart();
    fixture.settle();
    assert_eq!(fixture.committed.len(), 1);
}

#[test]
fn i3_after_a_time_out_the_producer_can_only_abort() {
    let mut fixture = Fixture::new();
    let producer = fixture.begin();
    fixture.advance(TIMEOUT_MS);
    for op in [end(producer, true, true), add(producer, "b")] {
        assert_eq!(fixture.call(op), Err(ErrorCode::ProducerFenced));
    }
    let next = fixture.call(end(producer, false, true)).unwrap();
    assert!(fixture.call(add(next, "b")).is_ok() && fixture.committed.is_empty());
}

#[test]
fn i4_a_delayed_commit_does_not_end_the_next_transaction_of_the_same_epoch() {
    let mut fixture = Fixture::new();
    let producer = fixture.begin();
    fixture.caller.reply_to.conn = 2;
    fixture.call(end(producer, true, false)).unwrap();
    fixture.call(add(producer, "a")).unwrap();
    fixture.caller.reply_to.conn = 1;
    assert_eq!(fixture.call(end(producer, true, false)), Err(ErrorCode::TxnConflict));
    assert_eq!(fixture.open.len(), 1);
}

#[test]
fn an_id_belongs_to_its_role_and_namespace() {
    let mut fixture = Fixture::new();
    let producer = fixture.begin();
    fixture.caller.role = Some("other".to_owned());
    assert_eq!([fixture.call(INIT), fixture.call(end(producer, true, true))], [Err(ErrorCode::Unauthorized); 2]);
    fixture.caller.namespace = NamespaceName::parse("acme/orders").unwrap();
    assert_ne!(fixture.call(INIT).unwrap().id, producer.id);
    assert_eq!(fixture.open.len(), 1);
}

#[test]
fn idle_ids_stay_in_the_log_until_they_expire() {
    let mut fixture = Fixture::new();
    let producer = fixture.begin();
    fixture.call(end(producer, true, false)).unwrap();
    let stopped = fixture.caller.clone();
    let mut names: Vec<String> = (0..200).map(|number| number.to_string()).collect();
    for name in &names {
        fixture.caller.transactional_id.clone_from(name);
        fixture.call(INIT).unwrap();
    }
    fixture.restart();
    assert_eq!(fixture.coordinator.table.changed_rows(&[PAGED_KIND]).count(), 0);
    names.push(stopped.transactional_id.clone());
    names.sort();
    assert_eq!(fixture.list(), names);
    fixture.caller = stopped;
    assert_eq!(fixture.call(end(producer, true, false)), Ok(producer));

    fixture.advance(EXPIRY_MS);
    fixture.sweep();
    assert_eq!(fixture.stored_ids(), 201);
    fixture.advance(1);
    assert_eq!(fixture.call(add(producer, "a")), Err(ErrorCode::TxnNotFound));
    assert_eq!(fixture.producers.next_deadline(), Some(fixture.producers.sweeps.start_at));
    fixture.advance(u64::try_from(sweep::SWEEP_INTERVAL.as_millis()).unwrap());
    fixture.sweep();
    assert_eq!((fixture.stored_ids(), fixture.producers.next_deadline()), (0, None));
}

#[test]
fn stored_ids_count_towards_the_storage_quota_also_after_a_restart() {
    let mut fixture = Fixture::new();
    let account = fixture.accounts.of(fixture.caller.namespace.tenant());
    account.configure(Some(AccountQuotas { stored_bytes_max: 10 * 202, ..AccountQuotas::default() }));
    let init = |fixture: &mut Fixture, number: usize| {
        fixture.caller.transactional_id = format!("{number:02}");
        fixture.call(INIT).map(|_| ())
    };
    for number in 1..=8 {
        assert_eq!(init(&mut fixture, number), Ok(()));
    }
    // The first sweep has passed one of these ids, and has yet to reach the other.
    fixture.restart();
    fixture.sweep_once();
    fixture.sweep_once();
    assert_eq!([0, 9].map(|number| init(&mut fixture, number)), [Ok(()); 2]);
    fixture.sweep();
    assert_eq!([10, 5].map(|number| init(&mut fixture, number)), [Err(ErrorCode::BacklogQuotaExceeded), Ok(())]);

    fixture.advance(EXPIRY_MS + 1);
    assert_eq!(init(&mut fixture, 0), Ok(()), "it replaces an expired id");
    assert_eq!(init(&mut fixture, 10), Err(ErrorCode::BacklogQuotaExceeded));
    fixture.sweep();
    assert_eq!(init(&mut fixture, 10), Ok(()));
}
