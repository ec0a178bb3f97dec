//! Decides from the metadata whether the region runs on copies of its data directories.
//!
//! Each node records the identity of its directory, and sets the region's *copy flag* if that has changed. A node whose directory has
//! not changed since before the flag clears it: the region is the original, and only some of its nodes have moved. Otherwise an
//! operator clears it, by deleting the *confirmation object*.
//!
//! The same files on other volumes set the flag too. That may be a migration of the only copy, so the region keeps writing.

use base::NodeId;
use meta_api::{Compare, MetaRequest, Versioned, Write};
use offload::OwnerStamp;
use offload::format::to_json;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

pub(super) const PREFIX: &str = "/offload/copies/";
/// The id of the confirmation object. It is never overwritten, so its version says when the first copy was found.
const FLAG: &str = "/offload/copies/flag";
/// The confirmation object, once it is in the store.
const OBJECT: &str = "/offload/copies/object";
/// The id of a flag that only other volumes have caused.
const VOLUMES_ONLY: &str = "/offload/copies/volumes-only";

/// The identity of a node's data directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Identity {
    pub(super) inode: u64,
    /// Unix nanoseconds, if the file system has birth times.
    pub(super) created: Option<u64>,
    /// The machine's boot id and the device. It changes with a reboot, and for a clone of a whole volume.
    pub(super) mount: String,
    /// The serial numbers of the disks, as far as they are known.
    #[serde(default)]
    pub(super) volumes: BTreeSet<String>,
}

impl Identity {
    /// Prefers birth times, because inodes are reused, and some file systems renumber them at each mount.
    fn is_same_directory(&self, other: &Self) -> bool {
        self.created.zip(other.created).map_or(self.inode == other.inode, |(own, other)| own == other)
    }

    /// Replacing some disks of a RAID or a volume group does not count.
    fn is_on_other_volumes(&self, other: &Self) -> bool {
        !self.volumes.is_empty() && !other.volumes.is_empty() && self.volumes.is_disjoint(&other.volumes)
    }
}

#[derive(Debug)]
pub(super) enum Decision {
    Original,
    /// The directory is new or copied. Commit this, and decide again.
    Register(MetaRequest),
    /// The volume may be a clone. Commit this after the grace period.
    Remounted(MetaRequest),
    /// This node proves that the region is the original.
    Clear(Flag),
    Unconfirmed(Flag),
}

#[derive(Debug)]
pub(super) struct Flag {
    pub(super) id: u64,
    pub(super) object: Option<OwnerStamp>,
    /// Whether the region only stops deleting.
    pub(super) allows_writes: bool,
    version: u64,
}

impl Flag {
    pub(super) fn record_object(&self, object: &OwnerStamp) -> MetaRequest {
        self.if_unchanged(vec![Write::Put { key: OBJECT.to_owned(), value: to_json(object) }])
    }

    pub(super) fn clear(&self) -> MetaRequest {
        self.if_unchanged([FLAG, OBJECT, VOLUMES_ONLY].map(|key| Write::Delete { key: key.to_owned() }).into())
    }

    fn if_unchanged(&self, writes: Vec<Write>) -> MetaRequest {
        MetaRequest::Txn { compare: vec![Compare::Version { key: FLAG.to_owned(), version: self.version }], writes }
    }
}

fn find<T: DeserializeOwned>(records: &[(String, Versioned)], key: &str) -> Option<(T, u64)> {
    let (_, stored) = records.iter().find(|(own, _)| own == key)?;
    Some((serde_json::from_slice(&stored.value).ok()?, stored.version))
}

