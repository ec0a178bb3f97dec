//! The leases of an automatic failover pass every scenario, and each seeded bug is found.

use model::leases::{Decision, Fault, Scenario, explore};

const STEPS_MAX: usize = 30_000_000;

const fn scenario(ticks: u8, faults: &'static [Fault], decision: Option<Decision>) -> Scenario {
    Scenario { ticks, faults, decision, bug: None }
}

const CUTS: Scenario = scenario(3, &[], None);
const DELAY: Scenario = scenario(2, &[Fault::Delay], None);
const RESTART: Scenario = scenario(2, &[Fault::Restart], None);
const LOST_DISK: Scenario = scenario(2, &[Fault::LostDisk], None);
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

#[test]
fn each_seeded_bug_is_found() {
    let bugs = [
        ("Lease(MinorityDecides)", CUTS),
        ("Lease(NoMarginForDrift)", CUTS),
        ("Lease(GrantsAfterVote)", CUTS),
        ("Lease(RenewalsNotChecked)", CUTS),
        ("Lease(ExpiryNotAwaited)", LOST_DISK),
        ("Lease(CountedFromResponse)", DELAY),
        ("Lease(GrantsForgottenAtStart)", RESTART),
        ("Lease(EmptyVoterGrants)", LOST_DISK),
        ("Lease(StaleCandidateWins)", BAR),
        ("Lease(PauseNotConfirmed)", PAUSE),
    ];
    let is_missed = |(bug, scenario): &(&'static str, Scenario)| {
        let report = explore(Scenario { bug: Some(bug), ..*scenario }, 2, STEPS_MAX);
        println!("seeded bug: {bug} | model | {} states | {:?}", report.states, report.counterexample);
        report.counterexample.is_none()
    };
    assert_eq!(bugs.into_iter().filter(is_missed).map(|(bug, _)| bug).collect::<Vec<_>>(), [""; 0]);
}
