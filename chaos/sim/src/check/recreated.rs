//! Checks that a replicated subscription that is deleted and recreated inherits no acknowledgement.
//!
//! **Out of scope**  That the last incarnation gets everything (`replicas`), and is replicated despite the deletions (`moved`).

use super::{Violation, ViolationKind};
use crate::history::{AUDIT, History, Message, SubKey, is_incarnation};
use base::Position;
use std::collections::{BTreeMap, BTreeSet};

/// Each incarnation is Exclusive and starts at the earliest message: what it gets is a prefix of the log.
pub(super) fn check_incarnations(history: &History, found: &mut Vec<Violation>) {
    // By message, since the ids of a replicated subscription may differ from the positions in the log.
    let mut got: BTreeMap<&SubKey, BTreeMap<Position, &[Message]>> = BTreeMap::new();
    for delivered in history.delivered.iter().filter(|one| one.sub.name == AUDIT || is_incarnation(&one.sub.name)) {
        got.entry(&delivered.sub).or_default().insert(delivered.position, &delivered.messages);
    }
    for (sub, own) in got.iter().filter(|(sub, _)| is_incarnation(&sub.name)) {
        let own: BTreeSet<&[Message]> = own.values().copied().collect();
        let Some(log) = got.get(&SubKey { name: AUDIT.to_owned(), ..(*sub).clone() }) else { continue };
        let mut before_last = log.values().rev().skip_while(|entry| !own.contains(**entry));
        if let Some(skipped) = before_last.find(|entry| !own.contains(**entry)) {
            found.push(Violation::new(ViolationKind::Lost, format!("{sub:?} was new, and skipped {skipped:?}")));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::{Delivered, incarnation};
    use base::LedgerId;

    fn violations(second_incarnation: &[i64]) -> usize {
        let deliveries =
            [(AUDIT.to_owned(), &[0, 1, 2, 3][..]), (incarnation(0), &[0, 1]), (incarnation(1), second_incarnation)];
        let mut history = History::default();
        for (name, entries) in deliveries {
            history.delivered.extend(entries.iter().map(|entry| Delivered {
                sub: SubKey { region: 0, topic: "t".to_owned(), name: name.clone() },
                session: 0,
                position: Position::new(LedgerId(1), *entry),
                messages: vec![Message { producer: 0, number: entry.unsigned_abs() }],
                redelivery: 0,
                absent: Vec::new(),
                step: 0,
                boot: 0,
            }));
        }
        let mut found = Vec::new();
        check_incarnations(&history, &mut found);
        found.len()
    }

    #[test]
    fn an_incarnation_that_skips_what_an_earlier_one_got_is_found() {
        assert_eq!([&[0, 1, 2][..], &[2, 3], &[0, 2]].map(violations), [0, 1, 1]);
    }
}
