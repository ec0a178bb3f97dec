//! Tests of primary moves with in-memory regions: lost responses, crashes and concurrent operators.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use base::{Mono, Now, RegionId, RegionName};
use parity::{
    Backlog, BlockingTopics, DrainStatus, MoveBlocker, MoveKind, MoveOutcome, MoveRegion, MoveRequest, MoveResponse,
    PrimaryMove, ReceivedStatus, ReceivedTopic,
};
use parity::{MovePlan, MoveQuery};
use proptest::prelude::*;
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::{PrimaryPhase, PrimaryRecord};

fn name(text: &str) -> RegionName {
    RegionName::parse(text).unwrap()
}

#[derive(Clone, Debug, Default)]
struct Region {
    record: PrimaryRecord,
    is_dead: bool,
    is_emptied: bool,
    is_disconnected: bool,
    drain: DrainStatus,
    /// The digest of its deletions, now and after each further request for it; `None` in an older version.
    deletions: Option<Vec<u64>>,
    received: BTreeMap<RegionName, ReceivedStatus>,
    /// Messages and acknowledgements that drain per poll.
    pace: u64,
}

impl Region {
    fn readiness(&mut self, own: &RegionName) -> MoveResponse {
        let Some(deletions) = &mut self.deletions else { return MoveResponse::Rejected("no such path".to_owned()) };
        let digest = if deletions.len() > 1 { deletions.remove(0) } else { deletions[0] };
        let connected = if self.is_disconnected { Vec::new() } else { vec!["east", "north", "west"] };
        let inventory = serde_json::json!({
            "region": { "name": own, "takenAt": 0, "offers": [], "digests": {}, "connected": connected },
            "namespace": {
                "name": "acme/orders", "isProtected": self.record.protected, "isSuspended": false, "needs": [], "offers": [],
                "digests": { "deletions": digest }, "isEmptied": self.is_emptied, "hasCopies": self.record.copies.is_some(),
            },
        });
        let inventory = serde_json::from_value(inventory).expect("an inventory");
        MoveResponse::Readiness(Box::new(parity::Readiness {
            inventory,
            topics: self.drain.clone(),
            candidates: [].into(),
        }))
    }
}

/// Regions that implement the rules of the primary region record.
#[derive(Clone, Debug)]
struct World {
    now: Now,
    regions: BTreeMap<RegionName, Region>,
    verification: Result<String, String>,
    writes: Vec<String>,
}

impl World {
    fn new(home: Option<&str>) -> Self {
        let record = PrimaryRecord { term: 1, step: 1, home: home.map(name), ..PrimaryRecord::default() };
        let record = if home.is_some() { record } else { PrimaryRecord::default() };
        let region = Region { record, pace: 1, deletions: Some(vec![0]), ..Region::default() };
        let regions = ["east", "north", "west"].map(|at| (name(at), region.clone())).into();
        let now = Now { mono: Mono(1_000_000_000), wall_ms: 1_000_000 };
        Self { now, regions, verification: Ok("equal".to_owned()), writes: Vec::new() }
    }

    fn region(&mut self, at: &str) -> &mut Region {
        self.regions.get_mut(&name(at)).unwrap()
    }

    fn advance(&mut self, time: Duration) {
        self.now.mono = self.now.mono + time;
        self.now.wall_ms += time.as_millis() as u64;
        // The old primary resumes when an unfinished switchover expires.
        for (at, region) in &mut self.regions {
            let home = &mut region.record;
            if home.phase == PrimaryPhase::Leaving
                && home.home.as_ref() == Some(at)
                && home.until_ms <= Some(self.now.wall_ms)
            {
                home.phase = PrimaryPhase::Settled;
                home.to = None;
                home.until_ms = None;
                home.step += 1;
            }
        }
    }

    fn move_regions(&self) -> Vec<MoveRegion> {
        let number = |at: &RegionName| RegionId(at.as_str().as_bytes()[0]);
        let home =
            |region: &Region| if region.is_dead { Err("no route".to_owned()) } else { Ok(region.record.clone()) };
        self.regions
            .iter()
            .map(|(at, region)| MoveRegion { name: at.clone(), number: number(at), record: home(region) })
            .collect()
    }

