//! The coordinator's rules, one scenario each.

use crate::limits::{INITIAL_REBALANCE_DELAY, MEMBER_METADATA_BYTES_MAX, MEMBERS_MAX, OFFSETS_RETENTION, WAITING_MAX};
use crate::{Catalog, Coordinator, Incarnation, Outcome, PAGED_KIND, Requester};
use api::group::GroupError::{
    FencedInstance, Full, IllegalGeneration, RebalanceInProgress, Unavailable, UnknownMember,
};
use api::group::{CommittedOffset, GroupError, GroupOp, GroupReply, GroupState, Join, Joined, Member, Partition};
use api::io::ConnId;
use api::topic_id::{TopicId, TopicInfo};
use base::{Mono, Now};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::time::Duration;
use table::{MemoryLog, Table};
use tenancy::accounts::{Account, AccountQuotas};

const SESSION: Duration = Duration::from_secs(10);
const REBALANCE: Duration = Duration::from_secs(25);

/// Every topic but `missing` exists, in this incarnation. It has four partitions, and one more in each later incarnation.
pub(super) struct Topics(pub u64);

impl Catalog for Topics {
    fn topics_digest(&self) -> u64 {
        self.0
    }

    fn topic(&self, name: &str) -> Option<TopicInfo> {
        let id = TopicId(name.bytes().fold(self.0.into(), |id, byte| (id << 8) | u128::from(byte)));
        (name != "missing").then_some(TopicInfo { id, partitions: 3 + u32::try_from(self.0).unwrap() })
    }

    fn incarnation(&self, partition: &Partition) -> Option<Incarnation> {
        (partition.topic != "missing").then_some(Incarnation { topic: 0, log: self.0 })
    }

    fn may_consume(&self, _: &str, partition: &Partition) -> bool {
        partition.topic != "secret"
    }

    fn may_use(&self, _: &str) -> bool {
        true
    }
}

/// The topics of a namespace that has a primary region.
struct WithPrimary<'a>(&'a Topics);

impl Catalog for WithPrimary<'_> {
    fn topic(&self, name: &str) -> Option<TopicInfo> {
        self.0.topic(name)
    }

    fn incarnation(&self, partition: &Partition) -> Option<Incarnation> {
        self.0.incarnation(partition)
    }

    fn may_consume(&self, group: &str, partition: &Partition) -> bool {
        self.0.may_consume(group, partition)
    }

    fn may_use(&self, group: &str) -> bool {
        self.0.may_use(group)
    }

    fn epoch_region(&self) -> Option<base::RegionId> {
        Some(base::RegionId(1))
    }
}

pub(super) struct Fixture {
    pub coordinator: Coordinator,
    pub now: Now,
    /// Nothing becomes durable.
    pub is_stalled: bool,
    pub responses: BTreeMap<u64, Outcome>,
    pub requests: u64,
    log: MemoryLog,
    /// The table has no budget, so offsets stay in memory only while they are needed.
    pub evicts: bool,
    pub group: String,
    pub topics: Topics,
    pub has_primary: bool,
}

impl Fixture {
    pub(super) fn new() -> Self {
        let now = Now { mono: Mono(1), wall_ms: 1_700_000_000_000 };
        Self {
            coordinator: Coordinator::open(Table::paged(2_000, PAGED_KIND), now).unwrap(),
            now,
            is_stalled: false,
            responses: BTreeMap::new(),
            requests: 0,
            log: MemoryLog::default(),
            evicts: false,
            group: "g".to_owned(),
            topics: Topics(1),
            has_primary: false,
        }
    }

    pub(super) fn evicting(evicts: bool) -> Self {
        Self { evicts, ..Self::new() }
    }

    /// Executes the table's reads. False if it has none.
    pub(super) fn read_pages(&mut self) -> bool {
        std::iter::from_fn(|| self.log.read(&mut self.coordinator.table).then_some(())).count() > 0
    }

    /// The size of all groups.
    pub(super) fn bytes(&self) -> usize {
        self.coordinator.groups.values().map(|slot| slot.bytes()).sum()
    }

