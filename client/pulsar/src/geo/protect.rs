//! `geo protect` and `geo unprotect`: make standby regions mirror a namespace or a tenant, or end that (ADR 0042).
//!
//! **Invariants**
//! - P1  nothing is changed before all regions have responded and no standby has state that conflicts with the primary's.
//! - P2  every step can be repeated, so an interrupted run is finished by the next one.

use crate::access::ClientConfig;
use crate::admin::api::{Api, users_path};
use crate::exit::Failure;
use crate::geo::auto_failover;
use crate::geo::check::{self, CheckReport};
use crate::geo::primary::{self, Convert, ProtectionChange};
use crate::geo::regions::{read, send_with_retry, strings};
use crate::geo::rpc;
use crate::geo::scope::{Scope, namespace_path};
use crate::geo::topology::Topology;
use crate::http::{HttpClient, HttpResponse, encode};
use base::{NamespaceName, RegionName, TenantName};
use parity::{Capability, MoveBlocker, MoveQuery, MoveRequest, MoveResponse, RegionInventory, StateKind};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tenancy::GeoDurability;

/// How long a conversion waits for the standbys' acknowledgements.
const PROGRESS_TIME_MAX: Duration = Duration::from_secs(20);
const PROGRESS_POLL_INTERVAL: Duration = Duration::from_millis(200);
const LAG_REMEDY: &str = "run this again when `meridian geo status` shows no lag";

/// How long the final check waits for the standbys' records.
const SETTLE_TIME: Duration = Duration::from_secs(5);
/// Policies that differ between regions by design.
const LOCAL_POLICIES: [&str; 3] = ["replication_clusters", "bundles", "is_allow_auto_update_schema"];

/// The regions that protect a namespace.
#[derive(Clone, Debug)]
pub struct Protection {
    pub primary: RegionName,
    pub standbys: BTreeSet<RegionName>,
    /// `None` leaves an automatic failover as it is.
    pub auto_failover: Option<auto_failover::Wanted>,
    /// Standbys that have replicas of their own become exact copies now, however much they must copy for that.
    pub converts: bool,
    /// These two stay as they are if they are `None`.
    pub holds_late_messages: Option<bool>,
    pub geo_durability: Option<GeoDurability>,
}

impl Protection {
    fn regions(&self) -> impl Iterator<Item = &RegionName> {
        std::iter::once(&self.primary).chain(&self.standbys)
    }
}

/// The regions of one command.
pub(super) struct Regions {
    pub(super) topology: Topology,
}

/// Protects the namespaces in `scope`. Returns the check of each for each standby.
///
/// # Errors
/// If a region is unknown, unreachable or of an older version, or a standby has conflicting state.
pub async fn protect(
    first: ClientConfig,
    overrides: &[(RegionName, String)],
    scope: &Scope,
    wanted: &Protection,
) -> Result<Vec<(RegionName, CheckReport)>, Failure> {
    let tenant = tenant_of(scope)?;
    let mut regions = Regions::discover(first, overrides).await?;
    let voters = super::witness::voter_status(regions.topology.regions.own()?).await;
    if let Some(witness) = wanted.regions().find(|name| voters.iter().any(|all| all.witnesses.contains_key(*name))) {
        let reason = format!("{witness} is a witness, which stores no messages");
        return Err(refuse("everything", reason, "name only regions: every witness votes without being named"));
    }
    for region in wanted.regions() {
        regions.require_current(region, wanted).await?; // P1
    }
    regions.topology.ask_first(&wanted.primary);
    let namespaces = super::regions::namespaces(&regions.topology.regions, scope).await?;
    regions.require_same_tenant(tenant, wanted).await?;
    let mut conversions = BTreeMap::new();
    for namespace in &namespaces {
        regions.require_no_conflict(namespace, wanted).await?;
        conversions.insert(namespace.clone(), regions.conversion(namespace, wanted).await?);
    }
    if let Some(auto) = wanted.auto_failover {
        auto_failover::require_voters(&regions, &conversions, wanted, auto).await?;
    }
    regions.mirror_tenant(tenant, matches!(scope, Scope::Tenant(_)), wanted).await?;
    regions.mirror_encryption(tenant, wanted).await?;
    for (namespace, convert) in conversions {
        regions.protect(&namespace, wanted, convert).await?;
    }
    if let Some(auto) = wanted.auto_failover {
        auto_failover::start(&regions, &namespaces, wanted, auto).await?;
    }
    let mut reports = Vec::new();
    for namespace in namespaces {
        let members = regions.topology.namespace_regions(&namespace).await?;
        let auto = primary::newest(&members).auto_failover;
        for standby in &wanted.standbys {
            if auto.as_ref().is_some_and(|auto| !auto.is_paused() && !auto.settings.voters.contains(standby)) {
                let text = format!(
                    "region {standby} is no voter of {namespace}, so it is never elected: run this with --auto-failover"
                );
                crate::notice::Notice::InputWarning(&text).emit();
            }
            let report = check::check(&regions.topology, namespace.clone(), &members, standby, SETTLE_TIME).await;
            reports.push((standby.clone(), report));
        }
    }
    Ok(reports)
}

