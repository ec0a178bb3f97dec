//! Bundle splitting: one hash range becomes several, which different nodes may own.
//!
//! The bundle's topics close; then one transaction changes the namespace record and the owner records, and clients repeat their
//! lookups. So at every revision a topic has one bundle and one owner, and writes of a topic opened earlier fail because its
//! owner record is gone (ADR 0009 §6). A sole node has no owner records: only the namespace record changes, and topics stay open.
//!
//! **States**  topics close → read the namespace record → send the transaction → split, or read again if the namespace record
//! changed meanwhile.
//!
//! **Invariants**
//! - I7  a bundle is split only while none of its topics is loaded, except those of I9, or this node is the only one.
//! - I8  an operator's split request is answered exactly once.
//! - I9  the state topic of an MQTT or AMQP service stays open, and its part stays on this node, so that no client is disconnected.
//!
//! **Out of scope**  Choosing the split point (`tenancy::BundleRange`), assigning the parts (`membership::View`).

use crate::ownership::{BundleEnv, BundleRequest, Bundles, OwnershipAction, load_replicated};
use api::admin_command::{AdminReply, FailureKind, SplitStrategy};
use api::io::AdminId;
use base::Domain;
use context::BrokerContext;
use membership::{BundleId, Owner, OwnerChange};
use meta_api::{Compare, MetaRequest, MetaResponse, Versioned, Write};
use tenancy::{BundleRange, PolicyRecord, keys, topic_hash};
use topic::call::reply;

/// Maximum attempts of a split that conflicts with changes of the namespace record.
const TRIES_MAX: u32 = 8;
/// The topics of a namespace whose hashes decide a split by topic count. Hashes are uniform, so more would only lengthen the step.
const SAMPLED_TOPICS: usize = 16_384;

/// A split in progress.
#[derive(Debug)]
pub(super) struct Split {
    admin_id: Option<AdminId>,
    at: Vec<u32>,
    spread: bool,
    tries: u32,
}

type Failure = (FailureKind, String);

impl Bundles {
    /// Splits a bundle. The result goes to `admin_id`; a failed automatic split raises an alarm.
    pub(crate) fn split(
        &mut self,
        admin_id: Option<AdminId>,
        bundle: &BundleId,
        strategy: SplitStrategy,
        unload: bool,
        env: &mut BundleEnv<'_>,
    ) {
        let at = match self.split_points(bundle, strategy, env.core) {
            Ok(at) => at,
            Err(failure) => return report_split(admin_id, bundle, Err(failure), env),
        };
        self.splitting.insert(bundle.clone(), Split { admin_id, at, spread: unload, tries: 0 });
        match env.core.cluster.view().map(|view| view.owner(bundle)) {
            Some(Owner::Local { epoch, .. }) => {
                self.split_epochs.insert(bundle.clone(), epoch);
                self.releasing.insert(bundle.clone(), false);
                return env.push(OwnershipAction::CloseForSplit(bundle.clone()));
            }
            None if unload => env.push(OwnershipAction::CloseForSplit(bundle.clone())),
            // I7: the bundle has no owner, or this is the only node.
            None | Some(_) => (),
        }
        if !self.read_for_split(bundle, env) {
            self.end_split(bundle, Err(busy()), env);
        }
    }

    /// Validates a split and returns its boundaries.
    fn split_points(
        &self,
        bundle: &BundleId,
        strategy: SplitStrategy,
        core: &BrokerContext,
    ) -> Result<Vec<u32>, Failure> {
        let Some(policies) = core.directory.namespace(&bundle.0) else {
            return Err((FailureKind::NotFound, "Namespace does not exist".to_owned()));
        };
        let rejected = |text: String| (FailureKind::Precondition, text);
        let at = match strategy {
            SplitStrategy::At(at) => at,
            SplitStrategy::Range => {
                let smallest = || rejected(format!("bundle {} is the smallest there is: it cannot be split", bundle.1));
                vec![bundle.1.middle().ok_or_else(smallest)?]
            }
            SplitStrategy::TopicCount => {
                let few = || rejected(format!("bundle {} has fewer than two topics: nothing to split", bundle.1));
                let domains = [Domain::Persistent, Domain::NonPersistent];
                let known = domains.iter().flat_map(|domain| core.directory.iter_topics(&bundle.0, *domain, None));
                let sample: Vec<u32> = known.take(SAMPLED_TOPICS).map(|topic| topic_hash(&topic)).collect();
                let middle = bundle.1.middle().filter(|_| sample.len() == SAMPLED_TOPICS);
                vec![bundle.1.median_of(sample).or(middle).ok_or_else(few)?]
            }
        };
        policies.bundles.split(bundle.1, &at).map_err(|error| rejected(error.to_string()))?;
        let busy = self.splitting.contains_key(bundle) || self.releasing.contains_key(bundle);
        match core.cluster.owner(bundle) {
            Owner::Remote(_) => {
                Err((FailureKind::Unavailable, "another node serves the bundle: ask that one".to_owned()))
            }
            Owner::Local { moving_to: Some(_), .. } => Err(moving()),
            Owner::Local { .. } | Owner::Unowned if busy => Err(moving()),
            Owner::Local { .. } | Owner::Unowned => Ok(at),
        }
    }

    /// Reads the current namespace record for the transaction, once the bundle's topics are closed.
    pub(super) fn read_for_split(&mut self, bundle: &BundleId, env: &mut BundleEnv<'_>) -> bool {
        let key = keys::namespace_key(&bundle.0);
        self.request_meta(MetaRequest::Get { key }, BundleRequest::SplitRead { bundle: bundle.clone() }, env)
    }