    /// Lets the coordinator work in the background until it gives an answer.
    pub(super) fn wait_for<T>(&mut self, mut ask: impl FnMut(&mut Coordinator, &Topics, Now) -> Option<T>) -> T {
        for _ in 0..10_000 {
            if let Some(answer) = ask(&mut self.coordinator, &self.topics, self.now) {
                return answer;
            }
            if !self.read_pages() {
                self.advance(Duration::from_millis(1));
            }
        }
        panic!("no answer");
    }

    pub(super) fn lowest_offsets(&mut self, partition: &Partition) -> Vec<(Option<base::RegionId>, u64)> {
        self.wait_for(|coordinator, topics, now| coordinator.lowest_offsets(partition, topics, now.mono)).0
    }

    pub(super) fn settle(&mut self) {
        self.coordinator.table.set_budget(if self.evicts { 0 } else { usize::MAX });
        loop {
            self.coordinator.advance(self.now);
            while !self.is_stalled
                && let Some(entry) = self.coordinator.table.take_entry()
            {
                self.log.append(entry, &mut self.coordinator.table);
            }
            if !self.read_pages() {
                break;
            }
        }
        self.coordinator.table.evict();
        let responses = self.coordinator.take_responses();
        self.record(responses);
    }

    fn record(&mut self, responses: Vec<(Requester, Outcome)>) {
        for (to, outcome) in responses {
            let Requester::Client { request_id, .. } = to else { panic!("{to:?}") };
            assert_eq!(self.responses.insert(request_id, outcome), None, "I1");
        }
    }

    pub(super) fn restart(&mut self) {
        let table = self.log.replay(Table::paged(2_000, PAGED_KIND));
        let old = std::mem::replace(&mut self.coordinator, Coordinator::open(table, self.now).unwrap());
        self.record(old.close());
    }

    pub(super) fn advance(&mut self, time: Duration) {
        let end = self.now.mono + time;
        while self.now.mono < end {
            let next = self.coordinator.next_deadline().map_or(end, |due| due.clamp(self.now.mono, end));
            self.now.wall_ms += u64::try_from(next.since(self.now.mono).as_millis()).unwrap();
            self.now.mono = next;
            self.coordinator.on_deadline(self.now);
            self.settle();
        }
    }

    pub(super) fn fetch(&mut self, op: &GroupOp) {
        let group = self.group.clone();
        self.wait_for(|coordinator, topics, now| coordinator.fetch(&group, op, topics, now).then_some(()));
    }

    pub(super) fn send(&mut self, op: GroupOp) -> u64 {
        self.fetch(&op);
        self.requests += 1;
        let to = Requester::Client { conn: ConnId(1), request_id: self.requests };
        let catalog: &dyn Catalog = if self.has_primary { &WithPrimary(&self.topics) } else { &self.topics };
        self.coordinator.handle(to, self.group.clone(), op, catalog, self.now);
        self.settle();
        self.requests
    }

    #[track_caller]
    pub(super) fn call(&mut self, op: GroupOp) -> Outcome {
        let request = self.send(op);
        self.responses.remove(&request).expect("a response")
    }

    #[track_caller]
    fn joined(&mut self, request: u64) -> Joined {
        match self.responses.remove(&request) {
            Some(Ok(GroupReply::Joined(joined))) => joined,
            other => panic!("{other:?}"),
        }
    }

    /// Forms generation 1, in which each member is assigned its first id. The leader is first.
    pub(super) fn form(&mut self, joins: Vec<Join>) -> Vec<Member> {
        let requests: Vec<u64> = joins.into_iter().map(|join| self.send(GroupOp::Join(join))).collect();
        self.advance(INITIAL_REBALANCE_DELAY);
        let members: Vec<Member> = self.joined(requests[0]).members.into_iter().map(|(member, _)| member).collect();
        let assignments: Vec<_> = members.iter().map(|one| (one.id.clone(), Bytes::from(one.id.clone()))).collect();
        for member in &members {
            let op = GroupOp::Sync {
                member: member.clone(),
                generation: 1,
                assignments: assignments.clone(),
                protocol: [None, None],
            };
            assert_eq!(assignment(self.call(op)), member.id);
        }
        members
    }

