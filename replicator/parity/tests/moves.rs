//! Homes that are moved between regions in memory, which lose answers, die and are driven by several people.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use base::{Mono, Now, RegionId, RegionName};
use parity::{Answer, Behind, Blocked, Drain, Heard, HeardTopic, Kind, Move, MoveAsk, Obstacle, Outcome, Place};
use parity::{Plan, Question};
use proptest::prelude::*;
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::{HomePhase, HomeRecord};

fn name(text: &str) -> RegionName {
    RegionName::parse(text).unwrap()
}

#[derive(Clone, Debug, Default)]
struct Region {
    home: HomeRecord,
    is_dead: bool,
    drain: Drain,
    heard: BTreeMap<RegionName, Heard>,
    /// Messages and acknowledgements that get done with each look at them.
    pace: u64,
}

/// Regions that keep the rules of a home's record.
#[derive(Clone, Debug)]
struct World {
    now: Now,
    regions: BTreeMap<RegionName, Region>,
    proof: Result<String, String>,
    deeds: Vec<String>,
}

impl World {
    fn new(home: Option<&str>) -> Self {
        let record = HomeRecord { term: 1, step: 1, home: home.map(name), ..HomeRecord::default() };
        let record = if home.is_some() { record } else { HomeRecord::default() };
        let region = Region { home: record, pace: 1, ..Region::default() };
        let regions = ["east", "north", "west"].map(|at| (name(at), region.clone())).into();
        let now = Now { mono: Mono(1_000_000_000), wall_ms: 1_000_000 };
        Self { now, regions, proof: Ok("equal".to_owned()), deeds: Vec::new() }
    }

    fn region(&mut self, at: &str) -> &mut Region {
        self.regions.get_mut(&name(at)).unwrap()
    }

    fn pass(&mut self, time: Duration) {
        self.now.mono = self.now.mono + time;
        self.now.wall_ms += time.as_millis() as u64;
        // The old home takes over again what nobody has settled.
        for (at, region) in &mut self.regions {
            let home = &mut region.home;
            if home.phase == HomePhase::Leaving
                && home.home.as_ref() == Some(at)
                && home.until_ms <= Some(self.now.wall_ms)
            {
                (home.phase, home.to, home.until_ms, home.step) = (HomePhase::Settled, None, None, home.step + 1);
            }
        }
    }

    fn places(&self) -> Vec<Place> {
        let number = |at: &RegionName| RegionId(at.as_str().as_bytes()[0]);
        let home = |region: &Region| if region.is_dead { Err("no route".to_owned()) } else { Ok(region.home.clone()) };
        self.regions
            .iter()
            .map(|(at, region)| Place { name: at.clone(), number: number(at), home: home(region) })
            .collect()
    }

