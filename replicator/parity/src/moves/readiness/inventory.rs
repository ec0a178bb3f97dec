//! What a region has and offers for a namespace, apart from the contents of topics. It is small, so regions exchange it continually.

use super::{Obstacle, Severity, StateKind};
use crate::humanize::format_duration;
use base::{NamespaceName, RegionName};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Regions decide between offsets and between retained messages by their clocks, and tokens expire by them.
const CLOCK_DIFFERENCE_MAX_MS: u64 = 30_000;

/// Something that clients need in a region: a port, a credential, a worker.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Capability(pub StateKind, pub String);

impl Capability {
    /// Data format 15.
    pub fn amqp_policies() -> Self {
        Self(StateKind::Version, "AMQP's policies, streams and consistent-hash exchanges".to_owned())
    }

    /// Offered for a namespace that uses the class. It is never needed, because the disks serve its clients too.
    pub fn object_class() -> Self {
        Self(StateKind::ObjectStore, "the storage class object".to_owned())
    }

    /// Data format 19.
    pub fn amqp_rules() -> Self {
        Self(StateKind::Version, "ACLs on queues and exchanges, and default queue types".to_owned())
    }

    /// Offered with data format 20. It is never needed: without it, those settings stay in their region.
    pub fn all_settings() -> Self {
        Self(StateKind::Version, "the properties and local policies of topics, and erased schemas".to_owned())
    }

    /// Data format 21.
    pub fn exact_copies() -> Self {
        Self(StateKind::Version, "exact copies of the primary's logs".to_owned())
    }

    /// Data format 22.
    pub fn mqtt_pages() -> Self {
        Self(StateKind::Version, "the queues of offline MQTT sessions on disk".to_owned())
    }

    /// Data format 16.
    pub fn mqtt_shards() -> Self {
        Self(StateKind::Version, "the shards of MQTT".to_owned())
    }
}