    pub(super) fn handle_split_read(&mut self, bundle: &BundleId, response: MetaResponse, env: &mut BundleEnv<'_>) {
        let found = match response {
            MetaResponse::Value(Some(found)) => found,
            MetaResponse::Value(None) => {
                let gone = (FailureKind::NotFound, "Namespace does not exist".to_owned());
                return self.end_split(bundle, Err(gone), env);
            }
            other => return self.end_split(bundle, Err(meta_failure(&other)), env),
        };
        match self.split_request(bundle, &found, env) {
            Ok(request) => {
                if !self.request_meta(request, BundleRequest::Split { bundle: bundle.clone() }, env) {
                    self.end_split(bundle, Err(busy()), env);
                }
            }
            Err(failure) => self.end_split(bundle, Err(failure), env),
        }
    }

    /// The namespace record is written first, so that watchers see the parts before their owners.
    fn split_request(&self, bundle: &BundleId, found: &Versioned, env: &BundleEnv<'_>) -> Result<MetaRequest, Failure> {
        let split = self.splitting.get(bundle).ok_or_else(moving)?;
        let rejected = |text: String| (FailureKind::Precondition, text);
        let mut record: PolicyRecord = serde_json::from_slice(&found.value)
            .map_err(|error| (FailureKind::Internal, format!("the namespace's record cannot be read: {error}")))?;
        let divided =
            record.policies.bundles.split(bundle.1, &split.at).map_err(|error| rejected(error.to_string()))?;
        record.policies.bundles = divided;
        // The version is unchanged: other regions have their own bundles.
        let value = serde_json::to_vec(&record)
            .map_err(|error| (FailureKind::Internal, format!("the namespace's record cannot be written: {error}")))?;
        let owners = match env.core.cluster.view() {
            Some(view) => {
                let parts = bundle.1.parts(&split.at);
                let open = env.loaded_hashes(bundle);
                // I9. Without an open topic, the first part stays.
                let stays = |part: &BundleRange| match open.is_empty() {
                    true => parts.first() == Some(part),
                    false => open.iter().any(|hash| part.contains(*hash)),
                };
                view.split(bundle, &parts, |part| !split.spread || stays(part)).ok_or_else(moving)?
            }
            None => OwnerChange::default(),
        };
        let key = keys::namespace_key(&bundle.0);
        let mut compare = vec![Compare::Version { key: key.clone(), version: found.version }];
        compare.extend(owners.compare);
        let mut writes = vec![Write::Put { key, value: value.into() }];
        writes.extend(owners.writes);
        let served = env.core.cluster.view().is_some() && env.blocks_split(bundle);
        assert!(!served, "Ownership I7: a bundle being split has no open topics");
        Ok(MetaRequest::Txn { compare, writes })
    }

    pub(super) fn handle_split(&mut self, bundle: &BundleId, response: MetaResponse, env: &mut BundleEnv<'_>) {
        self.counts.split.count(&response);
        let again = match self.splitting.get_mut(bundle) {
            Some(split) => {
                split.tries += 1;
                split.tries < TRIES_MAX
            }
            None => false,
        };
        match response {
            MetaResponse::Committed { .. } => self.end_split(bundle, Ok(()), env),
            MetaResponse::Conflict { index: 0, .. } if again && self.read_for_split(bundle, env) => (),
            MetaResponse::Conflict { .. } => self.end_split(bundle, Err(moving()), env),
            other => self.end_split(bundle, Err(meta_failure(&other)), env),
        }
    }

    /// Reports the result (I8). On success, lookups wait until the change arrives here; on failure, the bundle serves again.
    fn end_split(&mut self, bundle: &BundleId, result: Result<(), Failure>, env: &mut BundleEnv<'_>) {
        let Some(split) = self.splitting.remove(bundle) else { return };
        let failed = result.is_err();
        report_split(split.admin_id, bundle, result, env);
        if !failed {
            return;
        }
        self.releasing.remove(bundle);
        self.split_epochs.remove(bundle);
        match env.core.cluster.owner(bundle) {
            Owner::Local { moving_to: None, .. } if !self.draining => load_replicated(bundle, env),
            Owner::Local { .. } => self.begin_release(bundle, env),
            Owner::Remote(_) | Owner::Unowned => (),
        }
        self.retry_lookups(bundle, env);
    }

    /// Aborts the split of a bundle that was lost or is being released.
    pub(super) fn abort_split(&mut self, bundle: &BundleId, env: &mut BundleEnv<'_>) {
        self.split_epochs.remove(bundle);
        if let Some(split) = self.splitting.remove(bundle) {
            report_split(split.admin_id, bundle, Err(moving()), env);
        }
    }
}

fn report_split(admin_id: Option<AdminId>, bundle: &BundleId, result: Result<(), Failure>, env: &mut BundleEnv<'_>) {
    match (admin_id, result) {
        (Some(id), Ok(())) => reply::reply(env.out, id, AdminReply::Done),
        (Some(id), Err((kind, text))) => reply::fail(env.out, id, kind, text),
        (None, Ok(())) => (),
        (None, Err((_, text))) => {
            let text = format!("bundle {}/{} could not be split: {text}", bundle.0, bundle.1);
            env.out.alarm(text);
        }
    }
}

fn moving() -> Failure {
    (FailureKind::Unavailable, "the bundle is moving or being split: try again".to_owned())
}

fn busy() -> Failure {
    (FailureKind::Unavailable, "too many bundles of this node are changing: try again".to_owned())
}

fn meta_failure(response: &MetaResponse) -> Failure {
    let text = match response {
        MetaResponse::Unavailable { reason } => {
            format!("the metadata store did not respond ({reason}): check the namespace's bundles, then try again")
        }
        other => format!("the metadata store answered {other:?}"),
    };
    (FailureKind::Unavailable, text)
}
