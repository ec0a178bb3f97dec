//! Checks that the model finds each seeded bug that fits a small ledger, with a shortest trace.
//!
//! **Out of scope**  Fencing one bookie too few (the reads fence it here), ensemble changes that skip pending adds (liveness
//! only), an early close, and bugs that need three entries. `sim` and `ledger/tests` find those.

use model::{Scenario, explore};

/// Step limit per search.
const STEPS_MAX: usize = 400_000;

/// The small scenarios, in the order in which they are tried.
const SCENARIOS: [&str; 6] = [
    "3/3/2, one entry",
    "2/2/2, two recoveries",
    "2/2/2 and a spare, one entry",
    "2/2/2 and a spare, the second entry",
    "2/2/2 and a spare, the writer alone",
    "3/3/2, a disk lost",
];

/// Searches the small scenarios until one exposes the bug.
#[expect(clippy::print_stdout, reason = "the search cost is this test's result")]
fn assert_found(bug: &'static str) {
    let all = Scenario::all();
    let scenes = SCENARIOS.iter().filter_map(|name| all.iter().find(|(scene, _)| scene.name == *name));
    let found = scenes.map(|(scene, _)| *scene).find_map(|scene| {
        let report = explore(Scenario { bug: Some(bug), ..scene }, 2, STEPS_MAX);
        report.counterexample.map(|finding| (scene.name, report.states, finding))
    });
    let (scene, states, finding) = found.unwrap_or_else(|| panic!("{bug:?} is not found"));
    let steps = finding.trace.len();
    println!("seeded bug: {bug} | model | {states} states | {scene}, {steps} steps: {}", finding.property);
}

macro_rules! found {
    ($($test:ident: $bug:ident,)*) => {$(
        #[test]
        fn $test() {
            assert_found(concat!("Ledger(", stringify!($bug), ")"));
        }
    )*};
}

found! {
    b1_a_confirmation_one_copy_early: AckBelowAckQuorum,
    b1_a_fenced_answer_taken_for_a_copy: AnyAnswerCountsAsAck,
    b3_recovery_reads_that_do_not_fence: RecoveryReadWithoutFence,
    b4_recovery_from_the_beginning: RecoveryFromMinusOne,
    b5_silence_taken_for_a_negative: UnknownCountedNegative,
    b7_an_ensemble_used_before_it_is_committed: EnsembleBeforeCas,
    b7_copies_of_a_replaced_bookie_counted: LacCountsReplacedBookies,
    b7_a_writer_that_undoes_a_recovery: WriterOverwritesRecovery,
    b8_a_limbo_that_denies: LimboDenies,
}
