//! Tests of the participant on a real log, with crashes between any two effects.

use super::*;
use api::io::ConnId;
use base::{EntryData, Rng};
use bytes::{Bytes, BytesMut};
use managed::testing::Fixture;
use managed::{AckSet, ManagedEvent, ManagedOptions, Read, TrimHolder};
use std::collections::VecDeque;
use std::time::Duration;
use wire::stored::{EntryFormat, StoredHead};

const CONSUMER: ConsumerKey = ConsumerKey { conn: ConnId(1), consumer_id: 1 };

fn id(sequence: u64) -> TxnId {
    TxnId { coordinator: 1, sequence }
}

/// A participant on its log, driven as a topic drives it.
struct Rig {
    log: Fixture,
    own: Participant,
    ctx: u64,
    appending: VecDeque<Option<TxnId>>,
    notices: Vec<Notice>,
    cursor: CursorId,
    /// Entries that the last recovery read.
    scanned: usize,
}

impl Rig {
    fn new(change: impl FnOnce(&mut ManagedOptions)) -> Self {
        let mut options = Fixture::new().log.options().clone();
        change(&mut options);
        let mut log = Fixture::with_options(options);
        let cursor = log.log.create_cursor(log.now, "s", Position::EARLIEST, BTreeMap::new(), 0, &mut log.fx);
        log.drive();
        log.take_events();
        let (own, appending, notices) = Default::default();
        let mut rig = Self { log, own, ctx: 0, appending, notices, cursor, scanned: 0 };
        rig.hold(Position::EARLIEST);
        rig
    }

    fn hold(&mut self, position: Position) {
        self.log.log.hold_trim(self.log.now, TrimHolder::Transactions, position, &mut self.log.fx);
    }

    fn register(&mut self, txn: TxnId, access: Access) -> Result<(), String> {
        let wanted = Registration {
            access,
            owner: Some("app".to_owned()),
            deadline_ms: self.log.now.wall_ms + 60_000,
            producer: None,
        };
        self.own.register(txn, wanted, self.log.log.chain().last_confirmed(), self.log.now)
    }

    fn begin(&mut self, txn: TxnId) {
        self.register(txn, Access::Publish).unwrap();
        self.register(txn, Access::Acknowledge).unwrap();
        self.drive();
    }

    fn append(&mut self, txn: Option<TxnId>) {
        if let Some(txn) = txn {
            if self.own.check(txn, Access::Publish, Some("app")).is_err() {
                return;
            }
            self.own.begin_append(txn, self.log.log.chain().last_confirmed());
        }
        let mut head = BytesMut::new();
        StoredHead { format: EntryFormat::Pulsar, broker_timestamp_ms: 0, index: 0, messages: 1, origin: None }
            .encode_with(txn, None, &mut head);
        self.log.log.add(self.log.now, 0, EntryData::new(head.freeze(), Bytes::new()), &mut self.log.fx).unwrap();
        self.appending.push_back(txn);
    }

    fn ack(&mut self, txn: TxnId, position: Position, left: Option<i64>, is_cumulative: bool) -> Result<(), ErrorCode> {
        self.own.check(txn, Access::Acknowledge, Some("app")).map_err(|error| error.0)?;
        let ack = TxnAck { position, left: left.map(|word| AckSet::from_wire(&[word])), is_cumulative };
        let cursor = self.log.log.cursor(self.cursor).unwrap();
        let acked = |at| Remaining::in_cursor(cursor, at);
        let reply = Some((CONSUMER, position.entry.0.cast_unsigned()));
        self.own.acknowledge(txn, (self.cursor, "s"), vec![ack], acked, reply).map_err(|error| error.0)
    }

    fn settle(&mut self) {
        let mut previous = None;
        let Fixture { log, fx, now, .. } = &mut self.log;
        while let Some(txn) = self.own.next_ending(previous) {
            match self.own.continue_ending(txn) {
                EndStep::Wait | EndStep::Done => previous = Some(txn),
                EndStep::Hidden | EndStep::Redeliver(..) => (),
                EndStep::Commit(cursor, acks) => {
                    let each: Vec<_> = acks.into_iter().map(|ack| (ack.position, ack.left)).collect();
                    log.ack_each(*now, cursor, &each, 0, fx);
                    self.own.release_acks(txn, cursor);
                }
            }
        }
        let next_ctx = || {
            self.ctx += 1;
            self.ctx
        };
        self.own.write(*now, log, next_ctx, fx);
        self.notices.extend(std::iter::from_fn(|| self.own.pop_notice()));
    }

