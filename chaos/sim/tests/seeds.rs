//! Simulation tests: seeds of every kind, pinned seeds, and determinism.
//!
//! The many seeds of `run`, `cluster`, `geo`, `home` and the composed kinds are in `sim campaign`, which the merge check runs too.

use sim::bugs::Bug;
use sim::campaign::{check_determinism, simulate};
use sim::history::scale::Path;
use sim::kinds::Kind;
use sim::options::{Geography, Options, Pins, ProtectionChange, Variant, Workload};
use sim::storage::DiskChange;
use sim::trace::TraceMode;

/// The options of each listed seed, both with clock drift and without it (as when the seed was found).
fn pinned(list: &str, of_seed: impl Fn(u64) -> Options) -> Vec<Options> {
    let lines = list.lines().filter(|line| !line.starts_with('#'));
    let seeds = lines.filter_map(|line| line.split_whitespace().next()?.parse().ok());
    let mut options: Vec<Options> =
        seeds.flat_map(|seed: u64| [of_seed(seed), of_seed(seed).with_true_clocks()]).collect();
    options.dedup();
    options
}

fn assert_passes(options: Options, kind: &str) {
    let verdict = simulate(options, None, TraceMode::Nothing);
    let replay = format!("cargo run -p sim -- {kind} --seed {} --trace [--true-clocks]", verdict.options.seed);
    assert!(verdict.violations.is_empty(), "{}\n{:#?}\n{replay}", verdict.options, verdict.violations);
}

#[test]
fn pinned_seeds_pass() {
    let seeds = pinned(include_str!("../seeds/pinned.txt"), Options::of_seed);
    seeds.into_iter().for_each(|options| assert_passes(options, "run"));
}

#[test]
fn pinned_cluster_seeds_pass() {
    let seeds = pinned(include_str!("../seeds/cluster.txt"), Options::of_cluster_seed);
    seeds.into_iter().for_each(|options| assert_passes(options, "cluster"));
}

#[test]
fn twenty_takeover_seeds_pass() {
    (0..20).for_each(|seed| assert_passes(Options::of_takeover_seed(seed), "takeover"));
}

#[test]
fn ten_connection_reset_seeds_pass() {
    (0..10).for_each(|seed| assert_passes(Options::of_reset_seed(seed), "reset"));
}

#[test]
fn forty_two_tenant_seeds_pass() {
    (0..40).for_each(|seed| assert_passes(Options::of_tenants_seed(seed), "tenants"));
}

#[test]
fn twenty_recreated_subscription_seeds_pass() {
    (0..20).for_each(|seed| assert_passes(Options::of_resubscribe_seed(seed), "resubscribe"));
}

#[test]
fn twenty_recreated_topic_seeds_pass() {
    (0..20).for_each(|seed| assert_passes(Options::of_recreate_seed(seed), "recreate"));
}

#[test]
fn the_plain_entry_format_survives_failover_and_replication() {
    type OfSeed = fn(u64) -> Options;
    let kinds: [(OfSeed, &str); _] = [
        (Options::of_seed, "run"),
        (Options::of_takeover_seed, "takeover"),
        (Options::of_geo_seed, "geo"),
        (Options::of_primary_seed, "home"),
        (Options::of_recovery_seed, "recovery"),
    ];
    for (of_seed, kind) in kinds {
        let mut replicated = 0;
        for seed in 0..4 {
            let options = Options { plain_format: true, ..of_seed(seed) };
            let outcome = sim::world::World::new(options, None, TraceMode::Nothing).run();
            let history = &outcome.history;
            let replay = format!("{kind} --seed {seed} --plain-format --trace");
            assert_eq!(
                (&outcome.broken, sim::check::check(history)),
                (&None, Vec::new()),
                "cargo run -p sim -- {replay}"
            );
            let plain =
                history.stored_reads.iter().filter(|read| history.plain_bodies.contains_key(&read.first.producer));
            replicated += plain.filter(|read| history.producers[read.first.producer].region != read.sub.region).count();
        }
        assert!(replicated > 0, "{kind}: no plain entry was read in another region");
    }
}

#[test]
fn pinned_takeover_seeds_pass() {
    let seeds = pinned(include_str!("../seeds/takeover.txt"), Options::of_takeover_seed);
    seeds.into_iter().for_each(|options| assert_passes(options, "takeover"));
}

#[test]
fn pinned_three_region_seeds_pass() {
    let seeds = pinned(include_str!("../seeds/geo.txt"), Options::of_geo_seed);
    seeds.into_iter().for_each(|options| assert_passes(options, "geo"));
}

