//! Tests of format negotiation (I7).

use super::{Fixture, at, entry, now};
use crate::formats::announcement;
use crate::{Forward, LinkAlarm, LinkEntry, LinkHealth};
use ::entry::{EntryFormat, FormatSet};
use base::{EntryData, Position};

/// Entries 0 to 2, of which the second is in the plain format.
fn entries() -> Vec<LinkEntry> {
    let data = EntryData::new(vec![1, EntryFormat::Plain.number()].into(), "body".into());
    vec![entry(0, Forward::Yes), LinkEntry { data, ..entry(1, Forward::Yes) }, entry(2, Forward::Yes)]
}

fn announce(fixture: &mut Fixture, link: u64) {
    fixture.sender.handle_frame(now(2), &announcement(link, FormatSet::of_data_format(5)), &mut fixture.fx);
}

#[test]
fn an_entry_waits_until_its_format_is_announced_in_this_attempt() {
    let mut fixture = Fixture::streaming(2, 1_000);
    let link = fixture.link();
    fixture.complete_read(entries());
    assert_eq!(fixture.sent(), [(Position::EARLIEST, at(0))]);
    announce(&mut fixture, link - 1);
    assert_eq!(fixture.read(), None);
    announce(&mut fixture, link);
    fixture.complete_read(entries().split_off(1));
    assert_eq!(fixture.sent(), [(at(0), at(1)), (at(1), at(2))]);
    // The remote may have been rolled back.
    fixture.sender.handle_connected(now(3), &mut fixture.fx);
    fixture.opened(1_000);
    fixture.complete_read(entries());
    assert_eq!(fixture.sent(), [(Position::EARLIEST, at(0))]);
}

#[test]
fn a_link_to_an_older_region_keeps_the_entry_and_reports_why_it_waits() {
    let mut fixture = Fixture::streaming(2, 1_000);
    fixture.complete_read(entries());
    fixture.ack(1, 0);
    let later = now(600_000);
    fixture.sender.on_deadline(later, &mut fixture.fx);
    let alarm = LinkAlarm::FormatUnsupported { format: 2 };
    assert_eq!(fixture.sender.health(later), LinkHealth::Unhealthy(alarm.to_string()));
    assert_eq!((fixture.alarms(), fixture.sender.resume().mark_delete), (vec![alarm], at(0)));
}