/// The part that is the same for all namespaces.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RegionInventory {
    pub name: RegionName,
    /// Unix milliseconds.
    pub taken_at: u64,
    pub offers: BTreeSet<Capability>,
    /// The regions that it is connected to. A version without exact copies names none.
    #[serde(default)]
    pub connected: BTreeSet<RegionName>,
    /// Of the records that all namespaces share.
    pub digests: BTreeMap<StateKind, u64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NamespaceInventory {
    pub name: NamespaceName,
    pub is_protected: bool,
    pub is_suspended: bool,
    /// The region had the namespace before it started on old or empty disks.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_emptied: bool,
    /// It is protected without exact copies, and too large to be converted without an operator.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_conversion: bool,
    /// The standbys are exact copies. Otherwise a region does not get its own earlier messages back.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_copies: bool,
    /// What its clients use in this region.
    pub needs: BTreeSet<Capability>,
    pub offers: BTreeSet<Capability>,
    pub digests: BTreeMap<StateKind, u64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inventory {
    pub region: RegionInventory,
    pub namespace: NamespaceInventory,
}

impl Inventory {
    fn digest(&self, kind: StateKind) -> Option<u64> {
        self.namespace.digests.get(&kind).or_else(|| self.region.digests.get(&kind)).copied()
    }

    /// The kinds of records that differ in the other region, each with both digests.
    pub fn differences<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = (StateKind, (u64, u64))> + 'a {
        let pairs =
            StateKind::ALL.iter().filter_map(|kind| Some((*kind, self.digest(*kind).zip(other.digest(*kind))?)));
        pairs.filter(|(_, (ours, theirs))| ours != theirs)
    }

    /// The obstacles to a move from this region to `target`.
    pub fn obstacles(&self, target: &Self) -> Vec<Obstacle> {
        let from = &self.region.name;
        let to = &target.region.name;
        let is_offered =
            |one: &&Capability| target.region.offers.contains(one) || target.namespace.offers.contains(one);
        let missing = self.namespace.needs.iter().filter(|one| !is_offered(one));
        let emptied = target.namespace.is_emptied.then(|| Obstacle::emptied(to, self.namespace.has_copies));
        let mut all = Vec::from_iter(emptied);
        all.extend(missing.map(|capability| lacks(capability, from, to)));
        all.extend(self.differences(target).map(|(kind, _)| self.differs(kind, target)));
        // Only the AMQP service knows whether it has any. An outage would stop automatic failovers during every upgrade.
        let policies = Capability::amqp_policies();
        let uses_amqp = self.namespace.needs.iter().any(|one| one.0 == StateKind::Ports && one.1.starts_with("amqp"));
        if uses_amqp && self.region.offers.contains(&policies) && !target.region.offers.contains(&policies) {
            let what = format!("region {to} would ignore {}", policies.1);
            let remedy = format!("if the namespace has any, upgrade every node of region {to}");
            all.push(Obstacle::new(StateKind::Version, Severity::Notice, what, remedy));
        }
        // The same holds for the MQTT service, which writes its first page only if all standbys have the capability.
        let pages = Capability::mqtt_pages();
        let uses_mqtt = self.namespace.needs.iter().any(|one| one.0 == StateKind::Ports && one.1.starts_with("mqtt"));
        if uses_mqtt && self.region.offers.contains(&pages) && !target.region.offers.contains(&pages) {
            let what = format!("region {to} cannot read {}", pages.1);
            let remedy = format!("if meridian_mqtt_paged_bytes is not 0, upgrade every node of region {to}");
            all.push(Obstacle::new(StateKind::Version, Severity::Notice, what, remedy));
        }
        let class = Capability::object_class();
        if self.namespace.offers.contains(&class) && !target.namespace.offers.contains(&class) {
            let what = format!("region {to} keeps the messages of the storage class object on its disks");
            let remedy =
                format!("upgrade every node of region {to} and configure [offload], or size its disks for them");
            all.push(Obstacle::new(StateKind::ObjectStore, Severity::Notice, what, remedy));
        }
        let can_convert = |region: &RegionInventory| region.offers.contains(&Capability::exact_copies());
        if self.namespace.is_protected
            && !self.namespace.has_copies
            && (can_convert(&self.region) || can_convert(&target.region))
        {
            let what = format!(
                "region {to} is no exact copy yet, so a failover can change offsets and message IDs, and repeat the results of \
                 transactions"
            );
            let remedy = match self.namespace.needs_conversion {
                _ if !can_convert(&self.region) || !can_convert(&target.region) => "upgrade every node of every region",
                true => {
                    "run `meridian geo protect` again with --convert; the standbys cannot take over while they copy the logs"
                }
                false => {
                    "it is converted 15 s after all its regions are upgraded and connected, unless its producers may publish \
                     everywhere"
                }
            };
            all.push(Obstacle::new(StateKind::Version, Severity::Notice, what, remedy.to_owned()));
        }
        let difference_ms = self.region.taken_at.abs_diff(target.region.taken_at);
        if difference_ms > CLOCK_DIFFERENCE_MAX_MS {
            let what = format!("the clocks of regions {from} and {to} differ by {}", format_duration(difference_ms));
            let remedy = "synchronize them: after a move, newer group offsets and retained messages may count as older";
            all.push(Obstacle::new(StateKind::Clock, Severity::Notice, what, remedy.to_owned()));
        }
        all
    }

    fn differs(&self, kind: StateKind, target: &Self) -> Obstacle {
        let from = &self.region.name;
        let to = &target.region.name;
        let namespace = &self.namespace.name;
        let tenant = namespace.tenant();
        let is_protected = self.namespace.is_protected;
        let differ = |subject: &str| format!("{subject} differ between regions {from} and {to}");
        let by_hand = |command: &str| match is_protected {
            true => "run `meridian geo protect` again".to_owned(),
            false => {
                format!("make them equal with `meridian admin {command}`, or mirror them with `meridian geo protect`")
            }
        };
        let wait =
            format!("connected regions converge within 30 s; if they do not, the log of region {to} names the record");
        let (severity, what, remedy) = match kind {
            StateKind::Deletions => {
                (Severity::Loss, format!("region {to} has not applied all deletions of topics in region {from}"), wait)
            }
            StateKind::Topics => {
                let remedy = format!("{wait}. A topic that was deleted in one region must be deleted in the other");
                (Severity::Outage, differ("the partitioned topics"), remedy)
            }
            StateKind::Schemas => (Severity::Outage, differ("the schemas"), wait),
            StateKind::Policies => (Severity::Outage, differ("the namespace's policies or permissions"), wait),
            StateKind::TopicPolicies => {
                let remedy = format!("{wait}. Remove policies that were set for one region alone");
                (Severity::Outage, differ("the policies of topics"), remedy)
            }
            StateKind::Quotas if target.namespace.is_suspended && !self.namespace.is_suspended => {
                (Severity::Outage, format!("tenant {tenant} is suspended in region {to}"), by_hand("tenants update"))
            }
            StateKind::Quotas => (
                Severity::Outage,
                differ(&format!("the quotas or the suspension of tenant {tenant}")),
                by_hand("tenants update"),
            ),
            StateKind::Users => (Severity::Outage, differ(&format!("the users of tenant {tenant}")), wait),
            StateKind::Acls => (Severity::Outage, differ("the ACLs"), wait),
            StateKind::Revocations => (Severity::Outage, differ("the revoked tokens"), by_hand("tokens revoke")),
            _ => (Severity::Outage, differ(&format!("the records of kind {}", kind.name())), wait),
        };
        let is_replicated = is_protected || !matches!(kind, StateKind::Quotas | StateKind::Revocations);
        Obstacle::new(kind, severity, what, remedy).resolving_if(is_replicated)
    }
}