    /// Executes one effect; false if none was left.
    fn step(&mut self) -> bool {
        self.settle();
        let has_stepped = self.log.step();
        for event in self.log.take_events() {
            match event {
                ManagedEvent::Persisted { position, .. } => {
                    self.own.observe(position, 1, self.appending.pop_front().unwrap(), 0);
                }
                ManagedEvent::CursorDone { ctx, result } => {
                    assert_eq!((self.own.handle_durable(ctx), result), (ctx > 0, Ok(())));
                }
                _ => (),
            }
        }
        has_stepped
    }

    fn drive(&mut self) {
        while self.step() {}
    }

    /// Only while no other effect is pending.
    fn entries(&mut self, mut from: Position) -> Vec<Entry> {
        let mut all = Vec::new();
        loop {
            let entries = match self.log.log.read(self.log.now, from, 1_000, 1 << 20, &mut self.log.fx) {
                Read::Ready(entries) => entries,
                Read::AtTail | Read::Busy => return all,
                Read::Pending(_) => {
                    self.log.drive();
                    let mut done = self.log.take_events().into_iter().filter_map(|event| match event {
                        ManagedEvent::ReadDone { result, .. } => result.ok(),
                        _ => None,
                    });
                    done.next().unwrap()
                }
            };
            from = entries.last().unwrap().position.next();
            all.extend(entries);
        }
    }

    fn crash(&mut self) {
        self.log.crash();
        self.hold(Position::EARLIEST);
        self.appending.clear();
        self.own = Participant::recover(&self.log.log, self.log.now).unwrap().unwrap_or_default();
        let entries = self.own.scan_from().map(|from| self.entries(from)).unwrap_or_default();
        entries.iter().for_each(|entry| self.own.scan(entry, 0));
        self.scanned = entries.len();
    }

    fn end(&mut self, txn: TxnId, outcome: Outcome) {
        self.own.end(txn, outcome);
        self.drive();
    }

    /// The last entry that may be read.
    fn stable(&self) -> Position {
        let chain = self.log.log.chain();
        self.own.first_unstable().map_or_else(|| chain.last_confirmed(), |first| chain.previous(first))
    }
}

/// What the coordinator and the clients know.
#[derive(Default)]
struct Model {
    decided: BTreeMap<TxnId, Outcome>,
    /// Acknowledgements by entry id, and whether each got its response.
    acks: BTreeMap<u64, (TxnId, Position, bool)>,
    /// Each stable position that a reader saw, with the aborted entries and the decided transactions of that moment.
    seen: Vec<(Position, Vec<Run>, BTreeSet<TxnId>)>,
}

impl Model {
    fn act(&mut self, rig: &mut Rig, rng: &mut Rng, newest: u64, inputs: &[Position]) {
        let txn = id(rng.range(newest.saturating_sub(3), newest));
        match rng.range(0, 39) {
            0..=3 if !self.decided.contains_key(&txn) => {
                rig.register(txn, Access::Publish).and_then(|()| rig.register(txn, Access::Acknowledge)).unwrap();
            }
            4..=8 if !self.decided.contains_key(&txn) => rig.append(Some(txn)),
            9 => rig.append(None),
            10..=11 if !self.decided.contains_key(&txn) && self.acks.len() < inputs.len() => {
                let position = inputs[self.acks.len()];
                if rig.ack(txn, position, None, false).is_ok() {
                    self.acks.insert(position.entry.0.cast_unsigned(), (txn, position, false));
                }
            }
            12 => {
                let outcome = if rng.range(0, 1) == 0 { Outcome::Commit } else { Outcome::Abort };
                rig.own.end(txn, *self.decided.entry(txn).or_insert(outcome));
            }
            13 if rng.range(0, 2) == 0 => rig.crash(),
            _ => (0..rng.range(1, 6)).for_each(|_| _ = rig.step()),
        }
        for notice in std::mem::take(&mut rig.notices) {
            match notice {
                Notice::Acked { request_id, .. } => self.acks.get_mut(&request_id).unwrap().2 = true,
                Notice::Ended { txn, .. } => assert!(rig.own.describe(txn).is_none()),
                Notice::Registered { .. } | Notice::Describable(_) | Notice::Prepared { .. } => (),
            }
        }
        for (txn, position, _) in self.acks.values().filter(|ack| ack.2 && !self.decided.contains_key(&ack.0)) {
            assert_eq!(rig.own.acks().holders(rig.cursor, *position).next(), Some((*txn, None)));
        }
        let stable = rig.stable();
        let before = self.seen.last().map_or(Position::EARLIEST, |seen| seen.0);
        assert!(stable >= before, "I2: from {before} back to {stable}");
        if stable > before {
            let aborted = rig.own.aborted().runs_from(Position::EARLIEST).collect();
            self.seen.push((stable, aborted, self.decided.keys().copied().collect()));
        }
    }
}