    fn respond(&mut self, by: &str, MoveQuery { region: at, request }: &MoveQuery) -> MoveResponse {
        let now_ms = self.now.wall_ms;
        let region = self.regions.get_mut(at).unwrap();
        if region.is_dead {
            return MoveResponse::Unreachable("no route".to_owned());
        }
        let present = region.record.clone();
        let settled = |primary: &RegionName, term, step| PrimaryRecord {
            term,
            step,
            home: Some(primary.clone()),
            writer: Some(at.clone()),
            changed_ms: Some(now_ms),
            by: Some(by.to_owned()),
            protected: present.protected,
            ..PrimaryRecord::default()
        };
        let rank = |primary: &PrimaryRecord| (primary.term, primary.step, primary.writer.clone());
        let next =
            match request {
                MoveRequest::GetRecord => return MoveResponse::Record(present),
                MoveRequest::Verify => return MoveResponse::Verified(self.verification.clone()),
                MoveRequest::GetReceived => return MoveResponse::Received(region.received.clone()),
                MoveRequest::GetReadiness | MoveRequest::GetInventory => return region.readiness(at),
                MoveRequest::GetDrain => {
                    let told = region.drain.clone();
                    let pace = region.pace;
                    region.drain.unacked = region.drain.unacked.saturating_sub(pace);
                    region.drain.untold = region.drain.untold.saturating_sub(pace);
                    region.drain.behind.values_mut().for_each(|behind| {
                        *behind = Backlog { messages: behind.messages.saturating_sub(pace), bytes: 0 }
                    });
                    return MoveResponse::Drain(told);
                }
                MoveRequest::PutRecord(primary) if rank(primary) <= rank(&present) => {
                    return MoveResponse::Record(present);
                }
                MoveRequest::PutRecord(primary) => (**primary).clone(),
                MoveRequest::Leave { seen, .. }
                | MoveRequest::SetPrimary { seen, .. }
                | MoveRequest::TakeOver { seen, .. }
                    if *seen != (present.term, present.step) =>
                {
                    return MoveResponse::Conflict(present);
                }
                MoveRequest::TakeOver { primary, .. } => settled(primary, present.term + 1, 0),
                _ if present.home.as_ref().is_some_and(|primary| primary != at) => {
                    return MoveResponse::Rejected("not the primary".to_owned());
                }
                MoveRequest::Leave { to, seconds, .. } => PrimaryRecord {
                    phase: PrimaryPhase::Leaving,
                    to: Some(to.clone()),
                    until_ms: Some(now_ms + seconds * 1000),
                    ..settled(at, present.term, present.step + 1)
                },
                MoveRequest::SetPrimary { primary, .. } => {
                    if primary != at && present.phase == PrimaryPhase::Leaving {
                        assert!(region.drain.behind.values().all(|behind| behind.messages == 0), "M1");
                        assert_eq!(region.drain.untold, 0, "M1");
                    }
                    settled(primary, present.term, present.step + 1)
                }
            };
        if !matches!(request, MoveRequest::PutRecord(_)) {
            self.writes.push(format!("{by} {at} {:?} {}", next.phase, next.home.as_ref().unwrap()));
        }
        region.record = next.clone();
        MoveResponse::Record(next)
    }

    /// Drives a move to its end.
    fn run(&mut self, by: &str, plan: MovePlan) -> MoveOutcome {
        let mut moving = PrimaryMove::new(self.now, plan, self.move_regions());
        for _ in 0..10_000 {
            if let Some(outcome) = moving.outcome() {
                return outcome.clone();
            }
            self.step(by, &mut moving, |_| false);
        }
        panic!("the move does not terminate: {moving:?}");
    }

    /// One round of requests; `loses` selects the responses that are lost.
    fn step(&mut self, by: &str, moving: &mut PrimaryMove, mut loses: impl FnMut(&MoveQuery) -> bool) {
        self.advance(moving.delay(self.now.mono) + Duration::from_millis(1));
        let asks = moving.requests();
        assert!(!asks.is_empty(), "a move without an outcome has requests: {moving:?}");
        for query in asks {
            let response = self.respond(by, &query);
            let response = if loses(&query) { MoveResponse::Unreachable("reset".to_owned()) } else { response };
            moving.handle_response(self.now, &query.region, response);
        }
    }

    fn primaries(&self) -> Vec<&str> {
        let living = self.regions.values().filter(|region| !region.is_dead);
        living.map(|region| region.record.home.as_ref().map_or("-", |home| home.as_str())).collect()
    }
}