#[test]
fn twelve_seeds_of_cumulative_consumers_that_follow_the_primary_pass() {
    let cumulative = (20..).map(Options::of_primary_seed).filter(|options| options.geo.primary.cumulative);
    cumulative.take(12).for_each(|options| assert_passes(options, "home"));
}

#[test]
fn thirty_seeds_of_failbacks_and_old_disks_lose_no_message() {
    (0..30).for_each(|seed| assert_passes(Options::of_recovery_seed(seed), "recovery"));
}

fn assert_workload_passes(workload: Workload, seeds: std::ops::Range<u64>) {
    seeds.for_each(|seed| assert_passes(Options::of_workload_seed(workload, seed), workload.name()));
}

#[test]
fn a_kafka_consumer_resumes_in_a_third_region_between_records_and_their_late_copies() {
    assert_passes(Kind::Workload(Workload::Kafka).options(182), "kafka");
}

#[test]
fn a_partition_keeps_the_end_of_the_former_primary_when_it_is_loaded_again() {
    assert_passes(Kind::Workload(Workload::Kafka).options(227), "kafka");
}

#[test]
fn a_backfilled_transaction_does_not_overtake_hidden_ones() {
    assert_passes(Kind::Caching.options(182), "caching");
}

#[test]
fn mqtt_shards_agree_on_retained_messages_after_a_move_to_a_region_whose_clock_is_behind() {
    assert_passes(Kind::Workload(Workload::MqttShards).options(77), "mqtt-shards");
}

#[test]
fn an_mqtt_shard_discards_the_copy_of_a_lost_region_after_its_parent_has_served() {
    assert_passes(Kind::Workload(Workload::MqttShards).options(264), "mqtt-shards");
}

#[test]
fn a_resent_qos_2_message_waits_for_a_first_copy_that_the_object_store_holds_up() {
    assert_passes(Kind::ObjectProtocols.options(13), "object-protocols");
}

#[test]
fn a_failback_ends_when_another_node_than_the_queried_one_owns_all_topics() {
    assert_passes(Kind::Zones.options(495), "zones");
}

#[test]
fn lost_data_seeds_pass_and_give_up_ranges_and_ends() {
    let mut has_known_end = std::collections::BTreeSet::new();
    for seed in 0..12 {
        let outcome = sim::world::World::new(Kind::LostData.options(seed), None, TraceMode::Nothing).run();
        let found = (&outcome.broken, sim::check::check(&outcome.history));
        assert_eq!(found, (&None, Vec::new()), "cargo run -p sim -- lost-data --seed {seed} --trace");
        let declared = outcome.history.apps.iter().flat_map(|app| &app.salvaged).flat_map(|topic| &topic.declared);
        has_known_end.extend(declared.map(|loss| loss.last_entry.is_some()));
    }
    assert_eq!(has_known_end.len(), 2);
}

#[test]
fn an_unreachable_node_or_a_passing_read_error_is_no_loss() {
    // In the first, the owner is cut off from both other nodes.
    for seed in [317, 517, 649, 759, 823] {
        assert_passes(Kind::LostData.options(seed), Kind::LostData.name());
    }
}

#[test]
fn lost_entries_seeds_pass_and_give_up_ranges() {
    let mut declared = 0;
    for seed in 0..8 {
        let outcome = sim::world::World::new(Kind::LostEntries.options(seed), None, TraceMode::Nothing).run();
        let found = (&outcome.broken, sim::check::check(&outcome.history));
        assert_eq!(found, (&None, Vec::new()), "cargo run -p sim -- lost-entries --seed {seed} --trace");
        declared += outcome.history.apps.iter().flat_map(|app| &app.salvaged).flat_map(|topic| &topic.declared).count();
    }
    assert!(declared > 0);
}

#[test]
fn transaction_seeds_pass() {
    assert_workload_passes(Workload::Transactions, 0..24);
}

#[test]
fn compaction_and_key_lookup_seeds_pass() {
    assert_workload_passes(Workload::Compaction, 0..24);
}

#[test]
fn delayed_delivery_seeds_pass() {
    assert_workload_passes(Workload::Delays, 0..30);
}

