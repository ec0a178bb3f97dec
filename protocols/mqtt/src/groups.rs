//! Shared subscriptions. A group has its own queue and lends messages only to connected members, so none waits for a member that
//! is offline. It exists while it has members, and their subscription rows store its id.

use base::FixedMap;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Bound;
use std::sync::Arc;

#[derive(Default)]
pub(crate) struct Group {
    pub(crate) name: Arc<str>,
    pub(crate) members: usize,
    /// The connected members, by their Maximum Packet Size.
    pub(crate) connected: BTreeSet<(usize, u64)>,
    /// The queue is durable while there is one.
    pub(crate) persistent: BTreeSet<u64>,
    /// Members that may have room for a message.
    pub(crate) available: BTreeSet<u64>,
    last_chosen: u64,
    is_ready: bool,
}

/// A session, and the name of its group.
type Membership = (u64, Arc<str>);

/// What a borrowing shard has to tell the lender.
#[derive(Default)]
struct Memberships {
    all: BTreeSet<Membership>,
    changed: BTreeSet<Membership>,
    /// All from this one on count as changed.
    unlisted_from: Option<Membership>,
}

#[derive(Default)]
pub(crate) struct Groups {
    memberships: Option<Memberships>,
    groups: FixedMap<u64, Group>,
    by_name: BTreeMap<Arc<str>, u64>,
    /// Groups that may have both a message and a member for it.
    ready: VecDeque<u64>,
}

impl Groups {
    pub(crate) fn new(is_borrower: bool) -> Self {
        Self { memberships: is_borrower.then(Memberships::default), ..Self::default() }
    }

    pub(crate) fn mark_changed(&mut self, id: u64, session: u64) {
        if let Some(memberships) = &mut self.memberships {
            memberships.changed.extend(self.groups.get(&id).map(|group| (session, group.name.clone())));
        }
    }

    pub(crate) fn mark_all_changed(&mut self) {
        if let Some(Memberships { all, changed, unlisted_from }) = &mut self.memberships {
            changed.clear();
            *unlisted_from = all.first().cloned();
        }
    }

    pub(crate) fn pop_changed(&mut self) -> Option<Membership> {
        let Memberships { all, changed, unlisted_from } = self.memberships.as_mut()?;
        let Some(next) = unlisted_from.take() else { return changed.pop_first() };
        *unlisted_from = all.range((Bound::Excluded(next.clone()), Bound::Unbounded)).next().cloned();
        changed.remove(&next);
        Some(next)
    }

    pub(crate) fn len(&self) -> usize {
        self.groups.len()
    }

    pub(crate) fn get(&self, id: u64) -> Option<&Group> {
        self.groups.get(&id)
    }

    pub(crate) fn find(&self, name: &str) -> Option<u64> {
        self.by_name.get(name).copied()
    }

    /// Adds a disconnected member, and returns whether the group is new.
    pub(crate) fn join(&mut self, id: u64, name: &Arc<str>, session: u64, is_persistent: bool) -> bool {
        let group = self.groups.entry(id).or_insert_with(|| Group { name: name.clone(), ..Group::default() });
        self.by_name.insert(name.clone(), id);
        group.persistent.extend(is_persistent.then_some(session));
        group.members += 1;
        if let Some(memberships) = &mut self.memberships {
            memberships.all.insert((session, name.clone()));
        }
        group.members == 1
    }

    /// Removes a disconnected member, and returns whether the group has ended.
    pub(crate) fn leave(&mut self, id: u64, session: u64) -> bool {
        self.mark_changed(id, session);
        let Some(group) = self.groups.get_mut(&id) else { return false };
        group.persistent.remove(&session);
        group.members -= 1;
        if let Some(memberships) = &mut self.memberships {
            memberships.all.remove(&(session, group.name.clone()));
        }
        if group.members > 0 {
            return false;
        }
        self.by_name.remove(&group.name);
        self.groups.remove(&id);
        true
    }

    pub(crate) fn set_connected(&mut self, id: u64, session: u64, packet_bytes_max: usize, is_connected: bool) {
        let Some(group) = self.groups.get_mut(&id) else { return };
        if is_connected {
            group.connected.insert((packet_bytes_max, session));
        } else {
            group.connected.remove(&(packet_bytes_max, session));
        }
        self.set_available(id, session, is_connected);
        self.mark_changed(id, session);
    }

    pub(crate) fn set_available(&mut self, id: u64, session: u64, is_available: bool) {
        let Some(group) = self.groups.get_mut(&id) else { return };
        if is_available {
            group.available.insert(session);
        } else {
            group.available.remove(&session);
        }
        self.wake(id);
    }

    /// The next available member, in rotation.
    pub(crate) fn choose(&mut self, id: u64) -> Option<u64> {
        let group = self.groups.get_mut(&id)?;
        let later = group.available.range((Bound::Excluded(group.last_chosen), Bound::Unbounded));
        group.last_chosen = *later.chain(&group.available).next()?;
        Some(group.last_chosen)
    }

    pub(crate) fn wake(&mut self, id: u64) {
        if let Some(group) = self.groups.get_mut(&id).filter(|group| !group.is_ready) {
            group.is_ready = true;
            self.ready.push_back(id);
        }
    }

    pub(crate) fn has_ready(&self) -> bool {
        !self.ready.is_empty()
    }

    pub(crate) fn pop_ready(&mut self) -> Option<u64> {
        let id = self.ready.pop_front()?;
        self.groups.entry(id).and_modify(|group| group.is_ready = false);
        Some(id)
    }
}