#[test]
fn readers_see_exactly_the_committed_entries_across_crashes() {
    for seed in 0..8 {
        let mut rig = Rig::new(|_| ());
        let mut rng = Rng::new(seed);
        let mut model = Model::default();
        (0..30).for_each(|_| rig.append(None));
        rig.drive();
        let inputs: Vec<Position> = rig.entries(Position::EARLIEST).iter().map(|entry| entry.position).collect();
        for step in 0..1_000 {
            if step % 50 == 0 && step >= 200 {
                let old = id(step / 50 - 4);
                rig.own.end(old, *model.decided.entry(old).or_insert(Outcome::Commit));
            }
            model.act(&mut rig, &mut rng, step / 50, &inputs);
        }
        for txn in (0..20).map(id) {
            rig.end(txn, *model.decided.entry(txn).or_insert(Outcome::Abort));
        }
        rig.crash();
        assert_eq!((rig.own.first_unstable(), rig.own.open().len()), (None, 0));
        let entries = rig.entries(Position::EARLIEST);
        assert!(entries.len() > 60 && rig.own.aborted().last().is_some());
        for entry in entries {
            let position = entry.position;
            let txn = StoredHead::txn_of(&entry.data.head);
            let is_aborted = txn.is_some_and(|txn| model.decided[&txn] == Outcome::Abort);
            assert_eq!(rig.own.is_aborted(&entry), is_aborted, "seed {seed}: {position}");
            if let Some((_, aborted, decided)) = model.seen.iter().find(|seen| seen.0 >= position) {
                assert!(txn.is_none_or(|txn| decided.contains(&txn)), "seed {seed}: {position} was read while open");
                assert_eq!(aborted.iter().any(|run| (run.start()..=run.end()).contains(&position)), is_aborted);
            }
        }
        for (txn, position, _) in model.acks.values().filter(|ack| ack.2) {
            let is_acked = rig.log.log.cursor(rig.cursor).unwrap().is_acked(*position);
            assert_eq!(is_acked, model.decided[txn] == Outcome::Commit, "seed {seed}: {position}");
        }
    }
}

#[test]
fn recovery_reads_only_the_tail_of_a_long_transaction() {
    let mut rig = Rig::new(|options| options.ledger_entries_max = 4_000);
    rig.begin(id(1));
    for number in 0..UNSAVED_ENTRIES_MAX + 100 {
        rig.append((number % 2 == 0).then_some(id(1)));
        if number % 100 == 99 {
            rig.drive();
        }
    }
    rig.crash();
    assert_eq!(rig.scanned, 100, "I4");
    rig.end(id(1), Outcome::Abort);
    assert_eq!(rig.own.aborted().runs_from(Position::EARLIEST).count() as u64, UNSAVED_ENTRIES_MAX / 2 + 50);
}

#[test]
fn the_abort_of_a_late_registration_leaves_the_committed_entries() {
    let mut rig = Rig::new(|_| ());
    rig.begin(id(0)); // Makes recovery read the committed entry again.
    rig.begin(id(1));
    rig.append(Some(id(1)));
    rig.end(id(1), Outcome::Commit);
    rig.begin(id(1));
    rig.append(Some(id(1)));
    rig.drive();
    rig.crash();
    rig.end(id(1), Outcome::Abort);
    let hidden: Vec<bool> = rig.entries(Position::EARLIEST).iter().map(|entry| rig.own.is_aborted(entry)).collect();
    assert_eq!(hidden, [false, true], "I3");
}

