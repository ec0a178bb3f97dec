//! The consumer protocol: its rules, and random clients with lost responses and crashes.

use super::tests::{Fixture, commit, join};
use crate::Catalog;
use crate::limits::{CONSUMER_SESSION_TIMEOUT, HEARTBEAT_INTERVAL, OFFSETS_RETENTION, REGEX_REFRESH_INTERVAL};
use api::group::consumer::{
    Assignment, Assignor, ConsumerHeartbeat, ConsumerOp, HeartbeatReply, LEAVE_EPOCH, RegexMatch, STATIC_LEAVE_EPOCH,
    by_topic,
};
use api::group::{GroupError, GroupOp, GroupReply, GroupState, Member};
use base::Rng;
use std::collections::BTreeSet;
use std::time::Duration;

const REBALANCE_MS: u32 = 30_000;

/// A client that sends all fields in every heartbeat.
#[derive(Clone, Debug)]
struct Client(ConsumerHeartbeat);

fn names(topics: &[&str]) -> BTreeSet<String> {
    topics.iter().map(ToString::to_string).collect()
}

impl Client {
    fn new(id: &str, topics: &[&str]) -> Self {
        Self(ConsumerHeartbeat {
            member: Member { id: id.to_owned(), instance_id: None },
            rebalance_timeout_ms: Some(REBALANCE_MS),
            topics: Some(names(topics)),
            owned: Some(Assignment::new()),
            ..ConsumerHeartbeat::default()
        })
    }

    fn fixed(id: &str, instance: &str) -> Self {
        let mut client = Self::new(id, &["t"]);
        client.0.member.instance_id = Some(instance.to_owned());
        client
    }

    fn owned(&self) -> &Assignment {
        self.0.owned.as_ref().unwrap()
    }

    fn op(&self) -> GroupOp {
        GroupOp::Consumer(ConsumerOp::Heartbeat(Box::new(self.0.clone())))
    }

    fn accept(&mut self, reply: GroupReply) -> HeartbeatReply {
        let GroupReply::ConsumerHeartbeat(reply) = reply else { panic!("{reply:?}") };
        self.0.epoch = reply.epoch;
        self.0.owned = Some(reply.assignment.clone().unwrap_or_default());
        reply
    }

    /// Returns the number of its partitions.
    fn beat(&mut self, fixture: &mut Fixture) -> Result<usize, GroupError> {
        self.accept(fixture.call(self.op())?);
        Ok(self.owned().len())
    }

    fn leave(&mut self, epoch: i32, fixture: &mut Fixture) {
        self.0.epoch = epoch;
        self.beat(fixture).unwrap();
    }

    fn commit(&self, fixture: &mut Fixture) -> Result<(), GroupError> {
        fixture.call(commit(&self.0.member, self.0.epoch, &["t"], 7)).map(drop)
    }
}

/// The partitions of all clients, none of which may have two owners.
fn all_owned(clients: &[Client]) -> Assignment {
    let all: Assignment = clients.iter().flat_map(Client::owned).copied().collect();
    assert_eq!(all.len(), clients.iter().map(|one| one.owned().len()).sum::<usize>(), "I1: {clients:#?}");
    all
}

fn converge(fixture: &mut Fixture, clients: &mut [Client]) {
    for _ in 0..5 {
        fixture.advance(HEARTBEAT_INTERVAL);
        for index in 0..clients.len() {
            clients[index].beat(fixture).unwrap();
            all_owned(clients);
        }
    }
    assert_eq!(fixture.state(), (GroupState::Stable, clients.len()));
}

#[test]
fn a_partition_moves_only_after_its_release_also_over_a_crash() {
    let fixture = &mut Fixture::new();
    let [mut a, mut b] = ["a", "b"].map(|id| Client::new(id, &["t", "missing"]));
    assert_eq!(a.beat(fixture), Ok(4));
    let before = a.clone();
    assert_eq!((b.beat(fixture), a.beat(fixture)), (Ok(0), Ok(2)));
    fixture.restart();
    assert_eq!((b.beat(fixture), before.commit(fixture)), (Ok(0), Ok(())));
    assert_eq!(fixture.state(), (GroupState::Reconciling, 2));
    assert_eq!((a.beat(fixture), b.beat(fixture)), (Ok(2), Ok(2)));
    assert_eq!(before.commit(fixture), Err(GroupError::StaleEpoch));
    assert_eq!(fixture.call(before.op()), Err(GroupError::FencedEpoch));
    // A commit may race with an epoch in which the member only gains.
    let before = a.clone();
    b.leave(LEAVE_EPOCH, fixture);
    assert_eq!((a.beat(fixture), before.commit(fixture)), (Ok(4), Ok(())));
}