fn plan(kind: MoveKind, to: &str) -> MovePlan {
    let pause_max = Duration::from_secs(2);
    MovePlan { kind, to: name(to), is_dry_run: false, accepts_loss: false, redelivers: false, pause_max }
}

fn rejected(outcome: MoveOutcome) -> MoveBlocker {
    match outcome {
        MoveOutcome::Rejected(blocker) => {
            assert!(!blocker.remedy().is_empty());
            blocker
        }
        other => panic!("not refused: {other:?}"),
    }
}

fn block(world: &mut World, to: &str) {
    let blocked = BlockingTopics { topics: 1, first: "t: terminated".to_owned() };
    world.region("east").drain.blocked.insert(name(to), blocked);
}

#[test]
fn a_diverged_topic_refuses_planned_moves_to_that_region_before_clients_pause() {
    let mut world = World::new(Some("east"));
    block(&mut world, "west");
    for kind in [MoveKind::Switchover, MoveKind::Failback] {
        assert!(matches!(rejected(world.run("ann", plan(kind, "west"))), MoveBlocker::Diverged { topics: 1, .. }));
        let dry = world.run("ann", MovePlan { is_dry_run: true, ..plan(kind, "west") });
        let MoveOutcome::DryRun { blockers, .. } = dry else { panic!("{dry:?}") };
        assert!(matches!(blockers[..], [MoveBlocker::Diverged { .. }]), "{blockers:?}");
    }
    assert!(world.writes.is_empty(), "{:?}", world.writes);
    assert!(matches!(world.run("ann", plan(MoveKind::Switchover, "north")), MoveOutcome::Moved { .. }));
}

#[test]
fn a_divergence_found_while_draining_restores_the_old_primary() {
    let mut world = World::new(Some("east"));
    let mut moving = PrimaryMove::new(world.now, plan(MoveKind::Switchover, "west"), world.move_regions());
    while world.writes.is_empty() {
        world.step("ann", &mut moving, |_| false);
    }
    block(&mut world, "west");
    while moving.outcome().is_none() {
        world.step("ann", &mut moving, |_| false);
    }
    assert!(matches!(moving.outcome(), Some(MoveOutcome::Rejected(MoveBlocker::Diverged { .. }))), "{moving:?}");
    assert_eq!(world.writes, ["ann east Leaving east", "ann east Settled east"]);
}

#[test]
fn a_switchover_completes_once_the_old_primary_is_drained() {
    let mut world = World::new(Some("east"));
    world.region("east").drain = DrainStatus {
        unacked: 9,
        untold: 12,
        behind: [(name("west"), Backlog { messages: 7, bytes: 700 })].into(),
        ..DrainStatus::default()
    };
    let MoveOutcome::Moved { from, pause, redelivered, .. } = world.run("ann", plan(MoveKind::Switchover, "west"))
    else {
        panic!()
    };
    assert_eq!((from, redelivered, world.primaries()), (Some(name("east")), 0, vec!["west"; 3]));
    assert!(pause > Duration::ZERO && pause < Duration::from_secs(2), "{pause:?}");
    assert_eq!(world.writes, ["ann east Leaving east", "ann east Settled west"]);
    let MoveOutcome::AlreadyPrimary { by, .. } = world.run("bob", plan(MoveKind::Switchover, "west")) else { panic!() };
    assert_eq!(by, "ann");
}

#[test]
fn r1_a_switchover_that_would_skip_a_backlog_needs_consent() {
    let mut world = World::new(Some("east"));
    let subscription = parity::LocalSubscription { name: "app".to_owned(), backlog: 100, ..Default::default() };
    world.region("east").drain.local_subscriptions = vec![subscription];
    let MoveOutcome::Rejected(blocker) = world.run("ann", plan(MoveKind::Switchover, "west")) else { panic!("R1") };
    assert!(blocker.to_string().contains("subscription app") && world.writes.is_empty(), "{blocker}");
    let outcome = world.run("ann", MovePlan { accepts_loss: true, ..plan(MoveKind::Switchover, "west") });
    assert!(matches!(outcome, MoveOutcome::Moved { accepted, .. } if accepted == [blocker]));
}

