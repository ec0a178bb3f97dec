//! Charges each tenant for its metadata records (ADR 0048): every shard for its view, and the first shard also for the store.
//!
//! **Tests**  `chaos/live/python/services/tenant_accounts.py`.

use base::{FixedMap, Mono, TenantName};
use meta_api::{MetaEvent, Write};
use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use tenancy::accounts::{Accounts, Charge, Growth, GrowthRefusal, MemoryKind};
use tenancy::keys::{ACLS, NAMESPACES, PARTITIONED, SCHEMAS, TOPIC_POLICIES, TOPICS, USERS};

/// Roughly the memory of a record besides its bytes, and of each string in a parsed one.
const RECORD_BYTES: usize = 128;
const STRING_BYTES: usize = 40;
/// A record may always grow to this size, so that a full tenant can set the policies that free memory, and rotate secrets.
const VALUE_BYTES_MIN: usize = 4 << 10;

#[derive(Debug)]
struct Records {
    /// By the hash of the key, because the keys would take as much memory as many records do.
    sizes: FixedMap<u64, usize>,
    bytes: usize,
    charge: Charge,
}

/// The records that one shard has seen.
#[derive(Debug, Default)]
pub struct MetadataMemory {
    by_tenant: BTreeMap<TenantName, Records>,
    has_store: bool,
}

/// The family and the tenant of a key that is charged.
fn classify(key: &str) -> Option<(&'static str, TenantName)> {
    let mut families = [NAMESPACES, USERS, ACLS, SCHEMAS, TOPICS, PARTITIONED, TOPIC_POLICIES].into_iter();
    families.find_map(|family| Some((family, TenantName::parse(key.strip_prefix(family)?.split('/').next()?).ok()?)))
}

fn hash(key: &str) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(key)
}

impl MetadataMemory {
    fn estimate(&self, family: &str, key: &str, value: &[u8]) -> usize {
        let stored = RECORD_BYTES + key.len() + value.len();
        let parsed = || stored + value.iter().filter(|byte| **byte == b'"').count() / 2 * STRING_BYTES;
        let view = match family {
            SCHEMAS => stored,
            NAMESPACES => parsed() + size_of::<tenancy::PolicyRecord>(),
            // Only its owner holds more than a topic's name.
            TOPICS if !self.has_store => key.len(),
            _ => parsed(),
        };
        // A snapshot of the store is a second copy.
        view + if self.has_store { 2 * stored } else { 0 }
    }

    pub fn apply(&mut self, event: &MetaEvent, is_first_shard: bool, accounts: &Accounts) {
        self.has_store = is_first_shard;
        let Some((family, tenant)) = classify(&event.key) else { return };
        let size = event.value.as_deref().map(|value| self.estimate(family, &event.key, value));
        let own = self.by_tenant.entry(tenant.clone()).or_insert_with(|| Records {
            sizes: FixedMap::default(),
            bytes: 0,
            charge: accounts.of(&tenant).charge(MemoryKind::Metadata, 0),
        });
        let before = match size {
            Some(size) => own.sizes.insert(hash(&event.key), size),
            None => own.sizes.remove(&hash(&event.key)),
        };
        own.bytes = own.bytes + size.unwrap_or(0) - before.unwrap_or(0);
        own.charge.set(own.bytes);
        if own.sizes.is_empty() {
            self.by_tenant.remove(&tenant);
        }
    }

    /// Asks for the growth that a transaction causes. The caller holds the charges while it is in flight.
    ///
    /// # Errors
    /// The limit that is reached.
    pub fn reserve(&self, now: Mono, writes: &[Write], accounts: &Accounts) -> Result<Vec<Charge>, GrowthRefusal> {
        let mut growth = BTreeMap::<TenantName, usize>::new();
        for write in writes {
            let Write::Put { key, value } = write else { continue };
            let Some((family, tenant)) = classify(key) else { continue };
            let before = self.by_tenant.get(&tenant).and_then(|own| own.sizes.get(&hash(key))).copied();
            // New topics ask with their quota. A denial must always be possible, and `maxAcls` bounds them.
            let is_denial = family == ACLS && key.split('/').nth(4) == Some(tenancy::acl::Effect::Deny.name());
            let is_new = before.is_none() && matches!(family, NAMESPACES | USERS | ACLS | SCHEMAS) && !is_denial;
            let more = self.estimate(family, key, value).saturating_sub(before.unwrap_or(0));
            if more > 0 && (is_new || value.len() > VALUE_BYTES_MIN) {
                *growth.entry(tenant).or_default() += more;
            }
        }
        let reserve = |(tenant, bytes): (TenantName, usize)| {
            let account = accounts.of(&tenant);
            account.admit(Growth::Memory, now).map(|()| account.charge(MemoryKind::Metadata, bytes))
        };
        growth.into_iter().map(reserve).collect()
    }
}
