//! Tests of the simulator's checkers: each seeded bug is caught.

use sim::bugs::{Bug, SEEDS_TO_CATCH};
use sim::campaign::{seeds_to_catch, simulate};
use sim::kinds::Kind;
use sim::trace::TraceMode;

/// Texts that must all be among the violations that a bug causes.
fn rules_broken_by(bug: Bug) -> &'static [&'static str] {
    match bug {
        Bug::ReconnectUnnoticed | Bug::LedgerIdsReused => &["R1"],
        Bug::VerificationSkipped | Bug::ReferencesLost => &["O1:"],
        Bug::IntentNotRecorded | Bug::FailedDeletionIgnored => &["O2:"],
        Bug::TrimNotRecorded | Bug::CommitAfterTrim | Bug::ShardListStale => &["O3:"],
        // O4 is a condition for quiescence.
        Bug::StoreBlocksMetadata => &["did not become quiescent"],
        Bug::LostDiskUnnoticed => &["B1:", "B2:"],
        Bug::GatewayFollowsLeader => &["G1:"],
        Bug::AcksOvertakeOutput => &["P1:"],
        Bug::OriginsUnordered => &["P2:"],
        Bug::Journal("Journal(CommitIgnoresFence)") => &["J3:"],
        Bug::Journal(_) => &["J2:"],
        Bug::Lease(_) => &["F5:"],
        Bug::StandbysYieldToEachOther => &["V1:"],
        Bug::Roles("Roles(BrokerStores)") => &["N1:"],
        Bug::Roles(_) => &["N2:"],
        Bug::Caching(_, Kind::Caching) => &["B1:"],
        Bug::Caching(..) => &["W2:"],
        Bug::TransactionsReplicatedInPart => &["was shown without record"],
        _ => &[],
    }
}

/// The seed that `sim catch` last printed for a bug.
fn recorded_seed(bug: Bug) -> Option<u64> {
    if let Bug::Named(named) = bug {
        return Some(named.seed);
    }
    let prefix = format!("{}: {} --seed ", bug.name(), bug.kind().name());
    include_str!("../seeds/bugs.txt").lines().find_map(|line| line.strip_prefix(&prefix)?.parse().ok())
}

/// Returns one of a bug's first `seeds_max` seeds that catches it. The recorded one is tried first, which only saves time.
fn assert_caught(bug: Bug, seeds_max: u64) -> u64 {
    let catches = |seed: &u64| {
        let found = simulate(bug.kind().options(*seed), Some(bug), TraceMode::Nothing).violations;
        let is_broken = |rule: &&str| found.iter().any(|violation| violation.text.contains(rule));
        !found.is_empty() && rules_broken_by(bug).iter().all(is_broken)
    };
    let searched: Vec<u64> = bug.seeds(0).zip(0..seeds_max).map(|(seed, _)| seed).collect();
    let mut seeds =
        recorded_seed(bug).filter(|seed| searched.contains(seed)).into_iter().chain(searched.iter().copied());
    seeds.find(catches).unwrap_or_else(|| panic!("{} was not caught in {seeds_max} seeds", bug.name()))
}

fn assert_caught_by_a_passing_seed(bug: Bug) {
    let seed = assert_caught(bug, SEEDS_TO_CATCH);
    let violations = simulate(bug.kind().options(seed), None, TraceMode::Nothing).violations;
    assert_eq!(violations, [], "cargo run -p sim -- {} --seed {seed} --trace", bug.kind().name());
}

#[test]
fn each_bug_of_a_ledger_is_caught() {
    for bug in ledger::testing::SEEDED_BUGS {
        let caught = seeds_to_catch(0, 2000, |seed| sim::ledgers::run(seed, Some(bug)).is_err());
        assert!(caught.is_some(), "{bug:?} was not caught in 2000 ledger seeds");
    }
}

#[test]
fn each_reverted_fix_is_caught_by_a_seed_that_passes_with_the_fix() {
    for bug in sim::bugs::NAMED.iter().map(Bug::Named) {
        assert_caught_by_a_passing_seed(bug);
    }
}

#[test]
fn each_io_layer_bug_is_caught() {
    for bug in Bug::IO_LAYER {
        assert_caught(bug, 30);
    }
}

#[test]
fn each_bug_of_protected_namespaces_is_caught_by_a_seed_that_passes_without_it() {
    for bug in Bug::PROTECTED.into_iter().chain(Bug::LEASE) {
        assert_caught_by_a_passing_seed(bug);
    }
}

#[test]
fn each_bug_of_write_caching_is_caught_by_a_seed_that_passes_without_it() {
    for bug in Bug::CACHING {
        assert_caught_by_a_passing_seed(bug);
    }
}

#[test]
fn each_bug_of_journals_and_roles_is_caught_by_a_seed_that_passes_without_it() {
    for bug in Bug::JOURNAL.into_iter().chain(Bug::ROLES) {
        assert_caught_by_a_passing_seed(bug);
    }
}

#[test]
fn each_bug_between_regions_is_caught() {
    for bug in [Bug::GEO, Bug::PRIMARY, Bug::RECOVERY].concat() {
        assert_caught(bug, 40);
    }
}

#[test]
fn each_bug_of_offloading_or_of_a_variant_is_caught_by_its_own_rules() {
    for bug in Bug::OFFLOAD.into_iter().chain(Bug::SCALE.map(|(bug, _)| bug)) {
        assert!(!rules_broken_by(bug).is_empty(), "{bug:?} has no rule");
        assert_caught(bug, 20);
    }
}

#[test]
fn each_cluster_bug_is_caught() {
    for bug in Bug::CLUSTER {
        if sim::ledgers::supports(bug) {
            let caught = seeds_to_catch(0, 2000, |seed| sim::ledgers::run_with_bug(seed, bug).is_err());
            assert!(caught.is_some(), "{bug:?} was not caught in 2000 ledger seeds");
        } else {
            assert_caught(bug, 120);
        }
    }
}