    fn answer(&mut self, by: &str, Question { region: at, ask }: &Question) -> Answer {
        let now_ms = self.now.wall_ms;
        let region = self.regions.get_mut(at).unwrap();
        if region.is_dead {
            return Answer::Silent("no route".to_owned());
        }
        let present = region.home.clone();
        let settled = |home: &RegionName, term, step| HomeRecord {
            term,
            step,
            home: Some(home.clone()),
            writer: Some(at.clone()),
            changed_ms: Some(now_ms),
            by: Some(by.to_owned()),
            ..HomeRecord::default()
        };
        let rank = |home: &HomeRecord| (home.term, home.step, home.writer.clone());
        let next =
            match ask {
                MoveAsk::Home => return Answer::Home(present),
                MoveAsk::Prove => return Answer::Proven(self.proof.clone()),
                MoveAsk::Heard => return Answer::Heard(region.heard.clone()),
                MoveAsk::Drain => {
                    let told = region.drain.clone();
                    let pace = region.pace;
                    region.drain.unacked = region.drain.unacked.saturating_sub(pace);
                    region.drain.untold = region.drain.untold.saturating_sub(pace);
                    region.drain.behind.values_mut().for_each(|behind| {
                        *behind = Behind { messages: behind.messages.saturating_sub(pace), bytes: 0 }
                    });
                    return Answer::Drain(told);
                }
                MoveAsk::Learn(home) if rank(home) <= rank(&present) => {
                    return Answer::Home(present);
                }
                MoveAsk::Learn(home) => (**home).clone(),
                MoveAsk::Leave { seen, .. } | MoveAsk::Settle { seen, .. } | MoveAsk::Take { seen, .. }
                    if *seen != (present.term, present.step) =>
                {
                    return Answer::Conflict(present);
                }
                MoveAsk::Take { home, .. } => settled(home, present.term + 1, 0),
                _ if present.home.as_ref().is_some_and(|home| home != at) => {
                    return Answer::Refused("not its home".to_owned());
                }
                MoveAsk::Leave { to, seconds, .. } => HomeRecord {
                    phase: HomePhase::Leaving,
                    to: Some(to.clone()),
                    until_ms: Some(now_ms + seconds * 1000),
                    ..settled(at, present.term, present.step + 1)
                },
                MoveAsk::Settle { home, .. } => {
                    if home != at && present.phase == HomePhase::Leaving {
                        assert!(region.drain.behind.values().all(|behind| behind.messages == 0), "M1");
                        assert_eq!(region.drain.untold, 0, "M1");
                    }
                    settled(home, present.term, present.step + 1)
                }
            };
        if !matches!(ask, MoveAsk::Learn(_)) {
            self.deeds.push(format!("{by} {at} {:?} {}", next.phase, next.home.as_ref().unwrap()));
        }
        region.home = next.clone();
        Answer::Home(next)
    }

    /// Drives a move to its end.
    fn run(&mut self, by: &str, plan: Plan) -> Outcome {
        let mut moving = Move::new(self.now, plan, self.places());
        for _ in 0..10_000 {
            if let Some(outcome) = moving.outcome() {
                return outcome.clone();
            }
            self.step(by, &mut moving, |_| false);
        }
        panic!("the move has no end: {moving:?}");
    }

    /// One round of questions; `loses` says which answers get lost.
    fn step(&mut self, by: &str, moving: &mut Move, mut loses: impl FnMut(&Question) -> bool) {
        self.pass(moving.rest(self.now.mono) + Duration::from_millis(1));
        let asks = moving.asks();
        assert!(!asks.is_empty(), "without an outcome there is something to ask: {moving:?}");
        for question in asks {
            let answer = self.answer(by, &question);
            let answer = if loses(&question) { Answer::Silent("reset".to_owned()) } else { answer };
            moving.take(self.now, &question.region, answer);
        }
    }

    fn homes(&self) -> Vec<&str> {
        let living = self.regions.values().filter(|region| !region.is_dead);
        living.map(|region| region.home.home.as_ref().map_or("-", |home| home.as_str())).collect()
    }
}

fn plan(kind: Kind, to: &str) -> Plan {
    let pause_max = Duration::from_secs(2);
    Plan { kind, to: name(to), is_dry: false, accepts_loss: false, redelivers: false, pause_max }
}

fn refused(outcome: Outcome) -> Obstacle {
    match outcome {
        Outcome::Refused(obstacle) => {
            assert!(!obstacle.remedy().is_empty());
            obstacle
        }
        other => panic!("not refused: {other:?}"),
    }
}

fn block(world: &mut World, to: &str) {
    let blocked = Blocked { topics: 1, first: "t: terminated".to_owned() };
    world.region("east").drain.blocked.insert(name(to), blocked);
}

#[test]
fn a_diverged_topic_refuses_planned_moves_to_that_region_before_clients_pause() {
    let mut world = World::new(Some("east"));
    block(&mut world, "west");
    for kind in [Kind::Switchover, Kind::Failback] {
        assert!(matches!(refused(world.run("ann", plan(kind, "west"))), Obstacle::Diverged { topics: 1, .. }));
        let dry = world.run("ann", Plan { is_dry: true, ..plan(kind, "west") });
        let Outcome::Would { obstacles, .. } = dry else { panic!("{dry:?}") };
        assert!(matches!(obstacles[..], [Obstacle::Diverged { .. }]), "{obstacles:?}");
    }
    assert!(world.deeds.is_empty(), "{:?}", world.deeds);
    assert!(matches!(world.run("ann", plan(Kind::Switchover, "north")), Outcome::Moved { .. }));
}