/// Ends the protection of the namespaces in `scope`, which stay replicated and keep their primary. Returns those that were protected.
///
/// # Errors
/// If a primary region is unreachable; for a tenant, any of its regions.
pub async fn unprotect(
    first: ClientConfig,
    overrides: &[(RegionName, String)],
    scope: &Scope,
) -> Result<Vec<NamespaceName>, Failure> {
    let tenant = encode(tenant_of(scope)?.as_str());
    let regions = Regions::discover(first, overrides).await?;
    let topology = &regions.topology;
    let mut changed = Vec::new();
    for namespace in super::regions::namespaces(&topology.regions, scope).await? {
        let record = primary::newest(&topology.namespace_regions(&namespace).await?);
        if record.running_failover().is_some() {
            auto_failover::pause_all(&regions, &[namespace.clone()].into(), false).await?;
        }
        if record.protected {
            let change = ProtectionChange { protected: Some(false), ..ProtectionChange::default() };
            primary::change(topology, &namespace, record.home.as_ref(), change).await?;
            if record.auto_failover.is_some() {
                let text = format!("the automatic failover of {namespace} has ended with its protection");
                crate::notice::Notice::InputWarning(&text).emit();
            }
            changed.push(namespace);
        }
    }
    if matches!(scope, Scope::Tenant(_)) {
        let record = read(topology.regions.own()?, &format!("/admin/v2/tenants/{tenant}")).await?;
        let mut failures = Vec::new();
        for region in strings(&record["allowedClusters"]).iter().filter_map(|name| RegionName::parse(name).ok()) {
            match regions.send(&region, "DELETE", &format!("meridian/geo/tenants/{tenant}"), None).await {
                // That region lacks the tenant, or is of an older version.
                Ok(response) if response.status == 404 => (),
                sent => failures.extend(sent.and_then(|response| require_success(&region, &response)).err()),
            }
        }
        if let Some(failure) = failures.into_iter().next() {
            let text = "the tenant's namespaces are no longer protected, but a region still has the setting to protect new ones";
            crate::notice::Notice::InputWarning(text).emit();
            return Err(failure);
        }
    }
    Ok(changed)
}

fn tenant_of(scope: &Scope) -> Result<&TenantName, Failure> {
    match scope {
        Scope::Tenant(tenant) => Ok(tenant),
        Scope::Namespace(namespace) => Ok(namespace.tenant()),
        Scope::All | Scope::Topic(_) => Err(Failure::usage("give --namespace or --tenant")),
    }
}

pub(super) fn require_success(region: &RegionName, response: &HttpResponse) -> Result<Value, Failure> {
    match response.is_success() {
        true => Ok(response.json()),
        false => Err(Failure::refused(format!("region {region}: {}", response.reason()))),
    }
}

pub(super) fn refuse(subject: impl std::fmt::Display, reason: impl std::fmt::Display, remedy: &str) -> Failure {
    Failure::refused(format!("{subject} is unchanged: {reason}\n  what to do: {remedy}"))
}

impl Regions {
    pub(super) async fn discover(first: ClientConfig, overrides: &[(RegionName, String)]) -> Result<Self, Failure> {
        let mut topology = Topology::discover(first, &Scope::All.path(), overrides).await?;
        topology.forget_records();
        Ok(Self { topology })
    }

    pub(super) fn http(&self, region: &RegionName) -> Result<&HttpClient, Failure> {
        self.topology.require_known(region)?;
        self.topology.http(region).map_err(|reason| {
            let blocker = MoveBlocker::Unreachable { region: region.clone(), reason, is_primary: false };
            Failure::refused(format!("{blocker}\n  what to do: {}, and run this again", blocker.remedy()))
        })
    }