#[test]
fn a_protected_namespace_moves_only_when_the_target_has_its_deletions() {
    // The primary's digest at each request, and the target's; and whether the namespace moves.
    for (east, west, moves) in
        [(vec![1], vec![0, 0, 1], true), (vec![0, 1], vec![0, 0, 1], true), (vec![0, 1], vec![0], false)]
    {
        let mut world = World::new(Some("east"));
        world.regions.values_mut().for_each(|region| region.record.protected = true);
        world.region("east").deletions = Some(east);
        world.region("west").deletions = Some(west);
        let outcome = world.run("ann", plan(MoveKind::Switchover, "west"));
        assert_eq!(matches!(outcome, MoveOutcome::Moved { .. }), moves, "{outcome:?}");
        assert_eq!(world.region("east").record.home, Some(name(if moves { "west" } else { "east" })));
    }
}

#[test]
fn no_consent_allows_a_switchover_to_a_region_that_has_lost_its_disks() {
    let mut world = World::new(Some("east"));
    world.region("west").is_emptied = true;
    let outcome = world.run("ann", MovePlan { accepts_loss: true, ..plan(MoveKind::Switchover, "west") });
    assert!(matches!(outcome, MoveOutcome::Rejected(blocker) if blocker.to_string().contains("empty disks")));
    assert_eq!(world.writes, [""; 0]);
}

#[test]
fn an_exact_copy_that_has_not_connected_since_its_start_is_no_target_of_a_switchover() {
    let mut world = World::new(Some("east"));
    world.regions.values_mut().for_each(|region| region.record.copies = Some(tenancy::LogCopies::new(1)));
    world.region("west").is_disconnected = true;
    let outcome = world.run("ann", plan(MoveKind::Switchover, "west"));
    assert!(matches!(outcome, MoveOutcome::Rejected(blocker) if blocker.to_string().contains("not connected")));
    world.region("west").is_disconnected = false;
    assert!(matches!(world.run("ann", plan(MoveKind::Switchover, "west")), MoveOutcome::Moved { .. }));
}

#[test]
fn a_region_of_an_older_version_takes_over_without_the_comparison() {
    let mut world = World::new(Some("east"));
    world.region("west").deletions = None;
    assert!(matches!(world.run("ann", plan(MoveKind::Switchover, "west")), MoveOutcome::Moved { .. }));
}

#[test]
fn a_namespace_without_a_primary_still_drains_one_region() {
    let mut world = World::new(None);
    world.region("east").drain.unacked = 3;
    assert!(matches!(world.run("ann", plan(MoveKind::Switchover, "west")), MoveOutcome::Moved { .. }));
    assert_eq!(world.writes, ["ann east Settled east", "ann east Leaving east", "ann east Settled west"]);
}

#[test]
fn unacked_messages_block_a_switchover_unless_redelivery_is_allowed() {
    let mut world = World::new(Some("east"));
    *world.region("east") = Region {
        drain: DrainStatus { unacked: 5, waits_for: vec!["t: 5".to_owned()], ..DrainStatus::default() },
        pace: 0,
        ..world.region("east").clone()
    };
    let began = world.now.mono;
    let blocker = rejected(world.run("ann", plan(MoveKind::Switchover, "west")));
    assert_eq!(blocker, MoveBlocker::Unacked { primary: name("east"), unacked: 5, waits_for: vec!["t: 5".to_owned()] });
    assert!(world.now.mono.since(began) < Duration::from_secs(2), "clients pause no longer than the limit");
    assert_eq!(world.region("east").record.home, Some(name("east")));
    let outcome = world.run("ann", MovePlan { redelivers: true, ..plan(MoveKind::Switchover, "west") });
    assert!(matches!(outcome, MoveOutcome::Moved { redelivered: 5, .. }), "{outcome:?}");
}

#[test]
fn a_primary_that_resumed_by_itself_is_not_drained_again() {
    let mut world = World::new(Some("east"));
    world.region("east").drain.unacked = 5;
    world.region("east").pace = 0;
    let mut moving = PrimaryMove::new(world.now, plan(MoveKind::Switchover, "west"), world.move_regions());
    while moving.outcome().is_none() {
        if moving.progress().step == "going back" {
            let home = &mut world.region("east").record;
            home.phase = PrimaryPhase::Settled;
            home.to = None;
            home.until_ms = None;
            home.step += 1;
        }
        world.step("ann", &mut moving, |_| false);
    }
    assert!(matches!(rejected(moving.outcome().unwrap().clone()), MoveBlocker::Unacked { unacked: 5, .. }));
    assert_eq!(world.writes, ["ann east Leaving east"]);
}