#[test]
fn a_divergence_found_while_draining_restores_the_old_primary() {
    let mut world = World::new(Some("east"));
    let mut moving = Move::new(world.now, plan(Kind::Switchover, "west"), world.places());
    world.step("ann", &mut moving, |_| false);
    block(&mut world, "west");
    while moving.outcome().is_none() {
        world.step("ann", &mut moving, |_| false);
    }
    assert!(matches!(moving.outcome(), Some(Outcome::Refused(Obstacle::Diverged { .. }))), "{moving:?}");
    assert_eq!(world.deeds, ["ann east Leaving east", "ann east Settled east"]);
}

#[test]
fn a_home_moves_when_all_that_was_under_way_has_arrived() {
    let mut world = World::new(Some("east"));
    world.region("east").drain = Drain {
        unacked: 9,
        untold: 12,
        behind: [(name("west"), Behind { messages: 7, bytes: 700 })].into(),
        ..Drain::default()
    };
    let Outcome::Moved { from, pause, redelivered, .. } = world.run("ann", plan(Kind::Switchover, "west")) else {
        panic!()
    };
    assert_eq!((from, redelivered, world.homes()), (Some(name("east")), 0, vec!["west"; 3]));
    assert!(pause > Duration::ZERO && pause < Duration::from_secs(2), "{pause:?}");
    assert_eq!(world.deeds, ["ann east Leaving east", "ann east Settled west"]);
    let Outcome::Already { by, .. } = world.run("bob", plan(Kind::Switchover, "west")) else { panic!() };
    assert_eq!(by, "ann");
}

#[test]
fn a_namespace_without_a_home_leaves_one_region_in_order_all_the_same() {
    let mut world = World::new(None);
    world.region("east").drain.unacked = 3;
    assert!(matches!(world.run("ann", plan(Kind::Switchover, "west")), Outcome::Moved { .. }));
    assert_eq!(world.deeds, ["ann east Settled east", "ann east Leaving east", "ann east Settled west"]);
}

#[test]
fn a_consumer_that_acknowledges_nothing_keeps_the_home_unless_redelivery_is_asked_for() {
    let mut world = World::new(Some("east"));
    *world.region("east") = Region {
        drain: Drain { unacked: 5, waits_for: vec!["t: 5".to_owned()], ..Drain::default() },
        pace: 0,
        ..world.region("east").clone()
    };
    let began = world.now.mono;
    let obstacle = refused(world.run("ann", plan(Kind::Switchover, "west")));
    assert_eq!(obstacle, Obstacle::Unacked { home: name("east"), unacked: 5, waits_for: vec!["t: 5".to_owned()] });
    assert!(world.now.mono.since(began) < Duration::from_secs(2), "nobody waits longer than was said");
    assert_eq!(world.region("east").home.home, Some(name("east")));
    let outcome = world.run("ann", Plan { redelivers: true, ..plan(Kind::Switchover, "west") });
    assert!(matches!(outcome, Outcome::Moved { redelivered: 5, .. }), "{outcome:?}");
}

#[test]
fn a_home_that_has_returned_by_itself_is_not_left_again() {
    let mut world = World::new(Some("east"));
    (world.region("east").drain.unacked, world.region("east").pace) = (5, 0);
    let mut moving = Move::new(world.now, plan(Kind::Switchover, "west"), world.places());
    while moving.outcome().is_none() {
        if moving.progress().step == "going back" {
            let home = &mut world.region("east").home;
            (home.phase, home.to, home.until_ms, home.step) = (HomePhase::Settled, None, None, home.step + 1);
        }
        world.step("ann", &mut moving, |_| false);
    }
    assert!(matches!(refused(moving.outcome().unwrap().clone()), Obstacle::Unacked { unacked: 5, .. }));
    assert_eq!(world.deeds, ["ann east Leaving east"]);
}

