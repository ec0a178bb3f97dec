//! Groups whose offsets are only in the log.

use super::tests::{Fixture, commit, join};
use crate::limits::{EMPTY_RETENTION, OFFSETS_RETENTION};
use api::group::{GroupOp, GroupReply, GroupState, Member, Partition};
use api::group_admin::{GroupPage, Selection};
use std::time::Duration;

const GROUPS: i64 = 40;

/// Each group has its number as the offset of ten topics.
fn with_abandoned_groups() -> Fixture {
    let mut f = Fixture::evicting(true);
    for number in 0..GROUPS {
        f.group = format!("abandoned-{number:02}");
        f.call(commit(&Member::default(), -1, &["a", "b", "c", "d", "e", "f", "g", "h", "i", "t"], 10 + number))
            .unwrap();
    }
    f
}

fn list(f: &mut Fixture) -> Vec<String> {
    let mut names = Vec::new();
    let mut after = Some(String::new());
    while let Some(name) = after {
        f.group = name;
        let Ok(GroupReply::Listed { groups, next }) = f.call(GroupOp::List) else { panic!("no page") };
        names.extend(groups.into_iter().map(|group| group.name));
        after = next;
    }
    names
}

fn inspect(f: &mut Fixture, selection: Selection) -> GroupPage {
    f.group = String::new();
    let Ok(GroupReply::Inspected(page)) = f.call(GroupOp::Inspect(selection)) else { panic!("no page") };
    page
}

#[test]
fn i1_after_a_load_a_group_is_served_before_all_are_counted() {
    let mut f = with_abandoned_groups();
    let bytes = f.bytes();
    f.restart();
    assert_eq!(f.coordinator.table.changed_rows(crate::rows::OFFSETS).count(), 0);
    assert_eq!((f.state().0, f.offsets()), (GroupState::Empty, vec![49; 10]));
    assert!(!f.coordinator.idle.are_counted());

    assert_eq!(list(&mut f), Vec::from_iter((0..GROUPS).map(|number| format!("abandoned-{number:02}"))));
    assert_eq!(f.bytes(), bytes);
    let page = inspect(&mut f, Selection::After("abandoned-37".to_owned()));
    assert_eq!(Vec::from_iter(page.groups.iter().map(|group| group.offsets[9].offset)), [48, 49]);
}

#[test]
fn i2_groups_expire_seven_days_after_their_last_commit() {
    let mut f = with_abandoned_groups();
    f.form(vec![join(&Member::default(), &["range"])]);
    f.advance(2 * EMPTY_RETENTION);
    f.call(commit(&Member::default(), -1, &["t"], 7)).unwrap();
    f.advance(2 * EMPTY_RETENTION);
    f.restart();
    f.advance(OFFSETS_RETENTION - 5 * EMPTY_RETENTION);
    assert_eq!(list(&mut f).len(), 40);
    f.advance(2 * EMPTY_RETENTION);
    assert_eq!(list(&mut f), ["abandoned-39"]);
    f.advance(2 * EMPTY_RETENTION);
    assert_eq!(f.coordinator.next_deadline(), None);
    f.restart();
    assert!(list(&mut f).is_empty());
}

#[test]
fn i3_a_commit_lowers_the_floor_at_once_and_a_survey_raises_it() {
    let mut f = with_abandoned_groups();
    let partition = Partition { topic: "t".to_owned(), index: 0 };
    assert_eq!(f.lowest_offsets(&partition), [(None, 10)]);

    // The running survey has passed this group.
    f.advance(Duration::from_secs(5));
    f.lowest_offsets(&partition);
    f.advance(Duration::from_millis(1));
    f.group = "abandoned-00".to_owned();
    f.call(commit(&Member::default(), -1, &["t"], 3)).unwrap();
    assert_eq!(f.lowest_offsets(&partition), [(None, 3)]);
    f.advance(Duration::from_secs(5));
    f.call(GroupOp::Delete).unwrap();
    assert_eq!(f.lowest_offsets(&partition), [(None, 3)]);
    f.advance(Duration::from_secs(5));
    assert_eq!(f.lowest_offsets(&partition), [(None, 11)]);
}

#[test]
fn idle_groups_do_not_displace_an_active_one_from_the_metrics() {
    let mut f = with_abandoned_groups();
    f.advance(2 * EMPTY_RETENTION);
    f.group = "billing".to_owned();
    f.call(commit(&Member::default(), -1, &["t"], 7)).unwrap();
    let page = inspect(&mut f, Selection::Within(3_000));
    assert_eq!(Vec::from_iter(page.groups.iter().map(|group| &group.name)), ["abandoned-00", "billing"]);
    assert_eq!(page.left_out, 39);
}
