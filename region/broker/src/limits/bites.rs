//! Which limits have made each tenant wait lately, for whoever asks why it is slow.
//!
//! **Invariants**
//! - I1  a tenant has at most [`BITES_MAX`] of them; the one that ended the longest ago makes room.
//!
//! **Not here**  Their values and remedies, in words (`quotas`).

use base::{Mono, Now, TenantName, TopicName};
use std::collections::BTreeMap;
use std::time::Duration;
use tenancy::Level;

pub(crate) const BITES_MAX: usize = 16;
/// A limit that has let everything pass for so long bites anew.
pub(crate) const OVER_AFTER: Duration = Duration::from_secs(5);
const REMEMBERED_FOR: Duration = Duration::from_secs(300);

/// Whose rate it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Place {
    Node,
    Group,
    Tenant,
    Namespace,
    Topic,
    /// One producer or subscription.
    Client,
}

impl From<Level> for Place {
    fn from(level: Level) -> Self {
        match level {
            Level::Tenant => Self::Tenant,
            Level::Namespace => Self::Namespace,
            Level::Topic => Self::Topic,
        }
    }
}

/// A limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bitten {
    Publish(Place),
    Dispatch(Place),
    Share,
    Backlog,
    Stored,
    Lookups,
    Connects,
}

impl Bitten {
    pub(crate) fn place(self) -> Place {
        match self {
            Self::Publish(place) | Self::Dispatch(place) => place,
            Self::Share | Self::Stored | Self::Lookups | Self::Connects => Place::Tenant,
            Self::Backlog => Place::Topic,
        }
    }
}

/// One limit, from when it began to bite.
#[derive(Debug)]
pub(crate) struct Bite {
    pub what: Bitten,
    /// The first that it met.
    pub topic: TopicName,
    pub since_ms: u64,
    /// The end of the last wait.
    pub until: Mono,
    pub times: u64,
    pub longest: Duration,
}

impl Bite {
    fn is(&self, what: Bitten, topic: &TopicName) -> bool {
        self.what == what
            && match what.place() {
                Place::Node | Place::Tenant => true,
                Place::Group | Place::Namespace => self.topic.namespace() == topic.namespace(),
                Place::Topic | Place::Client => self.topic == *topic,
            }
    }
}

/// Those of all tenants.
#[derive(Debug, Default)]
pub(crate) struct Bites(BTreeMap<TenantName, Vec<Bite>>);

impl Bites {
    /// Somebody of this topic waits until then, or is refused.
    pub(crate) fn note(&mut self, now: Now, topic: &TopicName, what: Bitten, until: Mono) {
        let (bites, wait) = (self.0.entry(topic.tenant().clone()).or_default(), until.since(now.mono));
        bites.retain(|bite| !bite.is(what, topic) || now.mono < bite.until + OVER_AFTER);
        if let Some(bite) = bites.iter_mut().find(|bite| bite.is(what, topic)) {
            bite.times += 1;
            (bite.until, bite.longest) = (bite.until.max(until), bite.longest.max(wait));
            return;
        }
        if bites.len() >= BITES_MAX {
            bites.sort_by_key(|bite| bite.until);
            bites.remove(0);
        }
        bites.push(Bite { what, topic: topic.clone(), since_ms: now.wall_ms, until, times: 1, longest: wait });
        assert!(bites.len() <= BITES_MAX, "Bites I1");
    }

    pub(crate) fn of(&self, tenant: &TenantName) -> &[Bite] {
        self.0.get(tenant).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn forget_old(&mut self, now: Mono) {
        self.0.retain(|_, bites| {
            bites.retain(|bite| now < bite.until + REMEMBERED_FOR);
            !bites.is_empty()
        });
    }
}