#[test]
fn a_region_that_lags_far_behind_is_refused_before_anybody_has_to_wait() {
    let mut world = World::new(Some("east"));
    world.region("east").drain.behind = [(name("west"), Behind { messages: 1 << 20, bytes: 1 << 30 })].into();
    let obstacle = refused(world.run("ann", plan(Kind::Switchover, "west")));
    assert!(matches!(obstacle, Obstacle::Undrained { messages, .. } if messages == 1 << 20), "{obstacle}");
    assert!(world.deeds.is_empty());
}

#[test]
fn the_second_of_two_operators_is_told_who_was_first_and_when() {
    let mut world = World::new(Some("east"));
    world.region("east").drain.unacked = 5;
    let mut first = Move::new(world.now, plan(Kind::Switchover, "west"), world.places());
    let mut second = Move::new(world.now, plan(Kind::Switchover, "north"), world.places());
    while first.outcome().is_none() || second.outcome().is_none() {
        for (by, moving) in [("ann", &mut first), ("bob", &mut second)] {
            if moving.outcome().is_none() {
                world.step(by, moving, |_| false);
            }
        }
    }
    assert!(matches!(first.outcome(), Some(Outcome::Moved { .. })));
    let obstacle = refused(second.outcome().unwrap().clone());
    assert!(obstacle.to_string().starts_with("role ann began to move it from east to west 0."), "{obstacle}");
    // The same after a failover.
    world.region("west").is_dead = true;
    let places = world.places();
    assert!(matches!(world.run("ann", plan(Kind::Failover, "north")), Outcome::Moved { .. }));
    let mut late = Move::new(world.now, plan(Kind::Failover, "east"), places);
    while late.outcome().is_none() {
        world.step("bob", &mut late, |_| false);
    }
    let obstacle = refused(late.outcome().unwrap().clone());
    assert!(obstacle.to_string().starts_with("role ann has moved it to north 0."), "{obstacle}");
}

fn heard(entry: i64) -> BTreeMap<RegionName, Heard> {
    let topic = HeardTopic { topic: "t".to_owned(), up_to: Some(format!("7:{entry}")), stored_ms: Some(900) };
    [(name("east"), Heard { connected: false, last_heard_ms: Some(999), topics: vec![topic] })].into()
}

#[test]
fn a_failover_says_since_when_something_may_be_missing() {
    let mut world = World::new(Some("east"));
    world.region("east").is_dead = true;
    world.region("west").heard = heard(41);
    let Outcome::Moved { missing, .. } = world.run("ann", plan(Kind::Failover, "west")) else { panic!() };
    assert_eq!((&missing[0].from, missing[0].since_ms), (&name("east"), Some(999)));
    assert_eq!(missing[0].topics, [("t".to_owned(), Some("7:41".to_owned()), Some(900))]);
    // What the lost region had decided meanwhile does not count when it is back.
    world.region("east").is_dead = false;
    world.region("east").home.step += 5;
    assert!(matches!(world.run("ann", plan(Kind::Failover, "west")), Outcome::Already { .. }));
    assert_eq!(world.homes(), ["west"; 3]);
}

#[test]
fn a_failover_that_is_known_to_lose_something_is_refused_unless_that_is_accepted() {
    let mut world = World::new(Some("east"));
    world.region("east").drain.behind = [(name("west"), Behind { messages: 12, bytes: 900 })].into();
    let obstacle = refused(world.run("ann", plan(Kind::Failover, "west")));
    assert!(obstacle.to_string().contains("region east, is not lost: it answers, and has 12 messages"), "{obstacle}");
    world.region("east").is_dead = true;
    (world.region("west").heard, world.region("north").heard) = (heard(41), heard(43));
    let obstacle = refused(world.run("ann", plan(Kind::Failover, "west")));
    assert!(obstacle.is_loss() && obstacle.remedy().contains("take over in north"), "{obstacle}");
    assert!(world.deeds.is_empty());
    let Outcome::Moved { accepted, .. } = world.run("ann", Plan { accepts_loss: true, ..plan(Kind::Failover, "west") })
    else {
        panic!()
    };
    assert_eq!(accepted, [obstacle]);
}