    pub(super) fn heartbeat(&mut self, member: &Member, generation: i32) -> Result<(), GroupError> {
        self.call(GroupOp::Heartbeat { member: member.clone(), generation }).map(|_| ())
    }

    pub(super) fn offsets(&mut self) -> Vec<i64> {
        let Ok(GroupReply::Offsets(found)) = self.call(GroupOp::FetchOffsets { partitions: None, member: None }) else {
            panic!()
        };
        found.into_iter().map(|(_, committed)| committed.offset).collect()
    }

    pub(super) fn state(&mut self) -> (GroupState, usize) {
        let Ok(GroupReply::Described(group)) = self.call(GroupOp::Describe) else { panic!() };
        (group.state, group.members.len())
    }
}

/// Subscribed to topic `t`.
pub(super) fn join(member: &Member, protocols: &[&str]) -> Join {
    Join {
        member: member.clone(),
        session_timeout_ms: 10_000,
        rebalance_timeout_ms: 25_000,
        protocol_type: "consumer".to_owned(),
        protocols: protocols.iter().map(|name| ((*name).to_owned(), Bytes::from("\0\0\0\0\0\x01\0\x01t"))).collect(),
        ..Join::default()
    }
}

fn dynamic() -> Join {
    join(&Member::default(), &["range"])
}

fn fixed(instance: &str) -> Join {
    join(&Member { id: String::new(), instance_id: Some(instance.to_owned()) }, &["range"])
}

fn rejoin(member: &Member) -> GroupOp {
    GroupOp::Join(join(member, &["range"]))
}

fn sync(member: &Member, generation: i32) -> GroupOp {
    GroupOp::Sync { member: member.clone(), generation, assignments: Vec::new(), protocol: [None, None] }
}

fn partition(topic: &str) -> Partition {
    Partition { topic: topic.to_owned(), index: 0 }
}

pub(super) fn commit(member: &Member, generation: i32, topics: &[&str], offset: i64) -> GroupOp {
    let offsets =
        topics.iter().map(|topic| (partition(topic), CommittedOffset { offset, ..CommittedOffset::default() }));
    GroupOp::Commit { member: member.clone(), generation, offsets: offsets.collect() }
}

fn each(outcomes: &[Result<(), GroupError>]) -> Outcome {
    Ok(GroupReply::Each(outcomes.to_vec()))
}

#[track_caller]
fn assignment(outcome: Outcome) -> Bytes {
    let Ok(GroupReply::Synced { assignment, .. }) = outcome else { panic!("{outcome:?}") };
    assignment
}

#[test]
fn members_get_ids_vote_and_wait_for_a_durable_assignment() {
    let mut f = Fixture::new();
    let first = Join { can_rejoin_with_id: true, ..dynamic() };
    let Err(GroupError::MemberIdRequired(id)) = f.call(GroupOp::Join(first)) else { panic!() };
    let leader = Member { id, instance_id: None };
    let a = f.send(GroupOp::Join(join(&leader, &["own", "range", "sticky"])));
    let [b, _] = [(); 2].map(|()| f.send(GroupOp::Join(join(&Member::default(), &["sticky", "range"]))));
    assert_eq!(f.call(GroupOp::Join(join(&Member::default(), &["own"]))), Err(GroupError::InconsistentProtocol));
    assert!(f.responses.is_empty());
    f.advance(INITIAL_REBALANCE_DELAY);
    let a = f.joined(a);
    let b = f.joined(b);
    assert_eq!((a.generation, &*a.protocol, a.members.len(), b.members.len()), (1, "sticky", 3, 0));
    assert_eq!(b.leader_id, leader.id);

    let follower = Member { id: b.member_id, instance_id: None };
    assert_eq!(f.heartbeat(&follower, 1), Ok(()));
    assert_eq!(f.call(commit(&follower, 1, &["t"], 1)), Err(RebalanceInProgress));
    let waiting = f.send(sync(&follower, 1));
    f.is_stalled = true;
    f.send(GroupOp::Sync {
        member: leader,
        generation: 1,
        assignments: vec![(follower.id, Bytes::from("p0"))],
        protocol: [None, None],
    });
    assert!(!f.responses.contains_key(&waiting), "I2");
    f.is_stalled = false;
    f.settle();
    assert_eq!(assignment(f.responses.remove(&waiting).unwrap()), "p0");
}

