//! Tests of the health check with bookies and metadata that respond, hang and fail.

use super::*;
use crate::fixture::{TestBroker, options};
use api::admin_command::AdminCommand;

fn results(replies: Vec<AdminReply>) -> Vec<String> {
    let text = |reply| if let AdminReply::Failed(failure) = reply { failure.reason } else { "ok".to_owned() };
    replies.into_iter().map(text).collect()
}

/// Runs a check after the cached result has expired.
fn check(fixture: &mut TestBroker) -> Vec<String> {
    fixture.advance(RESULT_TTL);
    results(fixture.command(AdminCommand::CheckHealth))
}

#[test]
fn i1_checks_share_one_entry_which_is_read_from_the_bookie() {
    let mut fixture = TestBroker::new(options(), |_| ());
    fixture.hold_storage = true;
    (0..WAITERS_MAX).for_each(|_| assert!(fixture.command(AdminCommand::CheckHealth).is_empty()));
    assert!(check(&mut fixture)[0].contains("already waiting"), "I2");
    fixture.release_storage_at_once();
    assert_eq!(results(fixture.replies()), ["ok"; WAITERS_MAX]);
    assert_eq!(results(fixture.command(AdminCommand::CheckHealth)), ["ok"]);
    assert_eq!(check(&mut fixture), ["ok"]);
    let (_, log) = fixture.broker.health.log.as_mut().unwrap();
    assert_eq!((log.chain().entries(), log.read_path_mut().take_counts().miss_entries), (2, 2));
}

#[test]
fn i2_storage_failures_are_reported_and_recover() {
    let mut fixture = TestBroker::new(options(), |_| ());
    fixture.meta_unavailable = true;
    assert!(check(&mut fixture)[0].contains("metadata"));
    fixture.meta_unavailable = false;
    fixture.hold_storage = true;
    assert!(check(&mut fixture).is_empty());
    fixture.advance(PROBE_TIME_MAX);
    assert!(results(fixture.replies())[0].contains("within 10 s"));
    assert!(check(&mut fixture).is_empty());
    fixture.broker.set_isolated(fixture.now, true);
    assert_eq!(results(fixture.command(AdminCommand::CheckHealth)), [ISOLATED; 2], "waiters are answered at once");
    fixture.release_storage();
    assert_eq!(check(&mut fixture), ["ok"]);
    fixture.set_disk_full(true);
    assert_eq!(check(&mut fixture), [LOG_FULL]);
    fixture.set_disk_full(false);
    fixture.fence();
    assert_eq!(check(&mut fixture), ["ok"]);
    fixture.command(AdminCommand::Stop { bundles_per_s: None });
    assert!(!fixture.stopped, "the reply is sent first");
    assert_eq!(check(&mut fixture), ["the server is stopping"]);
    assert!(fixture.stopped);
}

#[test]
fn i3_neither_hours_nor_restarts_leave_anything_behind() {
    let mut fixture = TestBroker::new(options(), |_| ());
    for round in 1..200 {
        if round % 70 == 0 {
            fixture.restart();
        }
        assert_eq!(check(&mut fixture), ["ok"]);
        fixture.advance(Duration::from_secs(59));
        assert!(fixture.storage.stored_ledgers().len() <= 2, "round {round}");
    }
    fixture.advance(LEDGER_AGE_MAX * 2);
    assert_eq!((fixture.storage.stored_ledgers().len(), fixture.meta.iter_prefix(keys::LEDGERS).count()), (0, 0));
    assert_eq!(fixture.broker.health.next_deadline(), None);
}