#[test]
fn offload_seeds_pass_and_read_repair_and_delete_objects() {
    let mut reads = 0;
    let mut damaged = 0;
    let mut deletions = 0;
    // Seed 138 deletes a topic with a ledger that is only in the store.
    for seed in (0..30).chain([138]) {
        let outcome = sim::world::World::new(Options::of_offload_seed(seed), None, TraceMode::Nothing).run();
        let found = (&outcome.broken, sim::check::check(&outcome.history));
        assert_eq!(found, (&None, Vec::new()), "cargo run -p sim -- offload --seed {seed} --trace");
        let seen = outcome.history.offload;
        reads += seen.reads;
        damaged += seen.damaged;
        deletions += seen.deletions;
    }
    assert!(reads >= 30 && damaged >= 5 && deletions >= 100, "{reads} reads, {damaged} damaged, {deletions} deletions");
}

/// Runs seeds of a kind until they have reached all these paths.
fn assert_reaches(kind: Kind, paths: &[Path]) {
    let mut missing = paths.to_vec();
    // Some paths need a shape of run that only every 16th seed has, and not each of those seeds reaches them.
    for seed in 0..64 {
        let result = simulate(kind.options(seed), None, TraceMode::Nothing);
        assert_eq!(result.violations, [], "cargo run -p sim -- {} --seed {seed} --trace", kind.name());
        missing.retain(|path| !result.reached.contains(path));
        if missing.is_empty() {
            return;
        }
    }
    panic!("no seed of `{}` reached {missing:?}", kind.name());
}

#[test]
fn consumers_read_in_their_zones_and_fall_back_to_the_owner() {
    assert_reaches(Kind::Zones, &[Path::ZoneRead, Path::ZoneReadFailed]);
}

#[test]
fn shards_serve_topics_while_their_number_changes() {
    assert_reaches(Kind::Variant(Variant::Shards), &[Path::ShardDelivered, Path::ShardsAdded, Path::ShardsRemoved]);
}

#[test]
fn journals_are_merged_and_taken_over_while_the_class_changes() {
    let paths = [
        Path::LateJournalWrite,
        Path::LevelMerged,
        Path::OtherJournalRead,
        Path::AbsentJournalMerged,
        Path::ClassChanged,
    ];
    assert_reaches(Kind::Object, &paths);
}

#[test]
fn disks_fail_change_and_are_refilled() {
    let changes = DiskChange::ALL.map(Path::DiskChanged);
    assert_reaches(
        Kind::Variant(Variant::Disks),
        &[&changes[..], &[Path::SlicedWrite, Path::DiskFailed, Path::EntryInLimbo, Path::EntryRestored]].concat(),
    );
}

#[test]
fn an_election_resets_no_link_of_several_gateways() {
    assert_reaches(Kind::Variant(Variant::Elections), &[Path::WatchedElection, Path::FurtherLane]);
}

#[test]
fn several_nodes_repair_the_ledgers_of_a_lost_one() {
    assert_reaches(Kind::Variant(Variant::Repair), &[Path::ParallelRepair]);
}

#[test]
fn nodes_are_replaced_scaled_and_recovered_without_a_loss() {
    let paths = [Path::NodeReplaced, Path::ScaledDown, Path::ScaledUp, Path::MajorityRecovered];
    assert_reaches(Kind::Variant(Variant::Operations), &paths);
}

#[test]
fn idle_topics_are_evicted_and_loaded_again() {
    assert_reaches(Kind::Eviction, &[Path::TopicEvicted, Path::TopicReloaded]);
}

#[test]
fn idle_replicas_are_evicted_through_moves_and_rebuilds() {
    for seed in 0..6 {
        assert_passes(Kind::Geo.options(seed).with_eviction(), "geo --evict");
        let mut options = Kind::Protected.options(seed).with_eviction();
        options.geo.primary.has_copies = true;
        assert_passes(options, "protected --copies --evict");
    }
    // A slow link has a backlog for a replica that has no clients.
    assert_passes(Kind::Workload(Workload::Lifecycle).options(19).with_eviction(), "lifecycle --evict");
}

#[test]
fn a_replacement_region_learns_of_the_primary_and_of_its_deletions() {
    for seed in [20, 118] {
        assert_passes(Kind::System.options(seed).with_eviction(), "system --evict");
    }
}

#[test]
fn idle_services_stop_and_run_again() {
    for workload in [Workload::Mqtt, Workload::Amqp] {
        let is_reached = (1..64).step_by(2).any(|seed| {
            let result = simulate(Kind::Workload(workload).options(seed).with_eviction(), None, TraceMode::Nothing);
            assert_eq!(result.violations, [], "{workload:?} --seed {seed} --evict");
            result.reached.contains(&Path::ServiceEvicted)
        });
        assert!(is_reached, "{workload:?}");
    }
}

#[test]
fn a_new_topic_stays_loaded_until_its_record_has_arrived() {
    for seed in [26, 37, 70] {
        assert_passes(Kind::Eviction.options(seed), "eviction");
    }
}