#[test]
fn a_transaction_is_usable_only_by_its_owner_between_registration_and_decision() {
    let mut rig = Rig::new(|_| ());
    let is_usable = |rig: &Rig, access, role| rig.own.check(id(1), access, role).is_ok();
    rig.register(id(1), Access::Publish).unwrap();
    assert!(!is_usable(&rig, Access::Publish, Some("app")), "I1: not durable yet");
    rig.drive();
    assert!(is_usable(&rig, Access::Publish, Some("app")) && !is_usable(&rig, Access::Acknowledge, Some("app")));
    assert!(!is_usable(&rig, Access::Publish, Some("other")) && !is_usable(&rig, Access::Publish, None));
    rig.append(Some(id(1)));
    rig.own.end(id(1), Outcome::Abort);
    assert!(!is_usable(&rig, Access::Publish, Some("app")));
    assert_eq!(rig.own.continue_ending(id(1)), EndStep::Wait);
    rig.drive();
    assert_eq!(rig.own.aborted().last(), Some(rig.stable()));
    (2..2 + OPEN_MAX as u64).for_each(|sequence| rig.register(id(sequence), Access::Publish).unwrap());
    assert!(rig.register(id(0), Access::Publish).unwrap_err().contains("limit"));
}

#[test]
fn acknowledgements_conflict_with_other_transactions_and_with_finished_ones() {
    let mut rig = Rig::new(|_| ());
    (0..4).for_each(|_| rig.append(None));
    let one = id(1);
    let two = id(2);
    let conflict = Err(ErrorCode::TxnConflict);
    [one, two].into_iter().for_each(|txn| rig.begin(txn));
    let at: Vec<Position> = rig.entries(Position::EARLIEST).iter().map(|entry| entry.position).collect();
    assert_eq!([one, one, two].map(|txn| rig.ack(txn, at[2], None, false)), [Ok(()), conflict, conflict]);
    assert_eq!(rig.ack(two, at[3], None, true), conflict);
    assert_eq!(rig.ack(two, at[0], None, true), Ok(()));
    assert_eq!((rig.ack(one, at[0], None, false), rig.ack(one, at[1], None, true)), (conflict, conflict));
    // A batch of four messages.
    assert_eq!((rig.ack(one, at[3], Some(0b0111), false), rig.ack(two, at[3], Some(0b1110), false)), (Ok(()), Ok(())));
    for left in [None, Some(0b0111), Some(0b0110), Some(0b1110)] {
        assert_eq!(rig.ack(two, at[3], left, false), conflict, "{left:?}");
    }
    assert_eq!(rig.ack(one, at[3], Some(0b1100), false), conflict);
    rig.drive();
    rig.crash();
    assert_eq!(rig.own.acks().remaining(rig.cursor, at[3]), Remaining::Some(AckSet::from_wire(&[0b0110])));
    assert_eq!(rig.own.acks().remaining(rig.cursor, at[0]), Remaining::Nothing);
    rig.end(one, Outcome::Commit);
    assert_eq!((rig.ack(two, at[2], None, false), rig.ack(two, at[3], Some(0b0111), false)), (conflict, conflict));
    rig.end(two, Outcome::Abort);
    assert_eq!(rig.own.acks().cost(), 0);
}

#[test]
fn the_coordinator_is_asked_with_growing_pauses_and_just_after_the_deadline() {
    let mut rig = Rig::new(|_| ());
    rig.begin(id(1));
    let asked = (1..=122).filter(|_| {
        rig.log.advance(Duration::from_millis(500));
        rig.own.pop_resolve(rig.log.now).is_some()
    });
    assert_eq!(asked.collect::<Vec<u32>>(), [8, 24, 56, 116, 121]);
    rig.crash();
    assert_eq!(rig.own.pop_resolve(rig.log.now), Some(id(1)));
}

#[test]
fn no_record_is_left_once_the_entries_of_transactions_are_trimmed() {
    let mut rig = Rig::new(|options| options.ledger_entries_max = 2);
    rig.begin(id(1));
    [Some(id(1)), None, Some(id(1)), None, None].into_iter().for_each(|txn| rig.append(txn));
    rig.end(id(1), Outcome::Abort);
    let at: Vec<Position> = rig.entries(Position::EARLIEST).iter().map(|entry| entry.position).collect();
    rig.hold(Position::LATEST);
    let counts = [1, 3].map(|last| {
        rig.log.log.ack_up_to(rig.log.now, rig.cursor, at[last], None, 0, &mut rig.log.fx);
        rig.drive();
        rig.log.log.cursors().owner_records(b"").count()
    });
    assert_eq!((counts, rig.own.aborted().last()), ([2, 0], None));
}

#[test]
fn the_end_of_an_unknown_transaction_waits_for_a_write() {
    let mut participant = Participant::default();
    participant.end(TxnId::default(), Outcome::Commit);
    assert!(participant.pop_notice().is_none());
}
