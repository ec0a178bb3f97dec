//! The coordinator alone: its log and its topics are played by the tests.

use super::*;
use api::txn::Access;
use base::TopicName;
use bytes::Bytes;

const START: Now = Now { mono: Mono(1), wall_ms: 1_800_000_000_000 };

struct Fixture {
    coordinator: Coordinator,
    log: Vec<Bytes>,
    now: Now,
}

fn topic(name: &str) -> TopicName {
    TopicName::parse(name).unwrap()
}

fn call(role: &str) -> Call {
    Call { requester: Requester::Admin(AdminId(1)), role: Some(role.to_owned()), is_super_user: role == "admin" }
}

/// One short line per effect.
fn lines(effects: Vec<Effect>) -> Vec<String> {
    let line = |effect| match effect {
        Effect::Respond { result: Ok(()), .. } => "ok".to_owned(),
        Effect::Respond { result: Err((code, _)), .. } => format!("{code:?}"),
        Effect::Send(TxnMessage { topic, signal: Signal::Register(_), .. }) => format!("Register {}", topic.local()),
        Effect::Send(TxnMessage { topic, signal, .. }) => format!("{signal:?} {}", topic.local()),
        Effect::Alarm(_) => "alarm".to_owned(),
    };
    effects.into_iter().map(line).collect()
}

impl Fixture {
    fn new() -> Self {
        let coordinator = Coordinator::open(2, RegionId(7), Table::new(1 << 20), START).unwrap();
        Self { coordinator, log: Vec::new(), now: START }
    }

    fn effects(&mut self) -> Vec<String> {
        lines(self.coordinator.take_effects())
    }

    /// Makes all writes durable, and returns the effects.
    fn store(&mut self) -> Vec<String> {
        while let Some(entry) = self.coordinator.table.take_entry() {
            self.log.push(entry.bytes);
            self.coordinator.table.confirm(entry.version);
            self.coordinator.handle_durable(self.now, |_| false);
        }
        self.effects()
    }

    /// Loses what is not stored.
    fn restart(&mut self) -> Vec<String> {
        let mut table = Table::new(1 << 20);
        self.log.iter().for_each(|entry| table.replay(entry).unwrap());
        self.coordinator = Coordinator::open(2, RegionId(7), table, self.now).unwrap();
        self.coordinator.handle_durable(self.now, |_| false);
        self.effects()
    }

    fn advance(&mut self, ms: u64) -> Vec<String> {
        self.now = Now { mono: self.now.mono + Duration::from_millis(ms), wall_ms: self.now.wall_ms + ms };
        self.coordinator.on_deadline(self.now);
        self.effects()
    }

    fn begin(&mut self) -> TxnId {
        self.coordinator.begin(call("app"), 10_000, self.now);
        assert_eq!((self.effects(), self.store()), (vec![], vec!["ok".to_owned()]));
        self.coordinator.id_of(self.coordinator.stats.last_sequence)
    }

    fn add(&mut self, txn: TxnId, names: &[&str]) -> Vec<String> {
        let members: Vec<_> = names.iter().map(|name| Member { topic: topic(name), subscription: None }).collect();
        self.coordinator.add(&call("app"), txn, &members, &|_| None, self.now);
        self.effects()
    }

    fn signal(&mut self, txn: TxnId, name: &str, signal: Signal) -> Vec<String> {
        self.coordinator.handle_message(TxnMessage { txn, topic: topic(name), log: None, signal }, self.now);
        self.effects()
    }

    fn end(&mut self, role: &str, txn: TxnId, outcome: Outcome) -> Vec<String> {
        self.coordinator.end(&call(role), txn, outcome, self.now);
        self.effects()
    }

    /// A transaction that has registered on the topics `a` and `b`.
    fn open_on_two(&mut self) -> TxnId {
        let txn = self.begin();
        let registered = Signal::Registered { access: Access::Publish, refusal: None };
        assert_eq!(self.add(txn, &["a", "b"]), ["Register a", "Register b"]);
        assert!(self.signal(txn, "b", registered.clone()).is_empty());
        assert_eq!(self.advance(100), ["Register a"], "a lost message is repeated");
        assert!(self.signal(txn, "a", registered).is_empty(), "the members are not durable yet");
        assert_eq!(self.store(), ["ok"]);
        txn
    }
}

#[test]
fn i1_i2_a_commit_is_stored_then_delivered_then_confirmed() {
    let mut fixture = Fixture::new();
    let txn = fixture.open_on_two();
    assert!(fixture.end("app", txn, Outcome::Commit).is_empty());
    assert!(fixture.signal(txn, "a", Signal::Resolve).is_empty() && fixture.advance(5_000).is_empty());
    assert_eq!(fixture.store(), ["End(Commit) a", "End(Commit) b"]);
    assert!(fixture.signal(txn, "a", Signal::Ended).is_empty());
    assert_eq!(fixture.advance(60_000), ["End(Commit) b"], "a decided transaction does not time out");
    assert_eq!(fixture.end("app", txn, Outcome::Abort), ["InvalidTxnStatus"]);
    assert_eq!(fixture.add(txn, &["c"]), ["InvalidTxnStatus"]);
    assert_eq!(fixture.signal(txn, "b", Signal::Ended), ["ok"]);
    assert_eq!(fixture.coordinator.next_deadline(), None);
}

