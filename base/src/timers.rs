//! Timers: a queue for the deadlines of many state machines of one kind, and a table for a fixed set of components.

use crate::{Mono, OwnerId};
use std::collections::{BTreeMap, BTreeSet};

/// Declares an enum with one variant for each timer of a state machine, in firing order, and generates the list of them.
///
/// The owner computes its next deadline with `earliest`, and fires the timers of `ALL`, each through an exhaustive `match`. So a
/// new timer does not compile until it has both a deadline and an action.
#[macro_export]
macro_rules! timer_table {
    ($(#[$doc:meta])* enum $name:ident { $($(#[$timer_doc:meta])* $timer:ident,)+ }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        enum $name {
            $($(#[$timer_doc])* $timer,)+
        }

        impl $name {
            /// Every timer, in firing order.
            const ALL: &'static [Self] = &[$(Self::$timer,)+];

            /// The earliest deadline of all timers. This runs after every batch of inputs, so it is unrolled: with a constant
            /// argument, the compiler removes the `match` in `deadline_of`.
            #[inline]
            fn earliest(deadline_of: impl Fn(Self) -> Option<$crate::Mono>) -> Option<$crate::Mono> {
                let next = None;
                $(let next = $crate::earliest(next, deadline_of(Self::$timer));)+
                next
            }
        }
    };
}

/// Deadlines by owner and by time.
#[derive(Debug)]
pub struct Timers<K = OwnerId> {
    by_owner: BTreeMap<K, Mono>,
    queue: BTreeSet<(Mono, K)>,
}

impl<K> Default for Timers<K> {
    fn default() -> Self {
        Self { by_owner: BTreeMap::new(), queue: BTreeSet::new() }
    }
}

impl<K: Copy + Ord> Timers<K> {
    pub fn get(&self, owner: K) -> Option<Mono> {
        self.by_owner.get(&owner).copied()
    }

    /// The owners whose deadlines are at or before `now`, earliest first.
    pub fn due(&self, now: Mono) -> impl Iterator<Item = K> + '_ {
        self.queue.iter().take_while(move |(at, _)| *at <= now).map(|(_, owner)| *owner)
    }

    /// Replaces the owner's deadline.
    pub fn set(&mut self, owner: K, deadline: Option<Mono>) {
        let old = self.by_owner.get(&owner).copied();
        if old == deadline {
            return;
        }
        if let Some(old) = old {
            self.queue.remove(&(old, owner));
        }
        match deadline {
            Some(at) => {
                self.by_owner.insert(owner, at);
                self.queue.insert((at, owner));
            }
            None => {
                self.by_owner.remove(&owner);
            }
        }
    }

    pub fn next(&self) -> Option<Mono> {
        self.queue.first().map(|(at, _)| *at)
    }

    /// Takes one owner whose deadline is at or before `now`; its owner sets a new one after handling it.
    pub fn pop_due(&mut self, now: Mono) -> Option<K> {
        let (at, owner) = self.queue.first().copied()?;
        if at > now {
            return None;
        }
        self.queue.pop_first();
        self.by_owner.remove(&owner);
        Some(owner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    timer_table! {
        enum Timer {
            Idle,
            Late,
            Early,
        }
    }

    #[test]
    fn a_table_lists_its_timers_in_order_and_finds_the_earliest_deadline() {
        assert_eq!(Timer::ALL, [Timer::Idle, Timer::Late, Timer::Early]);
        let deadline_of = |timer| match timer {
            Timer::Idle => None,
            Timer::Late => Some(Mono(9)),
            Timer::Early => Some(Mono(4)),
        };
        assert_eq!(Timer::earliest(deadline_of), Some(Mono(4)));
        assert_eq!(Timer::earliest(|_| None), None);
    }

    #[test]
    fn deadlines_come_in_order_and_can_be_moved() {
        let mut timers = Timers::default();
        timers.set(OwnerId(1), Some(Mono(10)));
        timers.set(OwnerId(2), Some(Mono(5)));
        timers.set(OwnerId(2), Some(Mono(20)));
        assert_eq!(timers.next(), Some(Mono(10)));
        assert_eq!(timers.pop_due(Mono(9)), None);
        assert_eq!(timers.pop_due(Mono(30)), Some(OwnerId(1)));
        timers.set(OwnerId(2), None);
        assert_eq!(timers.pop_due(Mono(30)), None);
    }
}
