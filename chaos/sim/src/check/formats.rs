//! Checks that entries keep their format: a backup reader gets exactly the bytes that were published, in every region.

use super::{Violation, ViolationKind};
use crate::history::History;

pub(super) fn check_formats(history: &History, found: &mut Vec<Violation>) {
    for read in &history.stored_reads {
        let is_intact = match history.plain_bodies.get(&read.first.producer) {
            Some(published) => published.contains(&read.body),
            None => entry::tagged::read_tag(&read.body).is_none(),
        };
        if !is_intact {
            let text = format!("{:?}: the entry of {:?} is not stored as it was published", read.sub, read.first);
            found.push(Violation::new(ViolationKind::Format, text));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{AUDIT, Message, StoredRead, SubKey};
    use bytes::Bytes;
    use entry::{EntryFormat, tagged};

    #[test]
    fn a_converted_a_changed_and_a_wrongly_tagged_entry_are_found() {
        let plain = |text: &'static str| tagged::tag(EntryFormat::Plain, 1, &Bytes::from(text));
        let violations = |producer, body| {
            let sub = SubKey { region: 1, topic: "t".into(), name: AUDIT.into() };
            let stored_reads = vec![StoredRead { sub, first: Message { producer, number: 0 }, body }];
            let history =
                History { plain_bodies: [(0, [plain("a")].into())].into(), stored_reads, ..History::default() };
            let mut found = Vec::new();
            check_formats(&history, &mut found);
            found.len()
        };
        assert_eq!([violations(0, plain("a")), violations(1, "a".into())], [0, 0]);
        assert_eq!([violations(0, "a".into()), violations(0, plain("b")), violations(1, plain("a"))], [1, 1, 1]);
    }
}