impl Obstacle {
    /// The region has lost its data of the namespace. Only an exact copy gets all of it back.
    pub fn emptied(region: &RegionName, is_exact_copy: bool) -> Self {
        let what = format!("region {region} has started on old or empty disks, and lacks messages that it had");
        let remedy = if is_exact_copy {
            "wait until it has copied them; `meridian geo status` shows its progress".to_owned()
        } else {
            format!("run `meridian geo remove-region {region}`, and add a region with a new name and number")
        };
        Self::new(StateKind::Messages, Severity::Blocked, what, remedy)
    }
}

fn lacks(Capability(kind, name): &Capability, from: &RegionName, to: &RegionName) -> Obstacle {
    let (what, remedy) = match kind {
        StateKind::Ports => {
            (format!("region {to} has no {name} port"), format!("start every node of region {to} with --{name}-port"))
        }
        StateKind::Users => (
            format!("region {to} does not accept {name}"),
            format!("upgrade every node of region {to}, and give it the authentication_providers of region {from}"),
        ),
        StateKind::Acls => (
            format!("region {to} does not enforce {name}"),
            format!("upgrade every node of region {to}, and set authorization_enabled"),
        ),
        StateKind::Credentials => (
            format!("region {to} does not accept {name}, as region {from} does"),
            format!("give every node of region {to} the authentication settings of region {from}"),
        ),
        StateKind::Keys => (
            format!("region {from} encrypts the tenant's messages, and region {to} has no usable key for them"),
            format!("give region {to} a master key, and enable the tenant's encryption there"),
        ),
        StateKind::Policies => (
            format!("region {to} does not apply the {name}, as region {from} does"),
            format!("set it as a policy of the namespace, or give region {to} the [topics] settings of region {from}"),
        ),
        StateKind::Workers => (
            format!("the namespace has had functions, connectors or tables, and no worker runs in region {to}"),
            format!("start `meridian-worker` in region {to}"),
        ),
        StateKind::ObjectStore => (
            format!("the namespace is offloaded, and region {to} has no object store that its policies allow"),
            format!("configure [offload] on every node of region {to}"),
        ),
        StateKind::Disk => (
            format!("the disks of region {to} are nearly full, so it would refuse messages"),
            format!("add disk space in region {to}, or delete data there"),
        ),
        StateKind::Version => {
            (format!("region {to} cannot store {name}"), format!("upgrade every node of region {to}"))
        }
        _ => (format!("region {to} lacks {name}"), format!("configure it as in region {from}")),
    };
    Obstacle::new(*kind, Severity::Outage, what, remedy).resolving_if(*kind == StateKind::Policies)
}