#[test]
fn a_new_coordinator_continues_the_generation() {
    let mut f = Fixture::new();
    let members = f.form(vec![dynamic(), dynamic()]);
    f.restart();
    assert_eq!(f.heartbeat(&members[0], 1), Ok(()));
    assert_eq!(assignment(f.call(sync(&members[1], 1))), members[1].id);
    let repeated = f.send(rejoin(&members[1]));
    assert_eq!((f.joined(repeated).generation, f.state()), (1, (GroupState::Stable, 2)));
    f.send(rejoin(&members[0]));
    assert_eq!(f.state().0, GroupState::PreparingRebalance, "the leader's join starts a rebalance");
}

#[test]
fn a_member_that_only_sends_heartbeats_is_removed_at_the_rebalance_timeout() {
    let mut f = Fixture::new();
    let old = f.form(vec![dynamic()]).remove(0);
    let new = f.send(GroupOp::Join(dynamic()));
    for _ in 0..5 {
        assert_eq!(f.heartbeat(&old, 1), Err(RebalanceInProgress));
        assert_eq!(f.call(commit(&old, 1, &["t"], 7)), each(&[Ok(())]));
        f.advance(REBALANCE / 5);
    }
    let new = f.joined(new);
    assert_eq!((new.generation, new.members.len()), (2, 1));
    assert_eq!(f.call(commit(&old, 1, &["t"], 8)), Err(UnknownMember));
    let new = Member { id: new.member_id, instance_id: None };
    assert_eq!(f.call(commit(&new, 1, &["t"], 8)), Err(IllegalGeneration));
    // It never sends its Sync.
    for _ in 0..5 {
        assert_eq!(f.heartbeat(&new, 2), Ok(()));
        f.advance(REBALANCE / 5);
    }
    assert_eq!((f.state(), f.offsets()), ((GroupState::Empty, 0), vec![7]));
}

#[test]
fn the_end_of_a_session_or_a_leave_starts_a_rebalance() {
    let mut f = Fixture::new();
    let members = f.form(vec![dynamic(), dynamic()]);
    f.advance(SESSION / 2);
    assert_eq!(f.heartbeat(&members[1], 1), Ok(()));
    f.advance(SESSION / 2);
    assert_eq!(f.heartbeat(&members[1], 1), Err(RebalanceInProgress));
    let request = f.send(rejoin(&members[1]));
    assert_eq!(f.joined(request).leader_id, members[1].id);
    assert_eq!(f.call(GroupOp::Leave(members)), each(&[Err(UnknownMember), Ok(())]));
    f.restart();
    assert_eq!(f.state(), (GroupState::Empty, 0));
}

#[test]
fn with_a_primary_region_only_a_live_member_fences_another() {
    let mut f = Fixture { has_primary: true, ..Fixture::new() };
    let holder = f.form(vec![fixed("a")]).remove(0);
    let foreign = Member { id: format!("a-{:032x}", 1), ..holder.clone() };
    assert_eq!(f.heartbeat(&foreign, 1), Err(GroupError::NotCoordinator));
    f.advance(SESSION / 2);
    assert_eq!((f.heartbeat(&holder, 1), f.heartbeat(&foreign, 1)), (Ok(()), Err(FencedInstance)));

    assert_eq!(f.heartbeat(&foreign, 1), Err(GroupError::NotCoordinator));
    f.advance(SESSION);
    assert_eq!(f.heartbeat(&foreign, 1), Err(UnknownMember));
}