#[test]
fn offline_mqtt_sessions_get_their_messages_from_pages() {
    for workload in [Workload::Mqtt, Workload::MqttShards] {
        assert_reaches(Kind::Workload(workload), &[Path::MqttPaged]);
    }
}

#[test]
fn a_tenant_at_its_memory_quota_is_refused_and_loses_nothing() {
    let refusals = [Path::MqttRefused, Path::AmqpRefused, Path::KafkaRefused];
    assert_reaches(Kind::Memory, &[&refusals[..], &[Path::CrashAwaitingMemory, Path::FailoverAwaitingMemory]].concat());
}

#[test]
fn producers_exceed_the_rate_of_their_role_only_without_the_quota() {
    let options = Options::of_role_quota_seed(1);
    let found = simulate(options.clone(), Some(Bug::QuotaIgnored), TraceMode::Nothing).violations;
    assert!(found.iter().any(|violation| violation.kind == sim::check::ViolationKind::Quota), "{found:?}");
    assert_passes(options, "role-quota");
}

#[test]
fn a_thousand_ledger_seeds_pass() {
    for seed in 0..1000 {
        if let Err(finding) = sim::ledgers::run(seed, None) {
            panic!("ledger seed {seed}: {finding}\ncargo run -p sim -- ledger --seed {seed}");
        }
    }
}

#[test]
fn kafka_groups_and_transactional_ids_survive_eviction() {
    let kafka = Kind::Workload(Workload::Kafka);
    for seed in 0..12 {
        assert_passes(kafka.options(seed).with_evicted_tables(), "kafka --evict-tables");
    }
    for mut options in (0..).map(|seed| kafka.options(seed)).filter(|options| options.geo.primary.protected).take(4) {
        options.geo.primary.has_copies = true;
        assert_passes(options.with_evicted_tables(), "kafka --copies --evict-tables");
    }
}

#[test]
fn exact_copies_follow_switchovers() {
    let pins = Pins { geography: Some(Geography::Switchover), ..Pins::default() };
    let protocols = [Workload::Kafka, Workload::Mqtt, Workload::Amqp].map(Kind::Workload);
    for kind in [Kind::Protected].into_iter().chain(protocols) {
        let is_wanted = |options: &Options| {
            options.geo.primary.protected && options.geo.primary.failovers == 0 && !options.geo.loses_region
        };
        for mut options in (0..).map(|seed| kind.pinned_options(seed, &pins)).filter(is_wanted).take(4) {
            options.geo.primary.has_copies = true;
            let flags = if kind.is_composed() { "--copies --geography switchover" } else { "--copies" };
            assert_passes(options, &format!("{} {flags}", kind.name()));
        }
    }
}

#[test]
fn a_namespace_is_converted_and_unprotected_under_load() {
    let pins = Pins { geography: Some(Geography::Switchover), has_no_operator: true, ..Pins::default() };
    for (change, flag) in [(ProtectionChange::Convert, "--convert"), (ProtectionChange::Unprotect, "--unprotect")] {
        for kind in [Workload::Kafka, Workload::Mqtt, Workload::Amqp].map(Kind::Workload) {
            let all = (0..).map(|seed| kind.pinned_options(seed, &pins).with_protection_change(change));
            for options in all.filter(|options| options.geo.primary.protection_change.is_some()).take(3) {
                assert_passes(options, &format!("{} {flag} --geography switchover --no-operator", kind.name()));
            }
        }
    }
}

#[test]
fn exact_copies_rejoin_after_failovers() {
    let pins = Pins { geography: Some(Geography::Failover), ..Pins::default() };
    let kafka = Kind::Workload(Workload::Kafka);
    // A former primary delivers again what it had acknowledged, and a standby crashes within one of the primary's ledgers.
    let lease_seeds = [66, 213, 124, 260].map(|seed| (Kind::Lease, seed));
    // Each has a tail. The Kafka seeds also have held results, and offsets that the failover loses.
    let seeds = [
        (Kind::Protected, 9),
        (Kind::Protected, 109),
        (Kind::Protected, 467),
        (Kind::Lease, 5),
        (Kind::Lease, 44),
        (kafka, 4),
        (kafka, 43),
    ];
    for (kind, seed) in seeds.into_iter().chain([(Kind::Workload(Workload::Mqtt), 19), (kafka, 36)]).chain(lease_seeds)
    {
        let mut options = kind.pinned_options(seed, &pins);
        assert!(options.geo.primary.protected);
        options.geo.primary.has_copies = true;
        let flags = if kind.is_composed() { "--copies --geography failover" } else { "--copies" };
        assert_passes(options, &format!("{} {flags}", kind.name()));
    }
}

