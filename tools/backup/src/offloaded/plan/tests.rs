//! Plans for complete, duplicated, deleted and damaged objects.

use super::*;
use offload::{Extent, TopicDescription};

const DIRECTORY: &str = "cold/east/acme/orders/";

/// Entries `first..end` of a ledger of ten that follows ledger `id - 1`.
fn section(topic: &str, id: u64, first: u64, end: u64) -> ListedSection {
    let topic = TopicDescription { name: format!("persistent://acme/orders/{topic}"), ..TopicDescription::default() };
    let description = LedgerDescription {
        ledger: LedgerId(id),
        previous: Some(LedgerId(id - 1)),
        entries: 10,
        closed_ms: id,
        first_index: Some(id * 10),
        topic,
        ..LedgerDescription::default()
    };
    ListedSection { description, extent: Extent::from([first, end - first, 8, 90, 110, 0, 0]) }
}

fn whole(topic: &str, id: u64) -> ListedSection {
    section(topic, id, 0, 10)
}

fn changed(mut section: ListedSection, change: impl FnOnce(&mut LedgerDescription)) -> ListedSection {
    change(&mut section.description);
    section
}

fn planner(objects: Vec<(&str, Vec<ListedSection>)>) -> Planner {
    let mut planner = Planner::default();
    for (name, sections) in objects {
        planner.add("bucket", &format!("{DIRECTORY}{name}"), Content::Sections(sections));
    }
    planner
}

/// `TOPIC:LEDGER@UPLOAD` for each planned ledger.
fn ledgers(plan: &Plan) -> Vec<String> {
    let all =
        plan.topics.iter().flat_map(|(topic, ledgers)| ledgers.iter().map(move |one| (topic, one.location().unwrap())));
    all.map(|(topic, location)| format!("{}:{}@{}", topic.local(), location.ledger, location.upload.id())).collect()
}

#[test]
fn only_keys_of_the_documented_form_are_ours() {
    let key = Key::parse("a/b/east/acme/or.ders/7f.0012");
    assert_eq!(key, Some(Key { source: "a/b/east", upload: "a/b/east/acme/or.ders/7f", part: Some(12) }));
    assert_eq!(Key::parse("east/acme/orders/7f.live").map(|key| (key.source, key.part)), Some(("east", None)));
    for foreign in ["acme/orders/7f.0000", "east/acme/orders/7f.12", "east/acme/orders/7f.0000#1", "e/a/o.0000/x", "x"]
    {
        assert_eq!(Key::parse(foreign), None, "{foreign}");
    }
}

#[test]
fn the_entries_that_the_next_ledger_knows_to_be_cut_are_hidden() {
    let next = changed(whole("t", 2), |description| description.previous_entries = Some(7));
    let plan = planner(vec![("1.0000", vec![whole("t", 1), next])]).finish(&OffloadRestoreOptions::default());
    let hidden = plan.topics.values().flatten().map(|one| &one.description.topic.aborted[..]);
    assert_eq!(Vec::from_iter(hidden), [&[(7, 9)][..], &[]]);
}

#[test]
fn the_last_complete_upload_of_a_ledger_is_used_once() {
    let plan = planner(vec![
        ("a.0000", vec![section("t", 1, 0, 6)]),
        ("b.0000", vec![section("t", 1, 0, 6)]),
        ("b.0001", vec![section("t", 1, 6, 10)]),
        ("c.0000", vec![whole("t", 2), whole("u", 5)]),
        ("d.0000", vec![whole("t", 2)]),
        ("e.0000", vec![section("t", 2, 0, 4)]),
    ])
    .finish(&OffloadRestoreOptions::default());
    assert_eq!(ledgers(&plan), ["t:1@b", "t:2@d", "u:5@c"]);
    let first = plan.topics.values().next().unwrap()[0].location().unwrap();
    assert_eq!((first.upload.parts, first.part_of(6), first.is_borrowed), (2, Some(1), true));
    assert_eq!((plan.notes, plan.problems), (vec![], vec![]));
}

