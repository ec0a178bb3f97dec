//! The health check over bookies and metadata that answer, hang and fail.

use super::*;
use crate::admin_command::AdminCommand;
use crate::bed::{Bed, options};

fn said(replies: Vec<AdminReply>) -> Vec<String> {
    let word = |reply| if let AdminReply::Failed(failure) = reply { failure.reason } else { "ok".to_owned() };
    replies.into_iter().map(word).collect()
}

/// A check for which no earlier verdict holds.
fn check(bed: &mut Bed) -> Vec<String> {
    bed.pass(VERDICT_HOLDS);
    said(bed.command(AdminCommand::CheckHealth))
}

#[test]
fn i1_checks_share_one_entry_which_is_read_from_the_bookie() {
    let mut bed = Bed::new(options(), |_| ());
    bed.hold_storage = true;
    (0..WAITERS_MAX).for_each(|_| assert!(bed.command(AdminCommand::CheckHealth).is_empty()));
    assert!(check(&mut bed)[0].contains("wait already"), "I2");
    bed.release_storage_at_once();
    assert_eq!(said(bed.replies()), ["ok"; WAITERS_MAX]);
    assert_eq!(said(bed.command(AdminCommand::CheckHealth)), ["ok"]);
    assert_eq!(check(&mut bed), ["ok"]);
    let (_, log) = bed.broker.health.log.as_mut().unwrap();
    assert_eq!((log.total_entries(), log.take_read_counts().miss_entries), (2, 2));
}

#[test]
fn i2_what_keeps_a_message_from_being_stored_is_said_and_passes() {
    let mut bed = Bed::new(options(), |_| ());
    bed.no_meta = true;
    assert!(check(&mut bed)[0].contains("metadata"));
    (bed.no_meta, bed.hold_storage) = (false, true);
    assert!(check(&mut bed).is_empty());
    bed.pass(PROBE_TIME_MAX);
    assert!(said(bed.replies())[0].contains("within 10 s"));
    assert!(check(&mut bed).is_empty());
    bed.broker.set_apart(bed.now, true);
    assert_eq!(said(bed.command(AdminCommand::CheckHealth)), [APART; 2], "who waited is told at once");
    bed.release_storage();
    assert_eq!(check(&mut bed), ["ok"]);
    bed.set_disk_full(true);
    assert_eq!(check(&mut bed), [LOG_FULL]);
    bed.set_disk_full(false);
    bed.fence();
    assert_eq!(check(&mut bed), ["ok"]);
    bed.command(AdminCommand::Stop { bundles_per_s: None });
    assert!(!bed.stopped, "the answer leaves first");
    assert_eq!(check(&mut bed), ["the server is stopping"]);
    assert!(bed.stopped);
}

#[test]
fn i3_neither_hours_nor_restarts_leave_anything_behind() {
    let mut bed = Bed::new(options(), |_| ());
    for round in 1..200 {
        if round % 70 == 0 {
            bed.restart();
        }
        assert_eq!(check(&mut bed), ["ok"]);
        bed.pass(Duration::from_secs(59));
        assert!(bed.storage.stored_ledgers().len() <= 2, "round {round}");
    }
    bed.pass(LEDGER_AGE_MAX * 2);
    assert_eq!((bed.storage.stored_ledgers().len(), bed.meta.iter_prefix(keys::LEDGERS).count()), (0, 0));
    assert_eq!(bed.broker.health.next_deadline(), None);
}
