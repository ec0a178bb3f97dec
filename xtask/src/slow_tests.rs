//! Divides the server's unit tests between `cargo xtask test` and the merge check, so that each runs exactly once.
//!
//! A test is listed here if it needs more than about five seconds of CPU time without optimisation. Each repeats a case thousands
//! of times, or at a large size. A name that no longer exists fails the run.

use crate::artifacts::Executable;
use crate::harnesses::{Job, Selection};

/// The harness that tests the simulator's checkers, and not the server. Its searches grow long whenever a change to the server
/// gives the recorded seeds other runs, so only `--all` has it.
pub(crate) const SEEDED_BUGS: &str = "seeded_bugs";

/// The package's directory, the harness's target, and its slow tests.
const SLOW: &[(&str, &str, Selection)] = &[
    ("chaos/model", "integration", Selection::All),
    ("chaos/sim", SEEDED_BUGS, Selection::All),
    ("chaos/sim", "seeds", Selection::All),
    ("cli", "integration", Selection::Only(&["bench::all_rows_are_measured_against_baselines_and_goals"])),
    (
        "protocols/amqp",
        "amqp",
        Selection::Only(&[
            "queues::tests::crashes::confirmed_messages_survive_crashes_in_order",
            "queues::tests::dead_letters::a_deleted_queue_waits_for_a_missing_target_unless_its_name_is_needed",
        ]),
    ),
    (
        "protocols/mqtt",
        "mqtt",
        Selection::Only(&[
            "tests::crashes::deliveries_keep_their_guarantees_through_crashes",
            "tests::crashes::shards_keep_them_through_crashes",
        ]),
    ),
    (
        "region/admin",
        "admin",
        Selection::Only(&[
            "registry::tests::a_request_whose_records_were_not_stored_leaves_no_trace",
            "registry::tests::an_id_has_one_meaning_whatever_records_a_region_has_received",
        ]),
    ),
    (
        "region/broker",
        "broker",
        Selection::Only(&[
            "topic_tests::group_hold::everything_that_ends_a_subscriptions_backlog_ends_that_of_a_group",
            "topic_tests::kafka_cleanup::model::no_record_is_removed_before_the_configs_allow_it",
            "topic_tests::metadata_size::a_hundred_thousand_slow_topics_with_a_year_of_retention_fit_below_the_alert",
            "topic_tests::mirror::of_many_namespaces_a_round_announces_the_changed_ones_and_a_part_of_the_others",
            "topic_tests::scale::consumers_of_every_type_join_and_leave_with_linear_work",
        ]),
    ),
    (
        "region/subscription",
        "subscription",
        Selection::Only(&[
            "tests_keys::keys_keep_their_order_while_32_consumers_come_and_go_10000_times",
            "tests_keys::keys_keep_their_order_while_consumers_of_named_ranges_come_and_go",
        ]),
    ),
    ("storage/bookie", "bookie", Selection::Only(&["machine::tests::model::no_response_is_ever_contradicted"])),
    ("storage/ledger", "sim", Selection::Only(&["seeded::every_seeded_bug_is_caught"])),
    (
        "storage/managed",
        "managed",
        Selection::Only(&["machine::tests::paging::a_million_ledgers_fit_and_a_rollover_writes_only_the_newest"]),
    ),
];

/// The tests of these harnesses that `cargo xtask test` runs.
pub(crate) fn quick_part(harnesses: Vec<Executable>) -> Vec<Job> {
    let job = |harness: Executable| {
        let selection = match slow_selection(&harness) {
            None => Selection::All,
            Some(slow) => slow.complement()?,
        };
        Some(Job { harness, selection })
    };
    harnesses.into_iter().filter_map(job).collect()
}

/// The tests of these harnesses that the merge check runs.
pub(crate) fn slow_part(harnesses: Vec<Executable>) -> Vec<Job> {
    let job = |harness: Executable| {
        let selection = slow_selection(&harness)?;
        Some(Job { harness, selection })
    };
    harnesses.into_iter().filter_map(job).collect()
}

fn slow_selection(harness: &Executable) -> Option<Selection> {
    let is_this = |directory, target| harness.package_directory.ends_with(directory) && harness.target == target;
    let (_, _, selection) = SLOW.iter().find(|(directory, target, _)| is_this(*directory, *target))?;
    Some(*selection)
}

#[cfg(test)]
mod tests {
    use super::{Executable, Selection, quick_part, slow_part};

    fn parts(directory: &str, target: &str) -> [Option<Selection>; 2] {
        let package_directory = format!("/checkout/{directory}").into();
        let harness = Executable { path: "h".into(), package_directory, target: target.into(), is_harness: true };
        [quick_part, slow_part].map(|part| part(vec![harness.clone()]).first().map(|job| job.selection))
    }

    #[test]
    fn each_test_is_in_exactly_one_part() {
        assert_eq!(parts("chaos/sim", "sim"), [Some(Selection::All), None]);
        assert_eq!(parts("chaos/sim", "seeds"), [None, Some(Selection::All)]);
        let [Some(Selection::Except(left_out)), Some(Selection::Only(slow))] = parts("region/broker", "broker") else {
            panic!("the broker's tests are not divided");
        };
        assert_eq!(left_out, slow);
    }
}