#[test]
fn a_ledger_with_a_missing_or_damaged_part_leaves_a_gap() {
    let mut planner = planner(vec![
        ("a.0000", vec![whole("t", 1)]),
        ("b.0000", vec![section("t", 2, 0, 3)]),
        ("b.0002", vec![section("t", 2, 6, 10)]),
        ("c.0000", vec![whole("t", 3)]),
    ]);
    planner.add("bucket", &format!("{DIRECTORY}b.0001"), Content::Damaged("has a malformed footer".to_owned()));
    let plan = planner.finish(&OffloadRestoreOptions::default());
    assert_eq!(ledgers(&plan), ["t:1@a", "t:3@c"]);
    assert!(plan.notes[0].contains("ledger 2 is skipped") && plan.notes[1].contains("gap between ledgers 1 and 3"));
    assert_eq!(plan.missing, plan.notes);
    assert_eq!(plan.problems, ["object cold/east/acme/orders/b.0001 has a malformed footer"]);
}

#[test]
fn a_compacted_topic_without_its_first_ledger_lacks_values() {
    for (compacted, first_index, missing) in [(true, 10, 1), (true, 0, 0), (false, 10, 0)] {
        let only = changed(whole("t", 1), |own| {
            own.topic.compacted = compacted;
            own.first_index = Some(first_index);
        });
        let plan = planner(vec![("a.0000", vec![only])]).finish(&OffloadRestoreOptions::default());
        assert_eq!(plan.missing.len(), missing, "{plan:?}");
    }
}

#[test]
fn deleted_ledgers_of_a_shared_object_stay_deleted() {
    let mut planner = planner(vec![("a.0000", vec![whole("t", 1), whole("u", 2)]), ("b.0000", vec![whole("v", 3)])]);
    planner.add("bucket", &format!("{DIRECTORY}a.live"), Content::Live(vec![LedgerId(2)]));
    planner.add("bucket", &format!("{DIRECTORY}b.live"), Content::Damaged(String::new()));
    let plan = planner.finish(&OffloadRestoreOptions::default());
    assert_eq!((ledgers(&plan), plan.problems.len()), (vec!["u:2@a".to_owned()], 1));
}

#[test]
fn the_newest_incarnation_and_its_partitions_win() {
    let of = |topic, id, created_ms, partitions| {
        changed(whole(topic, id), |one| {
            one.topic.created_ms = created_ms;
            one.topic.partitions = partitions;
        })
    };
    let old = vec![of("t", 1, 1, 0), of("p", 2, 1, 0), of("p-partition-3", 3, 2, 4), of("q-partition-0", 4, 1, 1)];
    let new = vec![of("t", 5, 9, 0), of("p-partition-0", 6, 9, 2), of("p-partition-2", 7, 9, 3), of("q", 8, 9, 0)];
    let separate = vec![of("t-partition-7", 9, 9, 0)];
    let plan =
        planner(vec![("a.0000", old), ("b.0000", new), ("c.0000", separate)]).finish(&OffloadRestoreOptions::default());
    assert_eq!(ledgers(&plan), ["p-partition-0:6@b", "p-partition-2:7@b", "q:8@b", "t:5@b", "t-partition-7:9@c"]);
    let partitions: Vec<_> = plan.topics.values().map(|ledgers| ledgers[0].description.topic.partitions).collect();
    assert_eq!((partitions, plan.notes.len()), (vec![3, 3, 0, 0, 0], 4));
}

#[test]
fn a_forked_history_and_a_topic_of_another_namespace_are_problems() {
    let fork = changed(whole("t", 2), |one| one.first_index = Some(10));
    let foreign = changed(whole("u", 3), |one| one.topic.name = "persistent://bank/orders/u".to_owned());
    let plan = planner(vec![("a.0000", vec![whole("t", 1), fork, foreign, whole("v", 4)])])
        .finish(&OffloadRestoreOptions::default());
    assert_eq!(ledgers(&plan), ["v:4@a"]);
    assert!(plan.problems[0].contains("does not belong there") && plan.problems[1].contains("1 and 2 overlap"));
}

#[test]
fn selectors_and_a_time_limit_the_plan() {
    let sections = vec![whole("t", 3), whole("u", 1), whole("u", 2), section("v", 4, 0, 1)];
    let only = vec![Selector::parse("acme/orders/u").unwrap()];
    let options = OffloadRestoreOptions { only, since: Some(2), ..OffloadRestoreOptions::default() };
    let plan = planner(vec![("a.0000", sections)]).finish(&options);
    assert_eq!((ledgers(&plan), plan.notes), (vec!["u:2@a".to_owned()], vec![]));
}
