//! Tests of the owner's annotation, and of how metering holds back trimming.

use super::fixture::{TestLog, options};
use crate::ManagedOptions;
use base::Position;

#[test]
fn an_annotation_is_as_durable_as_its_ack_across_summaries_and_snapshots() {
    let mut rig = TestLog::new(ManagedOptions { summary_every: 3, cursor_log_bytes_max: 300, ..options() });
    let positions = rig.add(0..40);
    rig.cursor("s", Position::EARLIEST);
    for (number, position) in positions.iter().enumerate() {
        let id = rig.by_name("s");
        let ctx = rig.next_ctx();
        let before = rig.log.cursors().durable_annotation().map(str::to_owned);
        rig.log.hold_records();
        rig.log.ack_up_to(rig.now, id, *position, None, ctx, &mut rig.fx);
        rig.log.release_records(rig.now, Some(number.to_string()), &mut rig.fx);
        assert_eq!(rig.log.cursors().durable_annotation(), before.as_deref());
        assert_eq!(rig.result(ctx), Ok(()));
        assert_eq!(rig.log.cursors().durable_annotation(), Some(number.to_string().as_str()));
        if number % 7 == 3 {
            // Write a record without an annotation, so that the snapshot must carry it over.
            rig.reopen();
            rig.cursor(&number.to_string(), Position::EARLIEST);
            rig.reopen();
            assert_eq!(rig.log.cursors().durable_annotation(), Some(number.to_string().as_str()));
        }
    }
}

#[test]
fn unmetered_entries_are_not_trimmed() {
    let mut rig = TestLog::new(options());
    rig.log.hold_trim(rig.now, crate::TrimHolder::Usage, Position::EARLIEST, &mut rig.fx);
    let id = rig.cursor("s", Position::EARLIEST);
    let positions = rig.add(0..10);
    rig.ack_up_to(id, positions[9]).unwrap();
    assert_eq!(rig.log.chain().entries(), 10);
    rig.log.hold_trim(rig.now, crate::TrimHolder::Usage, positions[5], &mut rig.fx);
    rig.drive();
    assert_eq!(rig.log.chain().first(), positions[4]);
}