    pub(super) async fn send(
        &self,
        region: &RegionName,
        method: &str,
        path: &str,
        body: Option<&Value>,
    ) -> Result<HttpResponse, Failure> {
        send_with_retry(self.http(region)?, method, &format!("/admin/v2/{path}"), body).await
    }

    pub(super) async fn call(
        &self,
        region: &RegionName,
        method: &str,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Value, Failure> {
        require_success(region, &self.send(region, method, path, body).await?)
    }

    /// Empty for a region whose version has no inventory.
    async fn offers(&self, region: &RegionName) -> Result<BTreeSet<Capability>, Failure> {
        let response = self.send(region, "GET", "meridian/geo/check", None).await?;
        if response.status == 404 {
            return Ok(BTreeSet::new());
        }
        let inventory = serde_json::from_value::<RegionInventory>(require_success(region, &response)?);
        Ok(inventory.map(|own| own.offers).unwrap_or_default())
    }

    /// One of these regions that cannot have exact copies.
    async fn without_copies<'a>(
        &self,
        regions: impl Iterator<Item = &'a RegionName>,
    ) -> Result<Option<&'a RegionName>, Failure> {
        for region in regions {
            if !self.offers(region).await?.contains(&Capability::exact_copies()) {
                return Ok(Some(region));
            }
        }
        Ok(None)
    }

    /// `None` if the namespace stays as it is: it has exact copies, or a region cannot have them.
    async fn conversion(&self, namespace: &NamespaceName, wanted: &Protection) -> Result<Option<Convert>, Failure> {
        let members = self.topology.namespace_regions(namespace).await?;
        let record = primary::newest(&members);
        let mut regions = BTreeSet::from_iter(wanted.regions());
        // Otherwise nothing is converted, and the other standbys may be unreachable.
        if !record.protected || (wanted.converts && record.copies.is_none()) {
            regions.extend(members.iter().map(|member| &member.name));
        }
        match self.without_copies(regions.into_iter()).await? {
            Some(region) if wanted.converts || record.copies.is_some() => {
                let reason = format!("region {region} has a node of an older version, which cannot be an exact copy");
                Err(refuse(namespace, reason, &format!("upgrade every node of region {region}")))
            }
            Some(_) => Ok(None),
            None if wanted.converts => Ok(Some(Convert::Now)),
            None => Ok((!record.protected).then_some(Convert::IfNew)),
        }
    }

    async fn require_version(&self, region: &RegionName) -> Result<(), Failure> {
        if self.offers(region).await?.iter().all(|offer| offer.0 != StateKind::Version) {
            let reason = format!("region {region} has a node of an older version, which cannot mirror a namespace");
            return Err(refuse("everything", reason, &format!("upgrade every node of region {region}")));
        }
        Ok(())
    }

    /// Checks that the region supports protection, and can redirect clients to all others.
    async fn require_current(&self, region: &RegionName, wanted: &Protection) -> Result<(), Failure> {
        self.require_version(region).await?;
        for other in wanted.regions().filter(|other| *other != region) {
            let record = self.send(region, "GET", &format!("clusters/{}", encode(other.as_str())), None).await?.json();
            if !["brokerServiceUrl", "brokerServiceUrlTls"].iter().any(|key| record[key].is_string()) {
                let reason = format!("region {other} is not registered in region {region} with a broker URL");
                return Err(refuse(
                    "everything",
                    reason,
                    &format!("run `meridian geo connect` for regions {region} and {other}"),
                ));
            }
        }
        Ok(())
    }

    async fn require_no_conflict(&self, namespace: &NamespaceName, wanted: &Protection) -> Result<(), Failure> {
        let policies =
            self.call(&wanted.primary, "GET", &format!("namespaces/{}", namespace_path(namespace)), None).await?;
        let members = self.topology.namespace_regions(namespace).await?;
        if let Some(current) = primary::newest(&members).home.filter(|current| *current != wanted.primary) {
            let remedy = format!("give --primary {current}, or move it first with `meridian geo switchover`");
            return Err(refuse(namespace, format!("its primary region is {current}"), &remedy));
        }
        // Every region of the namespace becomes a standby, also one that the command does not name.
        let is_protected = primary::newest(&members).protected;
        let is_checked =
            |name: &&RegionName| **name != wanted.primary && (!is_protected || wanted.standbys.contains(name));
        for member in members.iter().map(|member| &member.name).filter(is_checked) {
            if !wanted.standbys.contains(member) {
                self.require_version(member).await?;
            }
            self.require_replica(namespace, &wanted.primary, member).await?;
        }
        for standby in wanted.standbys.iter().filter(|name| members.iter().all(|member| member.name != **name)) {
            let registered = strings(&self.call(standby, "GET", "clusters", None).await?);
            if let Some(other) = members.iter().find(|member| !registered.contains(&member.name.to_string())) {
                let reason = format!("its region {} is not registered in region {standby}", other.name);
                let remedy = "register it there. If it is lost, remove it with `meridian geo remove-region`";
                return Err(refuse(namespace, reason, remedy));
            }
            self.require_unused(namespace, &policies, standby).await?;
        }
        Ok(())
    }

    /// Checks a region that replicates the namespace already.
    async fn require_replica(
        &self,
        namespace: &NamespaceName,
        primary: &RegionName,
        standby: &RegionName,
    ) -> Result<(), Failure> {
        if self.send(standby, "GET", &format!("namespaces/{}", namespace_path(namespace)), None).await?.status == 404 {
            return Ok(());
        }
        let both = tokio::try_join!(
            check::readiness(&self.topology, namespace, primary),
            check::readiness(&self.topology, namespace, standby)
        );
        let (ours, theirs) = both.map_err(|blocker| refuse(namespace, &blocker, &blocker.remedy()))?;
        if let Some(blocker) = theirs.topics.divergence(primary) {
            return Err(refuse(
                namespace,
                format!("region {standby} has conflicting topics: {blocker}"),
                &blocker.remedy(),
            ));
        }
        let mut undeleted = theirs.topics.not_followed.get(primary).into_iter().flatten();
        if let Some(one) =
            undeleted.find(|one| one.kind == StateKind::Deletions && !ours.inventory.namespace.is_protected)
        {
            let reason = format!("protection would delete messages that region {standby} keeps: {one}");
            return Err(refuse(namespace, reason, &one.remedy));
        }
        let own: BTreeSet<_> = ours.topics.local_subscriptions.iter().map(|one| (&one.topic, &one.name)).collect();
        let shared = theirs.topics.local_subscriptions.iter().find(|one| own.contains(&(&one.topic, &one.name)));
        shared.filter(|_| !ours.inventory.namespace.is_protected).map_or(Ok(()), |one| {
            let topic = &one.topic;
            let name = &one.name;
            let reason = format!(
                "regions {primary} and {standby} each have their own subscription {name} of {topic}, and would skip each other's \
                 acknowledged messages"
            );
            Err(refuse(namespace, reason, &format!("delete that subscription in region {standby}, or give it another name")))
        })
    }

    /// Checks a new standby: its own topics and policies would be merged into the primary's.
    async fn require_unused(
        &self,
        namespace: &NamespaceName,
        ours: &Value,
        standby: &RegionName,
    ) -> Result<(), Failure> {
        let path = namespace_path(namespace);
        let response = self.send(standby, "GET", &format!("namespaces/{path}"), None).await?;
        if response.status == 404 {
            return Ok(());
        }
        let theirs = require_success(standby, &response)?;
        let unset = json!(tenancy::Policies::default());
        let remedy = format!("save what you need with `meridian backup`, and delete the namespace in region {standby}");
        for listing in [format!("persistent/{path}"), format!("persistent/{path}/partitioned")] {
            if let Some(topic) = strings(&self.call(standby, "GET", &listing, None).await?).first() {
                return Err(refuse(
                    namespace,
                    format!("region {standby} has its own topics in it, such as {topic}"),
                    &remedy,
                ));
            }
        }
        let is_own = |(name, value): &(&String, &Value)| {
            !LOCAL_POLICIES.contains(&name.as_str())
                && ours[name.as_str()] != **value
                && !is_unset(value, &unset[name.as_str()])
        };
        theirs.as_object().into_iter().flatten().find(is_own).map_or(Ok(()), |(name, _)| {
            Err(refuse(namespace, format!("region {standby} has its own value of the policy {name}"), &remedy))
        })
    }

    /// Each user's name and creation time.
    async fn users(
        &self,
        tenant: &TenantName,
        region: &RegionName,
    ) -> Result<BTreeSet<(String, Option<u64>)>, Failure> {
        let api = Api::new(self.http(region)?.clone());
        let query = format!("{}?limit=500", users_path(tenant));
        let users = api.all_users(&query, api.find(&query).await?).await?;
        Ok(users
            .iter()
            .filter_map(|user| Some((user["name"].as_str()?.to_owned(), user["createdAt"].as_u64())))
            .collect())
    }

    /// A standby's tenant of this name may be another team's, whose users and admins would gain access.
    async fn require_same_tenant(&self, tenant: &TenantName, wanted: &Protection) -> Result<(), Failure> {
        let path = format!("tenants/{}", encode(tenant.as_str()));
        let primary = &wanted.primary;
        let admins = strings(&self.call(primary, "GET", &path, None).await?["adminRoles"]);
        for standby in &wanted.standbys {
            let theirs = self.users(tenant, standby).await?;
            if let Some((name, _)) = theirs.difference(&self.users(tenant, primary).await?).next() {
                let reason = format!("tenant {tenant} has its own users in region {standby}, such as {name}");
                let remedy =
                    "delete those users or that tenant there. If they are still being replicated, run this again";
                return Err(refuse("everything", reason, remedy));
            }
            let theirs = strings(&self.send(standby, "GET", &path, None).await?.json()["adminRoles"]);
            for role in theirs.iter().filter(|role| !admins.contains(role)) {
                let text = format!(
                    "role '{role}' administers tenant {tenant} only in region {standby}, and gains access to its replicas: if that \
                     is not intended, remove it there with `meridian admin tenants update`"
                );
                crate::notice::Notice::InputWarning(&text).emit();
            }
        }
        Ok(())
    }

    async fn mirror_tenant(&self, tenant: &TenantName, protects_new: bool, wanted: &Protection) -> Result<(), Failure> {
        let name = encode(tenant.as_str());
        let record = self.call(&wanted.primary, "GET", &format!("tenants/{name}"), None).await?;
        let regions = Vec::from_iter(wanted.regions());
        let primary = protects_new.then_some(&wanted.primary);
        let older = self.without_copies(wanted.regions()).await?;
        let has_settings = wanted.holds_late_messages == Some(true) || wanted.geo_durability.is_some();
        if let Some(region) = older.filter(|_| protects_new && has_settings) {
            let reason = format!(
                "region {region} has a node of an older version, which would not apply all options to later namespaces"
            );
            return Err(refuse("everything", reason, &format!("upgrade every node of region {region}")));
        }
        let has_copies = older.is_none();
        // The standbys come first, so that they accept what the primary sends.
        for region in wanted.standbys.iter().chain([&wanted.primary]) {
            let tenant = (*region != wanted.primary).then_some(&record);
            let mut body = json!({ "regions": regions, "primary": primary, "tenant": tenant });
            // An older version refuses these fields.
            if has_copies {
                body["hasCopies"] = json!(true);
                body["holdsLateMessages"] = json!(wanted.holds_late_messages);
                body["geoDurability"] = json!(wanted.geo_durability);
            }
            self.call(region, "POST", &format!("meridian/geo/tenants/{name}"), Some(&body)).await?;
        }
        Ok(())
    }

    /// Gives each standby a key of its own before the first message, which it would otherwise store in plaintext.
    async fn mirror_encryption(&self, tenant: &TenantName, wanted: &Protection) -> Result<(), Failure> {
        let path = format!("tenants/{}/encryption", encode(tenant.as_str()));
        let ours = self.call(&wanted.primary, "GET", &path, None).await?;
        for standby in wanted.standbys.iter().filter(|_| ours["state"] == "on" || ours["state"] == "locked") {
            if self.call(standby, "GET", &path, None).await?["state"] != "off" {
                continue;
            }
            let response = self.send(standby, "PUT", &path, None).await?;
            if !response.is_success() {
                let reason = format!(
                    "tenant {tenant} is encrypted, and region {standby} cannot encrypt it: {}",
                    response.reason()
                );
                return Err(refuse(
                    "every namespace",
                    reason,
                    &format!("give region {standby} a master key, and run this again"),
                ));
            }
        }
        Ok(())
    }

    /// A conversion replaces the standbys' acknowledgements and committed offsets, so the primary must have them first. Returns what it
    /// still lacks after a while.
    async fn await_progress_of_standbys(
        &self,
        namespace: &NamespaceName,
        wanted: &Protection,
    ) -> Result<Option<String>, Failure> {
        let deadline = tokio::time::Instant::now() + PROGRESS_TIME_MAX;
        let members = self.topology.namespace_regions(namespace).await?;
        for region in members.into_iter().map(|member| member.name).filter(|name| *name != wanted.primary) {
            let query = MoveQuery { region, request: MoveRequest::GetDrain };
            while matches!(rpc::send(&self.topology, namespace, &query).await, MoveResponse::Drain(drain) if drain.untold > 0)
            {
                if tokio::time::Instant::now() >= deadline {
                    return Ok(Some(format!(
                        "region {} has acknowledgements or offsets that the primary lacks",
                        query.region
                    )));
                }
                tokio::time::sleep(PROGRESS_POLL_INTERVAL).await;
            }
        }
        Ok(None)
    }

    /// A region stops sending the offsets of its Kafka groups when another one becomes the primary.
    async fn await_progress_of_writers(&self, namespace: &NamespaceName, wanted: &Protection) -> Result<(), Failure> {
        if primary::newest(&self.topology.namespace_regions(namespace).await?).home.is_some() {
            return Ok(());
        }
        let Some(lacking) = self.await_progress_of_standbys(namespace, wanted).await? else { return Ok(()) };
        if wanted.converts {
            return Err(refuse(namespace, lacking, LAG_REMEDY));
        }
        let text = format!("{lacking} in {namespace}; their consumers continue from an earlier position, or from none");
        crate::notice::Notice::InputWarning(&text).emit();
        Ok(())
    }

    async fn protect(
        &self,
        namespace: &NamespaceName,
        wanted: &Protection,
        convert: Option<Convert>,
    ) -> Result<(), Failure> {
        let path = format!("namespaces/{}", namespace_path(namespace));
        let topology = &self.topology;
        let replication = format!("{path}/replication");
        let mut regions = BTreeSet::from_iter(strings(&self.call(&wanted.primary, "GET", &replication, None).await?));
        regions.extend(wanted.regions().map(RegionName::to_string));
        // First, so that a new standby never serves clients itself, and so that the next write gives it the namespace's rates.
        let holds_late_messages = wanted.holds_late_messages;
        let change = ProtectionChange { protected: Some(true), convert, holds_late_messages };
        self.await_progress_of_writers(namespace, wanted).await?;
        if convert == Some(Convert::Now) {
            let unconverted = ProtectionChange { convert: None, holds_late_messages: None, ..change };
            let (record, _) = primary::change(topology, namespace, Some(&wanted.primary), unconverted).await?;
            if record.awaits_conversion()
                && let Some(lacking) = self.await_progress_of_standbys(namespace, wanted).await?
            {
                let text =
                    format!("{namespace} is protected, but not converted: {lacking}\n  what to do: {LAG_REMEDY}");
                return Err(Failure::refused(text));
            }
        }
        let (record, _) = primary::change(topology, namespace, Some(&wanted.primary), change).await?;
        self.call(&wanted.primary, "POST", &replication, Some(&json!(regions))).await?;
        for standby in &wanted.standbys {
            // An older version refuses this without the namespace, and so does a region that does not replicate it yet. Both get the
            // record below.
            let learn = json!({ "do": "learn", "record": record });
            self.send(standby, "POST", &format!("meridian/geo/homes/{}", namespace_path(namespace)), Some(&learn))
                .await?;
            let created = self.send(standby, "PUT", &path, Some(&json!({ "replication_clusters": regions }))).await?;
            // P2
            if created.status != 409 {
                require_success(standby, &created)?;
            } else if !strings(&self.call(standby, "GET", &replication, None).await?)
                .contains(&wanted.primary.to_string())
            {
                self.call(standby, "POST", &replication, Some(&json!(regions))).await?;
            }
        }
        primary::change(topology, namespace, Some(&wanted.primary), change).await?;
        // Last, because receipts wait for the standbys from now on.
        if let Some(durability) = wanted.geo_durability {
            self.call(&wanted.primary, "POST", &format!("{path}/geoDurability"), Some(&json!(durability))).await?;
        }
        Ok(())
    }
}

/// Responses leave out the fields of a policy that are not set.
fn is_unset(value: &Value, unset: &Value) -> bool {
    match value.as_object() {
        Some(fields) => fields.iter().all(|(name, field)| is_unset(field, &unset[name.as_str()])),
        None => value == unset,
    }
}
