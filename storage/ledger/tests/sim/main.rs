//! Simulation of one ledger on model bookies (`ledger::testing`), over thousands of seeds.
//!
//! `seeded.rs` enables each known bug in turn and requires that the checks detect it.

mod seeded;

use ledger::testing::{ModelBookies, Plan, World};

fn world(seed: u64, trace: bool) -> World<ModelBookies> {
    let plan = Plan::draw(seed);
    let bookies = ModelBookies::new(&plan);
    World::new(plan, bookies, trace)
}

/// Runs one seed; returns the trace or the violation.
fn run_seed(seed: u64, trace: bool) -> Result<Vec<String>, String> {
    let mut world = world(seed, trace);
    world.run().map_err(|violation| format!("seed {seed}: {violation}"))?;
    Ok(world.into_trace())
}

/// Seeds that once found a bug.
/// 67047: a recovery advanced the LAC over entries in an ensemble that only it knew; another recovery trusted that LAC and closed
/// the ledger with a single replica of them (WriteBack I3).
const PAST_FAILURES: [u64; 1] = [67_047];

#[test]
fn no_acked_entry_is_lost_whatever_the_network_and_the_bookies_do() {
    let seeds = std::env::var("LEDGER_SEEDS").ok().and_then(|text| text.parse().ok()).unwrap_or(3_000);
    for seed in PAST_FAILURES.into_iter().chain(0..seeds) {
        if let Err(violation) = run_seed(seed, false) {
            panic!("{violation}\nreplay: LEDGER_SEED={seed} cargo test -p ledger --test sim replay -- --nocapture");
        }
    }
}

#[test]
fn the_same_seed_gives_the_same_trace() {
    for seed in 0..40 {
        assert_eq!(run_seed(seed, true), run_seed(seed, true), "seed {seed}");
    }
}

/// Prints the trace of `LEDGER_SEED` (0 when it is not set).
#[test]
fn replay_prints_the_trace_of_one_seed() {
    let seed = std::env::var("LEDGER_SEED").ok().and_then(|text| text.parse().ok()).unwrap_or(0);
    let mut world = world(seed, true);
    let outcome = world.run();
    world.into_trace().iter().for_each(|line| println!("{line}"));
    assert_eq!(outcome, Ok(()));
}