#[test]
fn a_target_with_high_lag_is_rejected_before_clients_pause() {
    let mut world = World::new(Some("east"));
    world.region("east").drain.behind = [(name("west"), Backlog { messages: 1 << 20, bytes: 1 << 30 })].into();
    let blocker = rejected(world.run("ann", plan(MoveKind::Switchover, "west")));
    assert!(matches!(blocker, MoveBlocker::Undrained { messages, .. } if messages == 1 << 20), "{blocker}");
    assert!(world.writes.is_empty());
}

#[test]
fn the_second_of_two_operators_is_told_who_was_first_and_when() {
    let mut world = World::new(Some("east"));
    world.region("east").drain.unacked = 5;
    let mut first = PrimaryMove::new(world.now, plan(MoveKind::Switchover, "west"), world.move_regions());
    let mut second = PrimaryMove::new(world.now, plan(MoveKind::Switchover, "north"), world.move_regions());
    while first.outcome().is_none() || second.outcome().is_none() {
        for (by, moving) in [("ann", &mut first), ("bob", &mut second)] {
            if moving.outcome().is_none() {
                world.step(by, moving, |_| false);
            }
        }
    }
    assert!(matches!(first.outcome(), Some(MoveOutcome::Moved { .. })));
    let blocker = rejected(second.outcome().unwrap().clone());
    assert!(blocker.to_string().starts_with("role ann began to move it from east to west 0."), "{blocker}");
    // The same after a failover.
    world.region("west").is_dead = true;
    let places = world.move_regions();
    assert!(matches!(world.run("ann", plan(MoveKind::Failover, "north")), MoveOutcome::Moved { .. }));
    let mut late = PrimaryMove::new(world.now, plan(MoveKind::Failover, "east"), places);
    while late.outcome().is_none() {
        world.step("bob", &mut late, |_| false);
    }
    let blocker = rejected(late.outcome().unwrap().clone());
    assert!(blocker.to_string().starts_with("role ann has moved it to north 0."), "{blocker}");
}

fn received(entry: i64) -> BTreeMap<RegionName, ReceivedStatus> {
    let topic = ReceivedTopic { topic: "t".to_owned(), up_to: Some(format!("7:{entry}")), stored_ms: Some(900) };
    let status = ReceivedStatus { last_heard_ms: Some(999), topics: vec![topic], ..ReceivedStatus::default() };
    [(name("east"), status)].into()
}

#[test]
fn a_failover_to_a_standby_that_is_copying_its_logs_again_needs_consent() {
    let mut world = World::new(Some("east"));
    world.region("east").is_dead = true;
    let status = ReceivedStatus { rejoining: vec!["t".to_owned()], ..ReceivedStatus::default() };
    world.region("west").received = [(name("east"), status)].into();
    let blocker = rejected(world.run("ann", plan(MoveKind::Failover, "west")));
    assert!(blocker.is_loss() && blocker.to_string().contains("still copying 1 topic from region east"), "{blocker}");
}

#[test]
fn a_failover_says_since_when_something_may_be_missing() {
    let mut world = World::new(Some("east"));
    world.region("east").is_dead = true;
    world.region("west").received = received(41);
    let MoveOutcome::Moved { missing, .. } = world.run("ann", plan(MoveKind::Failover, "west")) else { panic!() };
    assert_eq!((&missing[0].from, missing[0].since_ms), (&name("east"), Some(999)));
    assert_eq!(missing[0].topics, [("t".to_owned(), Some("7:41".to_owned()), Some(900))]);
    // What the lost region had decided meanwhile does not count when it is back.
    world.region("east").is_dead = false;
    world.region("east").record.step += 5;
    assert!(matches!(world.run("ann", plan(MoveKind::Failover, "west")), MoveOutcome::AlreadyPrimary { .. }));
    assert_eq!(world.primaries(), ["west"; 3]);
}