#[test]
fn a_region_on_empty_disks_and_a_topic_that_has_just_opened_give_no_wrong_answer() {
    // A missing namespace over HTTP, twice; a compaction before the standbys have confirmed the log; a missing topic.
    for seed in [306, 593, 732, 929] {
        assert_passes(Kind::System.pinned_options(seed, &Pins::default()), "system");
    }
}

#[test]
fn a_wrong_clock_and_an_interrupted_deletion_stop_no_protected_namespace() {
    // A coordinator's clock is behind; an owner crashes during a deletion; a bundle moves during one.
    for seed in [852, 1005, 1035] {
        assert_passes(Kind::System.pinned_options(seed, &Pins::default()), "system");
    }
}

#[test]
fn compactions_outlast_moves_and_a_slow_standby_stays_eligible() {
    // A standby with a steady lag; a new owner inherits a compaction; the only compaction found an empty topic.
    for seed in [921, 969, 1154] {
        assert_passes(Kind::System.pinned_options(seed, &Pins::default()), "system");
    }
}

#[test]
fn a_confirmed_cancellation_survives_its_region_and_a_redirected_publish_counts_in_its_own() {
    // The primary is lost just after a cancellation; twice, a switchover redirects the MQTT workload's Pulsar producer.
    for seed in [1096, 1211, 1293] {
        assert_passes(Kind::System.pinned_options(seed, &Pins::default()), "system");
    }
}

#[test]
fn the_last_message_stays_visible_when_a_primary_is_lost_just_after_an_abort() {
    assert_passes(Kind::System.pinned_options(1799, &Pins::default()), "system");
}

#[test]
fn a_kafka_batch_keeps_its_place_after_a_duplicate_and_a_freed_ledger_lowers_the_last_message() {
    for seed in [1970, 1996] {
        assert_passes(Kind::System.pinned_options(seed, &Pins::default()), "system");
    }
}

#[test]
fn a_node_crashes_while_it_leaves_and_a_recovery_shortens_a_ledger() {
    for seed in [6, 8, 29] {
        assert_passes(Kind::Variant(Variant::Operations).pinned_options(seed, &Pins::default()), "operations");
    }
}

#[test]
fn exact_copies_are_rebuilt_on_empty_and_old_disks() {
    for kind in [Kind::Protected, Kind::Lease] {
        // The first seed has old disks, and the others empty ones.
        // In the further seeds of `lease`, a restored region is the target of a switchover, or was restored from before one.
        let further = if kind == Kind::Lease { [20, 91] } else { [43, 56] };
        for seed in (0..4).chain(further) {
            let options = kind.pinned_options(seed, &Pins::default()).with_wipes();
            assert_passes(options, &format!("{} --wipes", kind.name()));
        }
    }
}

#[test]
fn a_tail_that_only_a_lost_primary_has_lacked_is_published_late() {
    for seed in [139, 145, 203, 226] {
        assert_passes(Kind::Protected.options(seed).with_wipes(), "protected --wipes");
    }
}

#[test]
fn a_primary_on_old_disks_appends_nothing_before_a_standby_has_shown_it() {
    assert_passes(Kind::Protected.options(161).with_wipes(), "protected --wipes");
}

#[test]
fn the_regions_agree_again_after_a_primary_on_old_disks_has_served_without_a_standby() {
    for seed in [117, 181, 186] {
        assert_passes(Kind::Lease.options(seed).with_wipes(), "lease --wipes");
    }
}

#[test]
fn the_ledger_that_a_cut_divides_keeps_its_exact_size() {
    assert_passes(Kind::Protected.options(109).with_wipes(), "protected --wipes");
}

#[test]
fn held_late_messages_count_as_stored() {
    assert_passes(Kind::Protected.options(109).with_wipes().with_eviction(), "protected --wipes --evict");
}

#[test]
fn seeds_of_every_kind_pass_and_replay_identically() {
    for kind in Kind::all() {
        let seeds = match kind {
            Kind::Variant(Variant::Large) => 0..0,
            Kind::Run | Kind::Cluster | Kind::Takeover | Kind::Geo => 0..3,
            _ if kind.is_composed() => 0..2,
            _ => 1..2,
        };
        for seed in seeds {
            let violations = check_determinism(&kind.options(seed), None).map(|result| result.violations);
            assert_eq!(violations, Ok(Vec::new()), "World I1: sim {} --seed {seed} --replay", kind.name());
        }
    }
}
