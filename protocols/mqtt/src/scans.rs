//! The subscriptions of a session that have yet to get their retained messages.
//!
//! A persistent session stores the cursor of each. It is committed by the same checkpoint as the entries that it has passed, so a
//! restart neither skips nor repeats a retained message.

use crate::retained::Cursor;
use crate::rows::Table;
use crate::subscriptions::Subscription;
use std::collections::BTreeMap;
use std::sync::Arc;

pub(crate) fn key(session: u64, name: &str) -> Vec<u8> {
    Table::Scans.key_with(session, name.as_bytes())
}

#[derive(Default)]
pub(crate) struct Scans(Option<Box<PendingScans>>);

#[derive(Default)]
struct PendingScans {
    /// With the filter, because restored scans can share a place.
    by_place: BTreeMap<(u64, Arc<str>), (Arc<Subscription>, Cursor)>,
    places: BTreeMap<Arc<str>, u64>,
}

impl Scans {
    pub(crate) fn start(&mut self, subscription: Arc<Subscription>, cursor: Cursor) {
        self.remove(&subscription.name);
        let scans = self.0.get_or_insert_default();
        scans.places.insert(subscription.name.clone(), cursor.place);
        scans.by_place.insert((cursor.place, subscription.name.clone()), (subscription, cursor));
    }

    pub(crate) fn first(&mut self) -> Option<(Arc<Subscription>, &mut Cursor)> {
        let (subscription, cursor) = self.0.as_mut()?.by_place.values_mut().next()?;
        Some((subscription.clone(), cursor))
    }

    pub(crate) fn cursor(&self, name: &Arc<str>) -> Option<&Cursor> {
        let scans = self.0.as_ref()?;
        scans.by_place.get(&(*scans.places.get(name)?, name.clone())).map(|(_, cursor)| cursor)
    }

    pub(crate) fn remove(&mut self, name: &str) {
        if let Some(scans) = &mut self.0
            && let Some((name, place)) = scans.places.remove_entry(name)
        {
            scans.by_place.remove(&(place, name));
        }
        self.0.take_if(|scans| scans.places.is_empty());
    }
}