#[test]
fn a_commit_survives_a_restart_at_every_step_and_can_be_repeated() {
    let mut fixture = Fixture::new();
    let txn = fixture.open_on_two();
    fixture.end("app", txn, Outcome::Commit);
    assert!(fixture.restart().is_empty(), "the decision was lost, so it is open");
    fixture.end("app", txn, Outcome::Commit);
    fixture.store();
    for _ in 0..2 {
        assert_eq!(fixture.restart(), ["End(Commit) a", "End(Commit) b"]);
        fixture.signal(txn, "a", Signal::Ended);
        fixture.signal(txn, "b", Signal::Ended);
    }
    fixture.store();
    assert!(fixture.restart().is_empty());
    assert_eq!(fixture.end("app", txn, Outcome::Commit), ["ok"]);
    assert_eq!(fixture.end("app", txn, Outcome::Abort), ["InvalidTxnStatus"]);
    assert_eq!(fixture.coordinator.describe(txn).unwrap().status, TxnStatus::Committed);
}

#[test]
fn a_time_out_aborts_also_after_a_restart_and_a_later_commit_fails() {
    let mut fixture = Fixture::new();
    let txn = fixture.open_on_two();
    fixture.advance(9_000);
    fixture.restart();
    assert!(fixture.advance(899).is_empty());
    assert_eq!(fixture.advance(1), ["alarm"]);
    assert!(fixture.end("app", txn, Outcome::Commit).is_empty(), "I1: the abort is not durable yet");
    assert_eq!(fixture.store(), ["TxnNotFound", "End(Abort) a", "End(Abort) b"]);
    fixture.signal(txn, "a", Signal::Ended);
    fixture.signal(txn, "b", Signal::Ended);
    fixture.end("app", txn, Outcome::Commit);
    fixture.end("app", txn, Outcome::Abort);
    assert_eq!(fixture.store(), ["TxnNotFound", "ok"]);
    assert_eq!(fixture.coordinator.stats(fixture.now).timed_out_total, 1);
}

#[test]
fn i3_an_unknown_transaction_is_reported_only_after_a_write() {
    let mut fixture = Fixture::new();
    let txn = TxnId { coordinator: 2, sequence: 5 };
    assert!(fixture.signal(txn, "a", Signal::Resolve).is_empty() && fixture.end("app", txn, Outcome::Abort).is_empty());
    assert_eq!(fixture.store(), ["End(Abort) a", "TxnNotFound"]);
    assert!(fixture.coordinator.describe(txn).unwrap_err().1.contains("did not begin in this region"));
}

#[test]
fn a_transaction_of_another_region_is_unknown_only_after_a_log_has_had_time_to_announce_it() {
    let mut fixture = Fixture::new();
    let txn = TxnId { coordinator: 2, sequence: super::rows::in_region(5, RegionId(9)) };
    let requester = Requester::Client { conn: api::io::ConnId(1), request_id: 1, kind: api::txn::TxnActionKind::End };
    let call = Call { requester, ..call("app") };
    fixture.coordinator.end(&call, txn, Outcome::Commit, fixture.now);
    assert_eq!(fixture.effects(), ["CoordinatorNotFound"]);
    fixture.advance(super::foreign::WAIT_TIME.as_secs() * 1_000);
    fixture.coordinator.end(&call, txn, Outcome::Commit, fixture.now);
    assert_eq!(fixture.store(), ["TxnNotFound"]);
}

#[test]
fn i4_ids_grow_through_restarts_and_the_loss_of_the_table() {
    let mut fixture = Fixture::new();
    let first = fixture.begin();
    fixture.now.wall_ms -= 3_600_000;
    fixture.restart();
    let second = fixture.begin();
    fixture.now.wall_ms = START.wall_ms + 1_000;
    fixture.log.clear();
    fixture.restart();
    let third = fixture.begin();
    assert!(first < second && second < third && third.sequence < 1 << 53);
}

#[test]
fn only_the_owner_or_a_super_user_ends_a_transaction() {
    let mut fixture = Fixture::new();
    let txn = fixture.begin();
    assert_eq!(fixture.end("other", txn, Outcome::Commit), ["TxnNotFound"]);
    fixture.end("admin", txn, Outcome::Abort);
    assert_eq!(fixture.store(), ["ok"]);
}

#[test]
fn a_refusal_fails_the_request_and_closing_returns_the_waiting_ones() {
    let mut fixture = Fixture::new();
    let txn = fixture.begin();
    fixture.add(txn, &["a"]);
    fixture.add(txn, &["b"]);
    fixture.signal(txn, "a", Signal::Registered { access: Access::Publish, refusal: Some("no".to_owned()) });
    assert_eq!(fixture.store(), ["NotAllowed"]);
    fixture.coordinator.begin(call("app"), 0, fixture.now);
    assert_eq!(fixture.coordinator.close().len(), 2);
}

#[test]
fn limits_hold_per_role_and_old_outcomes_are_dropped() {
    let mut fixture = Fixture::new();
    fixture.coordinator.begin(call("app"), TIMEOUT_MAX_MS + 1, START);
    assert_eq!(fixture.effects(), ["NotAllowed"]);
    let ids: Vec<TxnId> = (0..5_000).map(|_| fixture.begin()).collect();
    fixture.coordinator.begin(call("app"), 0, START);
    fixture.coordinator.begin(call("other"), 0, START);
    assert_eq!(fixture.store(), ["NotAllowed", "ok"]);
    for txn in &ids {
        fixture.end("app", *txn, Outcome::Commit);
    }
    assert_eq!(fixture.store().len(), ids.len());
    fixture.begin();
    assert!(fixture.coordinator.describe(ids[0]).is_err() && fixture.coordinator.describe(ids[3_500]).is_ok());
}