#[test]
fn a_member_that_does_not_release_or_is_silent_is_removed() {
    let fixture = &mut Fixture::new();
    let [mut a, mut b] = ["a", "b"].map(|id| Client::new(id, &["t"]));
    assert_eq!((a.beat(fixture), b.beat(fixture)), (Ok(4), Ok(0)));
    for _ in 0..2 {
        fixture.call(a.op()).unwrap();
        fixture.advance(Duration::from_millis(REBALANCE_MS.into()) / 2);
    }
    assert_eq!((a.beat(fixture), b.beat(fixture)), (Err(GroupError::UnknownMember), Ok(4)));
    fixture.advance(CONSUMER_SESSION_TIMEOUT);
    assert_eq!(fixture.state(), (GroupState::Empty, 0));
    fixture.advance(OFFSETS_RETENTION);
    assert_eq!((fixture.coordinator.table.rows(b"k").count(), fixture.bytes()), (0, 0));
}

#[test]
fn a_static_member_gets_its_partitions_back() {
    let fixture = &mut Fixture::new();
    let mut clients = [Client::fixed("a", "x"), Client::fixed("b", "y")];
    converge(fixture, &mut clients);
    let mut old = clients[0].clone();
    let mut new = Client::fixed("c", "x");
    assert_eq!(new.beat(fixture), Err(GroupError::UnreleasedInstance));
    clients[0].leave(STATIC_LEAVE_EPOCH, fixture);
    fixture.restart();
    assert_eq!((clients[1].beat(fixture), new.beat(fixture)), (Ok(2), Ok(2)));
    assert_eq!(new.owned(), old.owned());
    assert_eq!(old.beat(fixture), Err(GroupError::FencedInstance));
    fixture.call(GroupOp::Leave(vec![Client::fixed("", "y").0.member])).unwrap();
    assert_eq!(new.beat(fixture), Ok(4));
}

#[test]
fn with_a_primary_region_only_a_live_member_fences_another() {
    let fixture = &mut Fixture::new();
    let [mut holder, mut foreign] = ["a", "b"].map(|id| Client::fixed(id, "x"));
    fixture.has_primary = true;
    assert_eq!((holder.beat(fixture), foreign.beat(fixture)), (Ok(4), Err(GroupError::NotCoordinator)));
    fixture.advance(HEARTBEAT_INTERVAL);
    assert_eq!((holder.beat(fixture), foreign.beat(fixture)), (Ok(4), Err(GroupError::UnreleasedInstance)));

    foreign.0.epoch = 5;
    assert_eq!(foreign.beat(fixture), Err(GroupError::NotCoordinator));
    fixture.advance(CONSUMER_SESSION_TIMEOUT);
    assert_eq!(foreign.beat(fixture), Err(GroupError::UnknownMember));
}

#[test]
fn an_empty_group_changes_its_protocol_and_keeps_its_offsets() {
    let fixture = &mut Fixture::new();
    let mut a = Client::new("a", &["t"]);
    let classic = GroupOp::Join(join(&Member::default(), &["range"]));
    assert_eq!((a.beat(fixture), a.commit(fixture)), (Ok(4), Ok(())));
    assert_eq!(fixture.call(GroupOp::Delete), Err(GroupError::NotEmpty));
    a.leave(LEAVE_EPOCH, fixture);
    fixture.send(classic);
    let mut b = Client::new("b", &["t"]);
    assert_eq!(fixture.state(), (GroupState::PreparingRebalance, 1));
    fixture.advance(CONSUMER_SESSION_TIMEOUT);
    assert_eq!((b.beat(fixture), fixture.offsets()), (Ok(4), vec![7]));
}

#[test]
fn a_refused_member_leaves_nothing_behind() {
    let fixture = &mut Fixture::new();
    assert_eq!(Client::new("a", &["t", "secret"]).beat(fixture), Err(GroupError::TopicUnauthorized));
    assert_eq!(Client::new(&"a".repeat(257), &["t"]).beat(fixture), Err(GroupError::MetadataTooLarge));
    fixture.topics.0 = 1_000_000;
    assert_eq!(Client::new("a", &["t"]).beat(fixture), Err(GroupError::Full));
    assert_eq!(fixture.state(), (GroupState::Dead, 0), "I2");
}

#[test]
fn a_regex_is_refreshed_once_in_each_interval_and_omits_forbidden_topics() {
    let fixture = &mut Fixture::new();
    let mut a = Client::new("a", &[]);
    let found = |topics| RegexMatch { regex: ".*".to_owned(), topics: names(topics) };
    a.0.regex = Some(found(&["t", "secret"]));
    assert_eq!(a.beat(fixture), Ok(4));
    a.0.regex = None;
    fixture.restart();
    fixture.advance(REGEX_REFRESH_INTERVAL);
    for expected in [Some(".*"), None] {
        assert_eq!(a.accept(fixture.call(a.op()).unwrap()).regex_to_refresh.as_deref(), expected);
        assert_eq!(a.owned().len(), 4);
    }
    fixture.call(GroupOp::Consumer(ConsumerOp::Refresh(found(&["t", "u", "secret"])))).unwrap();
    assert_eq!(a.beat(fixture), Ok(8));
    a.0.regex = Some(RegexMatch::default());
    assert_eq!((a.beat(fixture), a.beat(fixture)), (Ok(0), Ok(0)));
}

