//! Charges each tenant for its metadata records (ADR 0048): every shard for its view. The store itself is on disk.
//!
//! **Tests**  below, and `chaos/live/python/services/tenant_accounts.py`.

use base::{FixedMap, Mono, TenantName};
use meta_api::{MetaEvent, Write};
use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use tenancy::accounts::{Accounts, Charge, Growth, GrowthRefusal, MemoryKind};
use tenancy::keys::{ACLS, Key, NAMESPACES, PARTITIONED, SCHEMAS, TOPIC_POLICIES, TOPICS, USERS};
use tenancy::{Directory, TopicRecord};

/// Roughly the memory of a record besides its bytes, and of each string in a parsed one.
const RECORD_BYTES: usize = 128;
const STRING_BYTES: usize = 40;
/// The memory of a topic in a shard's directory, besides its local name.
const TOPIC_BYTES: usize = 16;
/// The memory of an idle topic in the indexes of the metadata store and the bookie.
const TOPIC_INDEX_BYTES: usize = 64;
/// A topic's record without properties is not charged up to this size.
const PLAIN_TOPIC_BYTES_MAX: usize = 512;
/// A record may always grow to this size, so that a full tenant can set the policies that free memory, and rotate secrets.
const VALUE_BYTES_MIN: usize = 4 << 10;

#[derive(Debug)]
struct Records {
    /// By the hash of the key, because the keys would take as much memory as many records do. Plain topics are not in it.
    sizes: FixedMap<u64, usize>,
    bytes: usize,
    charge: Charge,
}

/// The records that one shard has seen.
#[derive(Debug, Default)]
pub struct MetadataMemory {
    by_tenant: BTreeMap<TenantName, Records>,
    is_first_shard: bool,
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
    /// The memory of a record. For a topic, that is what it takes beyond [`Self::topic_bytes`].
    fn estimate(&self, family: &str, key: &str, value: &[u8]) -> usize {
        let stored = RECORD_BYTES + key.len() + value.len();
        let parsed = || stored + value.iter().filter(|byte| **byte == b'"').count() / 2 * STRING_BYTES;
        match family {
            SCHEMAS => stored,
            NAMESPACES => parsed() + size_of::<tenancy::PolicyRecord>(),
            TOPICS if value.len() <= PLAIN_TOPIC_BYTES_MAX && !TopicRecord::may_have_properties(value) => 0,
            // Only its owner holds more than a topic's name.
            TOPICS if !self.is_first_shard => key.len(),
            _ => parsed(),
        }
    }

    /// The memory of a topic's name before and after the event. The directory says whether it existed, so that each topic needs no
    /// entry here.
    fn topic_bytes(&self, event: &MetaEvent, directory: &Directory) -> (usize, usize) {
        let Some(Key::Topic(topic)) = Key::parse(&event.key) else { return (0, 0) };
        let bytes = TOPIC_BYTES + topic.local().len() + if self.is_first_shard { TOPIC_INDEX_BYTES } else { 0 };
        (bytes * usize::from(directory.has_topic(&topic)), bytes * usize::from(event.value.is_some()))
    }

    /// Call it for every event, before the directory applies that.
    pub fn apply(&mut self, event: &MetaEvent, is_first_shard: bool, directory: &Directory, accounts: &Accounts) {
        self.is_first_shard = is_first_shard;
        let Some((family, tenant)) = classify(&event.key) else { return };
        let size = event.value.as_deref().map_or(0, |value| self.estimate(family, &event.key, value));
        let (name_before, name_after) = if family == TOPICS { self.topic_bytes(event, directory) } else { (0, 0) };
        let own = self.by_tenant.entry(tenant.clone()).or_insert_with(|| Records {
            sizes: FixedMap::default(),
            bytes: 0,
            charge: accounts.of(&tenant).charge(MemoryKind::Metadata, 0),
        });
        let before = match size {
            0 => own.sizes.remove(&hash(&event.key)),
            size => own.sizes.insert(hash(&event.key), size),
        };
        own.bytes = (own.bytes + size + name_after).saturating_sub(before.unwrap_or(0) + name_before);
        own.charge.set(own.bytes);
        if own.bytes == 0 {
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

#[cfg(test)]
mod tests {
    use super::*;
    use base::RegionName;

    #[test]
    fn a_plain_topic_is_charged_under_100_bytes_once_and_its_properties_in_full() {
        let accounts = Accounts::new(1 << 30);
        let account = accounts.of(&TenantName::parse("acme").unwrap());
        let mut directory = Directory::new(RegionName::parse("east").unwrap(), tenancy::BrokerDefaults::standalone());
        let mut memory = MetadataMemory::default();
        let mut charge_after = |value: Option<&str>| {
            let key = "/topics/acme/orders/persistent/customer-17".to_owned();
            let event = MetaEvent { revision: 1, key, value: value.map(|value| value.to_owned().into()) };
            memory.apply(&event, true, &directory, &accounts);
            directory.apply(&event.key, event.value.as_deref());
            account.used()
        };
        let plain = charge_after(Some(r#"{"created_ms":1,"incarnation":2}"#));
        assert!((1..100).contains(&plain), "{plain}");
        assert!(charge_after(Some(&format!(r#"{{"properties":{{"a":"{}"}}}}"#, "x".repeat(300)))) > plain + 300);
        assert_eq!(charge_after(Some(r#"{"created_ms":1,"incarnation":2,"epoch":3}"#)), plain);
        assert_eq!([charge_after(None), charge_after(None)], [0, 0]);
    }
}
