//! The condition on the owner's metadata record that every change of a log carries.

use super::fixture::{TestLog, data, options};
use crate::{ManagedEffect, ManagedEvent, ManagedLedger, ManagedOptions, OpenError, OpenMode};
use base::{Effects, LedgerId, OwnerId, Position};
use meta_api::{Compare, MetaRequest, MetaResponse, Write};

/// Options whose guard is the version of a record elsewhere in the metadata.
fn guarded(rig: &mut TestLog) -> (ManagedOptions, MetaRequest) {
    let key = "/owners/x".to_owned();
    let put = || Write::Put { key: key.clone(), value: "owner".into() };
    let change = MetaRequest::Txn { compare: Vec::new(), writes: vec![put()] };
    let (response, _) = rig.storage.meta().apply(&change);
    let MetaResponse::Committed { revision } = response else { panic!("{response:?}") };
    let guard = Some(Compare::Version { key, version: revision });
    (ManagedOptions { guard, ..options() }, change)
}

#[test]
fn i4_an_owner_whose_guard_fails_changes_nothing_and_is_fenced() {
    let mut rig = TestLog::new(options());
    let (guarded, change) = guarded(&mut rig);
    let open = |rig: &mut TestLog| {
        let mut fx = Effects::new();
        let nodes = rig.storage.nodes();
        let mode = OpenMode::CreateIfAbsent;
        let mut log =
            ManagedLedger::open(OwnerId(60), "/ml/guarded".into(), mode, guarded.clone(), nodes, rig.now, &mut fx);
        let events = rig.storage.drive(rig.now, &mut log, &mut fx);
        (log, events)
    };
    let (mut log, events) = open(&mut rig);
    assert!(matches!(events[..], [ManagedEvent::Opened { .. }]), "{events:?}");
    rig.storage.meta().apply(&change);
    let mut fx = Effects::new();
    log.add(rig.now, 1, data(1), &mut fx).unwrap();
    let events = rig.storage.drive(rig.now, &mut log, &mut fx);
    assert!(matches!(events.last(), Some(ManagedEvent::Fenced { .. })), "I4: {events:?}");
    let (_, events) = open(&mut rig);
    let superseded =
        |event: &ManagedEvent| matches!(event, ManagedEvent::OpenFailed { error: OpenError::Superseded { .. } });
    assert!(events.iter().any(superseded), "I4: {events:?}");
}

#[test]
fn a_change_that_was_sent_with_a_replaced_guard_is_sent_again() {
    let mut rig = TestLog::new(options());
    let (before, _) = guarded(&mut rig);
    let mut fx = Effects::new();
    let nodes = rig.storage.nodes();
    let mode = OpenMode::CreateIfAbsent;
    let mut log = ManagedLedger::open(OwnerId(60), "/ml/guarded".into(), mode, before, nodes, rig.now, &mut fx);
    rig.storage.drive(rig.now, &mut log, &mut fx);
    log.add(rig.now, 1, data(1), &mut fx).unwrap();
    let Some(id) = fx.take().into_iter().find_map(|effect| match effect {
        ManagedEffect::NeedLedgerId { id } => Some(id),
        _ => None,
    }) else {
        panic!("the first entry needs a ledger")
    };
    log.handle_ledger_id(rig.now, id, LedgerId(1000), &mut fx);
    let (after, _) = guarded(&mut rig);
    log.context_mut().set_guard(after.guard.unwrap());
    let mut events = rig.storage.drive(rig.now, &mut log, &mut fx);
    assert_eq!(log.chain().entries_after(Position::EARLIEST), 0, "the first attempt had the old guard");
    log.on_deadline(rig.now, &mut fx);
    events.extend(rig.storage.drive(rig.now, &mut log, &mut fx));
    assert!(!events.iter().any(|event| matches!(event, ManagedEvent::Fenced { .. })), "{events:?}");
    assert_eq!(log.chain().entries_after(Position::EARLIEST), 1, "{events:?}");
}