#[test]
fn both_assignors_balance_and_move_partitions_only_to_a_new_member() {
    for (assignor, spread) in [(Assignor::Uniform, 1), (Assignor::Range, 2)] {
        let fixture = &mut Fixture::new();
        let mut clients = Vec::new();
        fixture.topics.0 = 14;
        for id in ["m", "c", "x", "a", "p", "b"] {
            let before = clients.clone();
            clients.push(Client(ConsumerHeartbeat { assignor: Some(assignor), ..Client::new(id, &["t", "u"]).0 }));
            fixture.restart();
            converge(fixture, &mut clients);
            assert!(clients.iter().zip(&before).all(|(new, old)| new.owned().is_subset(old.owned())));
            let counts = || clients.iter().map(|one| one.owned().len());
            assert!(counts().sum::<usize>() == 34 && counts().max().unwrap() - counts().min().unwrap() <= spread);
            let is_aligned = |one: &Client| BTreeSet::from_iter(by_topic(one.owned()).into_values()).len() == 1;
            assert!(assignor == Assignor::Uniform || clients.iter().all(is_aligned));
        }
    }
}

fn random_step(fixture: &mut Fixture, client: &mut Client, rng: &mut Rng) {
    match rng.below(30) {
        0 => fixture.restart(),
        1 => fixture.topics.0 += 1,
        2 | 3 => {
            client.0.topics = Some(["t", "u", "v"].into_iter().filter(|_| rng.percent(60)).map(str::to_owned).collect())
        }
        4 => client.0.assignor = rng.pick(&[Assignor::Uniform, Assignor::Range]).copied(),
        5 => {
            client.0.epoch = if rng.one_in(2) { LEAVE_EPOCH } else { STATIC_LEAVE_EPOCH };
            fixture.send(client.op());
            client.0.epoch = 0;
            client.0.owned = Some(Assignment::new());
        }
        6 => fixture.is_stalled = rng.one_in(3),
        // The response is lost, or the client is slow to release.
        7..=12 => _ = fixture.send(client.op()),
        _ => {
            let request = fixture.send(client.op());
            if let Some(outcome) = fixture.responses.remove(&request) {
                client.accept(outcome.expect("a correct client is not fenced"));
            }
        }
    }
}

#[test]
fn random_clients_never_share_a_partition_and_converge() {
    for seed in 0..100 {
        println!("seed {seed}");
        let fixture = &mut Fixture::new();
        let mut rng = Rng::new(seed);
        let mut clients =
            [Client::new("a", &["t"]), Client::new("b", &["t", "u"]), Client::fixed("c", "x"), Client::fixed("d", "y")];
        for _ in 0..300 {
            random_step(fixture, &mut clients[*rng.pick(&[0, 1, 2, 3]).unwrap()], &mut rng);
            fixture.advance(Duration::from_millis(rng.below(4)));
            all_owned(&clients);
        }
        fixture.is_stalled = false;
        converge(fixture, &mut clients);
        let wanted = |client: &Client| -> Assignment {
            let topics = client.0.topics.iter().flatten().map(|name| fixture.topics.topic(name).unwrap());
            topics.flat_map(|topic| (0..topic.count().cast_signed()).map(move |index| (topic.id, index))).collect()
        };
        assert!(clients.iter().all(|one| one.owned().is_subset(&wanted(one))));
        assert_eq!(all_owned(&clients), clients.iter().flat_map(wanted).collect());
    }
}

#[test]
fn a_member_keeps_its_session_while_the_log_is_backlogged() {
    let fixture = &mut Fixture::new();
    let mut client = Client::new("a", &["t"]);
    assert_eq!(client.beat(fixture), Ok(4));
    fixture.coordinator.waiting_count += crate::limits::WAITING_MAX;
    assert_eq!(client.commit(fixture), Err(GroupError::Unavailable));
    client.0.topics = None;
    assert_eq!(client.beat(fixture).err(), None);
}

#[test]
fn a_member_fetches_offsets_only_in_its_epoch() {
    let mut fixture = Fixture::new();
    let mut client = Client::new("a", &["t"]);
    client.beat(&mut fixture).unwrap();
    let own = client.0.member.clone();
    let epoch = client.0.epoch;
    for (member, expected) in [
        (None, None),
        (Some((own.clone(), epoch)), None),
        (Some((own, epoch + 1)), Some(GroupError::StaleEpoch)),
        (Some((Member::default(), epoch)), Some(GroupError::UnknownMember)),
    ] {
        assert_eq!(fixture.call(GroupOp::FetchOffsets { partitions: None, member }).err(), expected);
    }
}