#[test]
fn a_static_member_restarts_without_a_rebalance_and_fences_its_predecessor() {
    let mut f = Fixture::new();
    let members = f.form(vec![fixed("a"), fixed("b")]);
    let request = f.send(GroupOp::Join(fixed("a")));
    let joined = f.joined(request);
    assert_eq!((joined.generation, &joined.leader_id, joined.members.len()), (1, &members[0].id, 0));
    let new = Member { id: joined.member_id, ..members[0].clone() };
    f.restart();
    assert_eq!(assignment(f.call(sync(&new, 1))), members[0].id);
    assert_eq!((f.heartbeat(&members[0], 1), f.heartbeat(&members[1], 1)), (Err(FencedInstance), Ok(())));

    // An id from a generation that was never stored must not be fenced.
    f.send(rejoin(&new));
    let request = f.send(GroupOp::Join(fixed("b")));
    let unstored = Member { id: f.joined(request).member_id, ..members[1].clone() };
    f.restart();
    assert_eq!(f.heartbeat(&unstored, 2), Err(UnknownMember));
    assert_eq!(f.call(GroupOp::Leave(vec![fixed("b").member])), each(&[Ok(())]));
}

#[test]
fn a_restarted_static_leader_still_leads_and_skips_the_assignment() {
    let mut f = Fixture::new();
    f.form(vec![fixed("a"), fixed("b")]);
    for (instance, leads, listed) in [("a", true, 2), ("b", false, 0)] {
        let request = f.send(GroupOp::Join(Join { can_skip_assignment: true, ..fixed(instance) }));
        let joined = f.joined(request);
        let seen = (joined.leader_id == joined.member_id, joined.skips_assignment, joined.members.len());
        assert_eq!((joined.generation, seen), (1, (leads, leads, listed)), "{instance}");
    }
}

#[test]
fn a_sync_that_names_another_protocol_is_refused() {
    let mut f = Fixture::new();
    let member = f.form(vec![dynamic()]).remove(0);
    for (names, is_refused) in [(["consumer", "range"], false), (["connect", "range"], true), (["consumer", "x"], true)]
    {
        let protocol = names.map(|name| Some(name.to_owned()));
        let outcome =
            f.call(GroupOp::Sync { member: member.clone(), generation: 1, assignments: Vec::new(), protocol });
        assert_eq!(outcome.err(), is_refused.then_some(GroupError::InconsistentProtocol), "{names:?}");
    }
}

#[test]
fn a_commit_can_extend_the_retention_of_its_offsets() {
    let mut f = Fixture::new();
    let retention_ms = 3 * u64::try_from(OFFSETS_RETENTION.as_millis()).unwrap();
    let offsets = vec![(partition("t"), CommittedOffset { offset: 5, retention_ms, ..CommittedOffset::default() })];
    f.call(GroupOp::Commit { member: Member::default(), generation: -1, offsets }).unwrap();
    for expected in [&[5][..], &[5], &[]] {
        f.advance(OFFSETS_RETENTION);
        assert_eq!(f.offsets(), expected);
        f.restart();
    }
}

#[test]
fn offsets_wait_for_the_log_and_belong_to_one_incarnation() {
    let mut f = Fixture::new();
    let nobody = Member::default();
    assert_eq!(f.call(commit(&nobody, 3, &["t"], 5)), Err(UnknownMember));
    let outcomes = each(&[Ok(()), Err(GroupError::UnknownPartition), Err(GroupError::TopicUnauthorized)]);
    assert_eq!(f.call(commit(&nobody, -1, &["t", "missing", "secret"], 5)), outcomes);
    f.is_stalled = true;
    let requests =
        [f.send(GroupOp::FetchOffsets { partitions: None, member: None }), f.send(commit(&nobody, -1, &["t"], 6))];
    assert!(f.responses.is_empty(), "I2, I3");
    f.restart();
    assert!(requests.iter().all(|request| f.responses[request] == Err(GroupError::NotCoordinator)));
    f.is_stalled = false;
    assert_eq!(f.offsets(), [5]);
    f.topics = Topics(2);
    assert!(f.offsets().is_empty());
}

