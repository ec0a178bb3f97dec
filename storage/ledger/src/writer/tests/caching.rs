//! Tests of confirmations before the fsync.

use super::*;

/// Entry 0 is durable, and entry 1 is confirmed from the page caches of bookies 1 and 2.
fn with_unsynced(mut setup: Setup) -> Setup {
    for entry in [0, 1] {
        setup.writer.add(ms(0), entry, EntryData::default(), true, &mut setup.fx).unwrap();
        for from in [1, 2] {
            setup.respond(1, from, entry.cast_signed(), AddOutcome::Written);
        }
    }
    assert!(setup.confirmed().is_empty(), "I1: the first entry");
    for from in [1, 2] {
        setup.stored(from, 0);
    }
    assert_eq!((setup.confirmed(), setup.writer.last_confirmed()), (vec![0, 1], EntryId(0)));
    setup
}

#[test]
fn i1_an_uncached_entry_and_the_close_wait_for_all_earlier_fsyncs() {
    let mut setup = with_unsynced(Setup::new(2, 2, 2, 0));
    setup.add(1, 2);
    for from in [1, 2] {
        setup.stored(from, 2);
    }
    assert!(setup.confirmed().is_empty());
    setup.writer.close(ms(1), &mut setup.fx);
    setup.stored(1, 1);
    assert_eq!(setup.seen(), [Seen::Sync, Seen::Sync]);
    setup.stored(2, 1);
    assert!(matches!(setup.seen()[..], [Seen::Event(WriterEvent::Confirmed { ctx: 2, .. }), Seen::Cas { .. }]));
}

#[test]
fn i2_a_new_fragment_starts_after_the_confirmed_entries_once_they_are_durable() {
    let mut setup = with_unsynced(Setup::new(2, 2, 2, 1));
    setup.writer.set_available(ms(1), nodes(&[1, 3]), &mut setup.fx);
    assert_eq!(setup.seen(), [Seen::Sync, Seen::Sync]);
    setup.stored(1, 1);
    let proposed = setup.respond_metadata(2, MetadataOutcome::Committed { version: 2 }).unwrap();
    assert_eq!((proposed.last_fragment().first_entry, proposed.unchecked), (EntryId(2), true));
}

#[test]
fn a_fence_reports_only_unconfirmed_entries_as_unknown() {
    let mut setup = with_unsynced(Setup::new(3, 3, 2, 0));
    setup.add(1, 2);
    setup.respond(1, 1, 2, AddOutcome::Fenced);
    assert_eq!(setup.seen().pop(), Some(Setup::fenced(&[2])));
}