/// `records` are those under [`PREFIX`]. A broker has no `directory`. A new flag gets `new_id`.
pub(super) fn decide(records: &[(String, Versioned)], directory: Option<&(NodeId, Identity)>, new_id: u64) -> Decision {
    let object = find::<OwnerStamp>(records, OBJECT).map(|(object, _)| object);
    let volumes_only = find::<u64>(records, VOLUMES_ONLY).map(|(id, _)| id);
    let flag = find::<u64>(records, FLAG).map(|(id, version)| Flag {
        id,
        object,
        allows_writes: volumes_only == Some(id),
        version,
    });
    let Some((node, identity)) = directory else { return flag.map_or(Decision::Original, Decision::Unconfirmed) };
    let key = format!("{PREFIX}nodes/{}", node.0);
    let recorded = find::<Identity>(records, &key);
    let compare = vec![
        Compare::unchanged(FLAG.to_owned(), flag.as_ref().map(|flag| flag.version)),
        Compare::unchanged(key.clone(), recorded.as_ref().map(|(_, version)| *version)),
    ];
    let mut writes = vec![Write::Put { key, value: to_json(identity) }];
    let Some((recorded, version)) = recorded else { return Decision::Register(MetaRequest::Txn { compare, writes }) };
    let is_copied = !recorded.is_same_directory(identity);
    if is_copied || recorded.is_on_other_volumes(identity) {
        writes.extend(flag.is_none().then(|| Write::Put { key: FLAG.to_owned(), value: to_json(&new_id) }));
        if is_copied {
            writes.push(Write::Delete { key: VOLUMES_ONLY.to_owned() });
        } else if flag.is_none() {
            writes.push(Write::Put { key: VOLUMES_ONLY.to_owned(), value: to_json(&new_id) });
        }
        return Decision::Register(MetaRequest::Txn { compare, writes });
    }
    match flag {
        Some(flag) if version < flag.version => Decision::Clear(flag),
        Some(flag) => Decision::Unconfirmed(flag),
        None if recorded == *identity => Decision::Original,
        // An earlier version has recorded no volumes.
        None if recorded.mount == identity.mount => Decision::Register(MetaRequest::Txn { compare, writes }),
        None => Decision::Remounted(MetaRequest::Txn { compare, writes }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use meta_api::{MetaResponse, MetaState};

    fn directory(created: u64) -> Identity {
        Identity {
            inode: 7,
            created: Some(created),
            mount: "first".to_owned(),
            volumes: ["original".to_owned()].into(),
        }
    }

    fn settle(meta: &mut MetaState, own: Option<&(NodeId, Identity)>) -> Decision {
        let (response, _) = meta.apply(&MetaRequest::Range { prefix: PREFIX.to_owned(), after: None, limit: 100 });
        let MetaResponse::Range { items, .. } = response else { panic!("{response:?}") };
        let request = match decide(&items, own, 1) {
            Decision::Register(request) => request,
            Decision::Clear(flag) => flag.clear(),
            settled => return settled,
        };
        assert!(matches!(meta.apply(&request).0, MetaResponse::Committed { .. }));
        settle(meta, own)
    }

    fn start(meta: &mut MetaState, node: NodeId, identity: Identity) -> Decision {
        settle(meta, Some(&(node, identity)))
    }

    fn three_nodes() -> MetaState {
        let mut meta = MetaState::new();
        for node in 1..=3 {
            assert!(matches!(start(&mut meta, NodeId(node), directory(1)), Decision::Original));
        }
        meta
    }

    #[test]
    fn restarts_new_nodes_and_brokers_do_not_confirm_a_copy() {
        let mut meta = three_nodes();
        for node in [1, 2, 1, 4, 3, 2, 4] {
            assert!(matches!(start(&mut meta, NodeId(node), directory(2)), Decision::Unconfirmed(_)));
        }
        assert!(matches!(settle(&mut meta, None), Decision::Unconfirmed(_)));
    }

    #[test]
    fn nodes_that_move_one_at_a_time_need_no_confirmation() {
        let mut meta = three_nodes();
        for (moved, other, created) in [(1, 2, 1), (2, 1, 2), (3, 2, 2)] {
            assert!(matches!(start(&mut meta, NodeId(moved), directory(2)), Decision::Unconfirmed(_)));
            assert!(matches!(start(&mut meta, NodeId(other), directory(created)), Decision::Original));
            assert!(matches!(start(&mut meta, NodeId(moved), directory(2)), Decision::Original));
        }
    }

    #[test]
    fn a_clone_of_all_volumes_deletes_nothing_until_it_is_confirmed_but_keeps_writing() {
        let mut meta = three_nodes();
        let cloned = Identity { mount: "second".to_owned(), volumes: ["clone".to_owned()].into(), ..directory(1) };
        for node in [1, 2, 3, 1] {
            let decision = start(&mut meta, NodeId(node), cloned.clone());
            assert!(matches!(decision, Decision::Unconfirmed(Flag { allows_writes: true, .. })), "{decision:?}");
        }
        let decision = start(&mut meta, NodeId(2), directory(2));
        assert!(matches!(decision, Decision::Unconfirmed(Flag { allows_writes: false, .. })), "{decision:?}");
    }

    #[test]
    fn one_moved_volume_and_unknown_volumes_need_no_confirmation() {
        let mut meta = three_nodes();
        let moved = Identity { volumes: ["larger".to_owned()].into(), ..directory(1) };
        assert!(matches!(start(&mut meta, NodeId(1), moved.clone()), Decision::Unconfirmed(_)));
        assert!(matches!(start(&mut meta, NodeId(2), directory(1)), Decision::Original));
        for identity in [Identity { volumes: BTreeSet::new(), ..directory(1) }, moved] {
            assert!(matches!(start(&mut meta, NodeId(1), identity), Decision::Original));
        }
    }

    #[test]
    fn another_mount_has_a_grace_period_until_it_is_recorded() {
        let mut meta = three_nodes();
        let remounted = Identity { inode: 8, mount: "second".to_owned(), ..directory(1) };
        let Decision::Remounted(request) = start(&mut meta, NodeId(1), remounted.clone()) else {
            panic!("no grace period")
        };
        assert!(matches!(meta.apply(&request).0, MetaResponse::Committed { .. }));
        assert!(matches!(start(&mut meta, NodeId(1), remounted), Decision::Original));
    }
}