#[test]
fn a_lost_region_becomes_the_home_again_when_everybody_has_everything_and_holds_the_same() {
    let mut world = World::new(Some("west"));
    world.region("east").drain =
        Drain { untold: 4, behind: [(name("west"), Behind { messages: 30, bytes: 1 })].into(), ..Drain::default() };
    world.proof = Err("entry 7:1".to_owned());
    let obstacle = refused(world.run("ann", plan(Kind::Failback, "east")));
    assert_eq!(obstacle, Obstacle::Unequal { what: "entry 7:1".to_owned() });
    assert_eq!((world.region("east").drain.behind[&name("west")].messages, world.deeds.len()), (0, 0));
    world.proof = Ok("equal".to_owned());
    let Outcome::Moved { proof, .. } = world.run("ann", plan(Kind::Failback, "east")) else { panic!() };
    assert_eq!((proof.as_deref(), world.homes()), (Some("equal"), vec!["east"; 3]));
}

#[test]
fn a_look_changes_nothing_and_tells_what_would_be_done() {
    for kind in [Kind::Switchover, Kind::Failover, Kind::Failback] {
        let mut world = World::new(Some("east"));
        world.region("east").is_dead = kind == Kind::Failover;
        world.region("east").drain.unacked = 3;
        let outcome = world.run("ann", Plan { is_dry: true, ..plan(kind, "west") });
        let Outcome::Would { steps, .. } = outcome else { panic!("{outcome:?}") };
        assert!(steps.len() > 1 && world.deeds.is_empty(), "{steps:?}");
    }
}

#[test]
fn what_cannot_be_asked_or_is_not_replicated_is_refused_with_a_remedy() {
    let mut world = World::new(Some("east"));
    world.region("east").is_dead = true;
    let obstacle = refused(world.run("ann", plan(Kind::Switchover, "west")));
    assert!(obstacle.remedy().contains("geo failover"), "{obstacle}");
    let obstacle = refused(world.run("ann", plan(Kind::Failover, "east")));
    assert!(matches!(obstacle, Obstacle::Silent { is_home: false, .. }), "{obstacle}");
    let obstacle = refused(world.run("ann", plan(Kind::Failover, "south")));
    assert_eq!(obstacle, Obstacle::NotReplicated { to: name("south") });
    world.regions.retain(|at, _| *at == name("west"));
    let obstacle = refused(world.run("ann", plan(Kind::Switchover, "west")));
    assert_eq!(obstacle, Obstacle::Alone { home: name("west") });
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(256))]

    /// Answers get lost, and whoever drives the move goes away at any moment: the next one brings it to its end.
    #[test]
    fn an_interrupted_move_is_brought_to_its_end_by_the_next_run(
        lost in prop::collection::vec(prop::bool::weighted(0.2), 0..40),
        steps in 0_usize..30,
        away_ms in 0_u64..15_000,
        unacked in 0_u64..20,
        has_home in any::<bool>(),
    ) {
        let mut world = World::new(has_home.then_some("east"));
        world.region("east").drain.unacked = unacked;
        let mut moving = Move::new(world.now, plan(Kind::Switchover, "west"), world.places());
        let mut lost = lost.into_iter();
        for _ in 0..steps {
            if moving.outcome().is_none() {
                world.step("ann", &mut moving, |_| lost.next().unwrap_or(false));
            }
        }
        world.pass(Duration::from_millis(away_ms));
        let outcome = world.run("ann", plan(Kind::Switchover, "west"));
        prop_assert!(matches!(outcome, Outcome::Moved { .. } | Outcome::Already { .. }), "{outcome:?}");
        prop_assert_eq!(world.homes(), vec!["west"; 3]);
    }
}