#[test]
fn a_failover_that_is_known_to_lose_something_is_refused_unless_that_is_accepted() {
    let mut world = World::new(Some("east"));
    world.region("east").drain.behind = [(name("west"), Backlog { messages: 12, bytes: 900 })].into();
    let blocker = rejected(world.run("ann", plan(MoveKind::Failover, "west")));
    assert!(blocker.to_string().contains("region east is still reachable, and has 12 messages"), "{blocker}");
    world.region("east").is_dead = true;
    world.region("west").received = received(41);
    world.region("north").received = received(43);
    let blocker = rejected(world.run("ann", plan(MoveKind::Failover, "west")));
    assert!(blocker.is_loss() && blocker.remedy().contains("take over in north"), "{blocker}");
    assert!(world.writes.is_empty());
    let MoveOutcome::Moved { accepted, .. } =
        world.run("ann", MovePlan { accepts_loss: true, ..plan(MoveKind::Failover, "west") })
    else {
        panic!()
    };
    assert_eq!(accepted, [blocker]);
}

#[test]
fn a_failback_completes_after_catch_up_and_verification() {
    let mut world = World::new(Some("west"));
    world.region("east").drain = DrainStatus {
        untold: 4,
        behind: [(name("west"), Backlog { messages: 30, bytes: 1 })].into(),
        ..DrainStatus::default()
    };
    world.verification = Err("entry 7:1".to_owned());
    let blocker = rejected(world.run("ann", plan(MoveKind::Failback, "east")));
    assert_eq!(blocker, MoveBlocker::Mismatch { what: "entry 7:1".to_owned() });
    assert_eq!((world.region("east").drain.behind[&name("west")].messages, world.writes.len()), (0, 0));
    world.verification = Ok("equal".to_owned());
    let MoveOutcome::Moved { verification, .. } = world.run("ann", plan(MoveKind::Failback, "east")) else { panic!() };
    assert_eq!((verification.as_deref(), world.primaries()), (Some("equal"), vec!["east"; 3]));
}

#[test]
fn a_dry_run_changes_nothing_and_lists_the_steps() {
    for kind in [MoveKind::Switchover, MoveKind::Failover, MoveKind::Failback] {
        let mut world = World::new(Some("east"));
        world.region("east").is_dead = kind == MoveKind::Failover;
        world.region("east").drain.unacked = 3;
        let outcome = world.run("ann", MovePlan { is_dry_run: true, ..plan(kind, "west") });
        let MoveOutcome::DryRun { steps, .. } = outcome else { panic!("{outcome:?}") };
        assert!(steps.len() > 1 && world.writes.is_empty(), "{steps:?}");
    }
}

#[test]
fn unreachable_or_unreplicated_regions_are_rejected_with_a_remedy() {
    let mut world = World::new(Some("east"));
    world.region("east").is_dead = true;
    let blocker = rejected(world.run("ann", plan(MoveKind::Switchover, "west")));
    assert!(blocker.remedy().contains("geo failover"), "{blocker}");
    let blocker = rejected(world.run("ann", plan(MoveKind::Failover, "east")));
    assert!(matches!(blocker, MoveBlocker::Unreachable { is_primary: false, .. }), "{blocker}");
    let blocker = rejected(world.run("ann", plan(MoveKind::Failover, "south")));
    assert_eq!(blocker, MoveBlocker::NotReplicated { to: name("south") });
    world.regions.retain(|at, _| *at == name("west"));
    let blocker = rejected(world.run("ann", plan(MoveKind::Switchover, "west")));
    assert_eq!(blocker, MoveBlocker::SingleRegion { primary: name("west") });
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(256))]

    /// Responses are lost and the driver stops at any point: the next run completes the move.
    #[test]
    fn an_interrupted_move_is_completed_by_the_next_run(
        lost in prop::collection::vec(prop::bool::weighted(0.2), 0..40),
        steps in 0_usize..30,
        away_ms in 0_u64..15_000,
        unacked in 0_u64..20,
        has_home in any::<bool>(),
    ) {
        let mut world = World::new(has_home.then_some("east"));
        world.region("east").drain.unacked = unacked;
        let mut moving = PrimaryMove::new(world.now, plan(MoveKind::Switchover, "west"), world.move_regions());
        let mut lost = lost.into_iter();
        for _ in 0..steps {
            if moving.outcome().is_none() {
                world.step("ann", &mut moving, |_| lost.next().unwrap_or(false));
            }
        }
        world.advance(Duration::from_millis(away_ms));
        let outcome = world.run("ann", plan(MoveKind::Switchover, "west"));
        prop_assert!(matches!(outcome, MoveOutcome::Moved { .. } | MoveOutcome::AlreadyPrimary { .. }), "{outcome:?}");
        prop_assert_eq!(world.primaries(), vec!["west"; 3]);
    }
}
