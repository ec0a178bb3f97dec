//! The leases of an automatic failover pass every scenario, and each seeded bug is found.

use model::leases::{Decision, Fault, Scenario, explore};

const STEPS_MAX: usize = 30_000_000;

const fn scenario(ticks: u8, faults: &'static [Fault], decision: Option<Decision>) -> Scenario {
    Scenario { silent: 0, ticks, faults, decision, bug: None }
}

const CUTS: Scenario = scenario(3, &[], None);
const DELAY: Scenario = scenario(2, &[Fault::Delay], None);
const RESTART: Scenario = scenario(2, &[Fault::Restart], None);
const LOST_DISK: Scenario = scenario(2, &[Fault::LostDisk], None);
/// The witness has time to forget its vote, and to grant the former primary again.
const LOST_VOTE: Scenario = Scenario { silent: 2, ..LOST_DISK };
const BAR: Scenario = scenario(2, &[], Some(Decision::Bar));
const PAUSE: Scenario = scenario(2, &[], Some(Decision::Pause));
const SWITCHOVER: Scenario = scenario(2, &[], Some(Decision::Switchover));

#[test]
fn every_scenario_is_safe() {
    for scenario in [CUTS, DELAY, RESTART, LOST_DISK, BAR, PAUSE, SWITCHOVER] {
        let report = explore(scenario, 2, STEPS_MAX);
        println!("{scenario:?}: {} states, {} steps", report.states, report.steps);
        assert!(
            report.counterexample.is_none() && report.exhaustive && report.uncovered.is_empty(),
            "{scenario:?}: {report:#?}"
        );
    }
}

/// All of its 1.4 million states take two minutes. This goes as deep as the search for its seeded bug.
#[test]
fn a_lost_vote_is_safe_in_the_first_steps() {
    let report = explore(LOST_VOTE, 2, 1_500_000);
    assert!(report.counterexample.is_none() && report.uncovered.is_empty(), "{report:#?}");
}

#[test]
fn each_seeded_bug_is_found() {
    let bugs = [
        ("Lease(MinorityDecides)", CUTS),
        ("Lease(NoMarginForDrift)", CUTS),
        ("Lease(GrantsAfterVote)", CUTS),
        ("Lease(RenewalsNotChecked)", CUTS),
        ("Lease(ExpiryNotAwaited)", LOST_VOTE),
        ("Lease(CountedFromResponse)", DELAY),
        ("Lease(GrantsForgottenAtStart)", RESTART),
        ("Lease(EmptyVoterGrants)", LOST_DISK),
        ("Lease(StaleCandidateWins)", BAR),
        ("BarredStandbyStaysEligible", BAR),
        ("Lease(PauseNotConfirmed)", PAUSE),
    ];
    let is_missed = |(bug, scenario): &(&'static str, Scenario)| {
        let report = explore(Scenario { bug: Some(bug), ..*scenario }, 2, STEPS_MAX);
        println!("seeded bug: {bug} | model | {} states | {:?}", report.states, report.counterexample);
        report.counterexample.is_none()
    };
    assert_eq!(bugs.into_iter().filter(is_missed).map(|(bug, _)| bug).collect::<Vec<_>>(), [""; 0]);
}