#[test]
fn only_what_no_member_uses_is_deleted() {
    let mut f = Fixture::new();
    assert_eq!(f.call(GroupOp::Delete), Err(GroupError::NotFound));
    let members = f.form(vec![dynamic()]);
    assert_eq!(f.call(commit(&Member::default(), -1, &["t"], 5)), Err(UnknownMember));
    f.call(commit(&members[0], 1, &["t", "u"], 5)).unwrap();
    let both = GroupOp::DeleteOffsets(vec![partition("t"), partition("u")]);
    assert_eq!(f.call(both), each(&[Err(GroupError::Subscribed), Ok(())]));
    assert_eq!((f.call(GroupOp::Delete), f.offsets()), (Err(GroupError::NotEmpty), vec![5]));
    f.call(GroupOp::Leave(members)).unwrap();
    assert_eq!((f.call(GroupOp::Delete), f.bytes()), (Ok(GroupReply::Done), 0));
    f.restart();
    assert_eq!((f.state().0, f.offsets()), (GroupState::Dead, vec![]));
}

#[test]
fn offsets_expire_seven_days_after_the_group_became_empty() {
    let mut f = Fixture::new();
    let members = f.form(vec![dynamic()]);
    f.call(commit(&members[0], 1, &["t"], 5)).unwrap();
    f.advance(OFFSETS_RETENTION);
    f.restart();
    assert_eq!(f.offsets(), [5]);
    f.advance(SESSION);
    assert_eq!((f.state().0, f.offsets(), f.coordinator.next_deadline()), (GroupState::Dead, vec![], None));
}

#[test]
fn limits_refuse_growth() {
    let mut f = Fixture::new();
    let short = Join { session_timeout_ms: 5_999, ..dynamic() };
    assert_eq!(f.call(GroupOp::Join(short)), Err(GroupError::InvalidSessionTimeout));
    let large = |bytes| GroupOp::Join(Join { protocols: vec![("range".into(), vec![0; bytes].into())], ..dynamic() });
    assert_eq!(f.call(large(MEMBER_METADATA_BYTES_MAX + 1)), Err(GroupError::MetadataTooLarge));
    for _ in 0..3 {
        f.send(large(MEMBER_METADATA_BYTES_MAX));
    }
    assert_eq!(f.call(large(MEMBER_METADATA_BYTES_MAX)), Err(Full));
    for _ in 3..MEMBERS_MAX {
        f.send(GroupOp::Join(dynamic()));
    }
    assert_eq!((f.call(GroupOp::Join(dynamic())), f.state().1), (Err(Full), MEMBERS_MAX));

    f.is_stalled = true;
    for _ in 0..WAITING_MAX {
        f.send(GroupOp::FetchOffsets { partitions: None, member: None });
    }
    assert_eq!(f.call(GroupOp::FetchOffsets { partitions: None, member: None }), Err(Unavailable));
}

#[test]
fn a_tenant_at_its_quota_rejoins_commits_and_deletes_but_adds_nothing() {
    let mut f = Fixture::new();
    let account = Account::default();
    f.call(commit(&Member::default(), -1, &["t"], 5)).unwrap();
    f.coordinator.set_account(&account, &base::NamespaceName::parse("acme/orders").unwrap());
    account.configure(Some(AccountQuotas { memory_bytes_max: 1_000, ..AccountQuotas::default() }));
    let members = f.form(vec![dynamic()]);
    assert_eq!(f.call(commit(&members[0], 1, &["t", "new"], 1 << 40)), each(&[Ok(()), Err(Full)]));
    f.advance(SESSION);
    assert_eq!(f.call(GroupOp::Delete), Ok(GroupReply::Done));
    assert_eq!(f.call(GroupOp::Join(dynamic())), Err(Full));
    f.coordinator.charge_memory();
    assert_eq!(f.form(vec![dynamic()]).len(), 1);
}
