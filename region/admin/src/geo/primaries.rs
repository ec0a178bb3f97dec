//! Endpoints to read and change the primary region of a namespace. A Meridian extension.
//!
//! **Invariants**
//! - I1  a change names the record version it is based on; on a mismatch nothing is written and the current record is returned.
//! - I2  a primary region must replicate the namespace and be reachable for redirected clients.
//! - I3  only a super user turns protection on or off, or converts a namespace. Protection begins without the generations of an earlier protection.
//! - I4  exact copies do not end while a standby has set messages aside that it has yet to copy from the primary.
//!
//! **Out of scope**  The allowed transitions and their results (`tenancy::PrimaryRecord`).
//!
//! **Tests**  `tests/primaries.rs`.

use crate::HttpResponse;
use crate::cluster::clusters;
use crate::geo::topic_scan::{Collector, scan};
use crate::handler::access::is_operator;
use crate::handler::call::Call;
use crate::handler::record::{Edit, decode_or_default, edit_record, purge, put_json};
use crate::handler::step::{Context, Next, Step, Then};
use crate::http::response::{ApiError, json};
use api::admin_command::{AdminCommand, AdminReply, TopicOp};
use base::{Mono, NamespaceName, RegionName, TopicName};
use context::primary::Routing;
use serde::{Deserialize, Serialize};
use service::{AdminRequest, Kind};
use std::time::Duration;
use tenancy::{PrimaryAuthor, PrimaryError, PrimaryRecord, PrimaryTransition, Publishers, TenantInfo, keys};

/// Default and maximum number of records per response.
const LIMIT_DEFAULT: usize = 1_000;
const LIMIT_MAX: usize = 10_000;
/// How long a switchover may keep clients waiting, in seconds.
const SWITCHOVER_MAX_S: u64 = 10;
/// How long a switchover waits for a service that is restarting, before it begins.
const SERVICES_TIME_MAX: Duration = Duration::from_secs(3);
/// How long the end of a protection waits for a standby that is copying its logs again.
const REJOIN_TIME_MAX: Duration = Duration::from_secs(10);
const REJOIN_RETRY_DELAY: Duration = Duration::from_millis(250);
const SERVICES_RETRY_DELAY: Duration = Duration::from_millis(50);

/// One item of the list response.
#[derive(Serialize)]
struct Listed<'a> {
    namespace: &'a NamespaceName,
    #[serde(flatten)]
    record: &'a PrimaryRecord,
}

/// The response to a change based on a stale record.
#[derive(Serialize)]
struct Outdated<'a> {
    reason: String,
    #[serde(flatten)]
    record: &'a PrimaryRecord,
}

/// The request body of a change.
#[derive(Clone, Debug, Deserialize)]
#[serde(tag = "do", rename_all = "lowercase")]
enum ChangeBody {
    Leave {
        to: RegionName,
        #[serde(default)]
        seconds: Option<u64>,
        #[serde(flatten)]
        seen: ExpectedVersion,
    },
    Settle {
        home: RegionName,
        #[serde(flatten)]
        seen: ExpectedVersion,
    },
    Take {
        home: RegionName,
        #[serde(flatten)]
        seen: ExpectedVersion,
    },
    Clear {
        #[serde(flatten)]
        seen: ExpectedVersion,
    },
    /// A record copied from another region.
    Learn { record: Box<PrimaryRecord> },
}

/// The record version that a change is based on.
#[derive(Clone, Copy, Debug, Deserialize)]
struct ExpectedVersion {
    term: u64,
    step: u64,
    #[serde(default)]
    publishers: Option<Publishers>,
    /// Turns protection on or off.
    #[serde(default)]
    protected: Option<bool>,
    /// The caller has checked that every region of the namespace can have exact copies.
    #[serde(default)]
    convert: Option<Convert>,
    #[serde(default)]
    holds_late_messages: Option<bool>,
}

/// When the standbys of a protected namespace become exact copies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
enum Convert {
    /// Now, if no standby has any topic of it. Otherwise the region decides (`broker::replication::conversions`).
    IfNew,
    /// The standbys copy its logs again, whatever their size.
    Now,
}

pub(crate) fn list(context: &Context<'_>, call: Call) -> Next {
    let after = call.query.get("after").filter(|text| !text.is_empty());
    let after = after.map(|text| NamespaceName::parse(text)).transpose()?;
    let limit = match call.query.get("limit").map(|text| text.parse::<usize>()) {
        None => LIMIT_DEFAULT,
        Some(Ok(count)) if (1..=LIMIT_MAX).contains(&count) => count,
        Some(_) => return Err(ApiError::bad_value(format!("limit must be a number from 1 to {LIMIT_MAX}"))),
    };
    let all = context.directory().primaries(after.as_ref()).take(limit);
    Ok(Step::Reply(json(&all.map(|(namespace, record)| Listed { namespace, record }).collect::<Vec<_>>())))
}

pub(crate) fn get(context: &Context<'_>, call: Call) -> Next {
    let namespace = call.known_namespace(context)?;
    let none = PrimaryRecord::default();
    Ok(Step::Reply(json(context.directory().primary(&namespace).unwrap_or(&none))))
}

pub(crate) fn change(context: &Context<'_>, call: Call) -> Next {
    let wish: Result<ChangeBody, _> =
        call.required("primary region change ({\"do\":\"leave\"|\"settle\"|\"take\"|\"clear\"|\"learn\", …})");
    // A new standby learns of the primary before it has the namespace, which it would otherwise serve itself.
    let may_be_unknown = matches!(wish, Ok(ChangeBody::Learn { .. })) && is_operator(context, &call);
    let namespace = if may_be_unknown { call.namespace()? } else { call.known_namespace(context)? };
    let wish = wish?;
    let by = call.identity.as_ref().map(|identity| identity.caller().role().to_owned());
    let directory = context.directory();
    let is_protected = directory.is_protected(&namespace);
    let protects = match &wish {
        ChangeBody::Settle { seen, .. } | ChangeBody::Take { seen, .. } | ChangeBody::Leave { seen, .. } => {
            seen.protected
        }
        ChangeBody::Clear { .. } => Some(false),
        ChangeBody::Learn { record } => Some(record.protected),
    };
    if protects.is_some_and(|on| on != is_protected) && !is_operator(context, &call) {
        let reason = format!("only a super user turns the protection of namespace {namespace} on or off"); // I3
        return Err(ApiError::new(403, reason));
    }
    if matches!(&wish, ChangeBody::Settle { seen, .. } if seen.convert.is_some()) && !is_operator(context, &call) {
        return Err(ApiError::new(403, format!("only a super user converts namespace {namespace} to exact copies")));
    }
    // Replication delivers such a record. One that a tenant admin has made up could be of any size, or have other voters or tenures.
    let is_of_operator = |record: &PrimaryRecord| {
        record.auto_failover.is_some() || record.copies.is_some() || record.former_copies.is_some()
    };
    if let ChangeBody::Learn { record } = &wish
        && [Some(&**record), directory.primary(&namespace)].into_iter().flatten().any(is_of_operator)
        && !is_operator(context, &call)
    {
        return get(context, call);
    }
    if protects == Some(true) && !is_protected && !matches!(wish, ChangeBody::Learn { .. }) {
        if !context.core.is_format_11_enabled() {
            return Err(ApiError::new(
                412,
                format!("namespace {namespace} is not protected: upgrade every node of this region"),
            ));
        }
        // Standbys have not followed the deletions since, and would now delete what they hold.
        return purge(keys::generations_prefix(&namespace), move |_| write_change(namespace, wish, by)); // I3
    }
    if ends_copies(&wish) && context.core.log_copies(&namespace).is_some() && context.core.is_primary_of(&namespace) {
        let deadline = context.now.mono + REJOIN_TIME_MAX;
        let name = namespace.clone();
        return await_rejoins(context, name, deadline, Box::new(move |_, ()| write_change(namespace, wish, by)))
            .map(Step::without_redirect);
    }
    let is_served = matches!(context.core.consumer_routing(&namespace), Routing::Local | Routing::Unconfirmed)
        && !directory.tenant(namespace.tenant()).is_some_and(TenantInfo::is_suspended);
    let states: Vec<_> = Kind::ALL
        .into_iter()
        .filter(|kind| {
            matches!(wish, ChangeBody::Leave { .. }) && is_served && directory.has_state_topic(*kind, &namespace)
        })
        .flat_map(|kind| context.core.state_topics(kind, &namespace))
        .collect();
    if states.is_empty() {
        return write_change(namespace, wish, by);
    }
    await_services(
        states,
        context.now.mono + SERVICES_TIME_MAX,
        Box::new(move |_, ()| write_change(namespace, wish, by)),
    )
    .map(Step::without_redirect)
}

/// A failover never waits.
fn ends_copies(change: &ChangeBody) -> bool {
    match change {
        ChangeBody::Clear { .. } => true,
        ChangeBody::Settle { seen, .. } | ChangeBody::Leave { seen, .. } => {
            seen.protected == Some(false) || seen.publishers == Some(Publishers::Everywhere)
        }
        ChangeBody::Take { .. } | ChangeBody::Learn { .. } => false,
    }
}

/// A topic that a region is still copying.
struct FirstRejoin(Option<(TopicName, RegionName)>);

impl Collector for FirstRejoin {
    fn add(&mut self, _: &Context<'_>, topic: TopicName, reply: AdminReply) -> Result<(), ApiError> {
        if let (None, AdminReply::Drain(mut drain)) = (&self.0, reply) {
            self.0 = drain.rejoining.pop().map(|region| (topic, region));
        }
        Ok(())
    }
}

/// I4
fn await_rejoins(context: &Context<'_>, namespace: NamespaceName, deadline: Mono, then: Then<()>) -> Next {
    scan(context, namespace.clone(), TopicOp::Drain, FirstRejoin(None), move |context, FirstRejoin(rejoining)| {
        let Some((topic, region)) = rejoining else { return then(context, ()) };
        if context.now.mono >= deadline {
            let reason = format!(
                "namespace {namespace} stays protected: region {region} is still copying {topic}, and would get or send its \
                 messages twice. Try again when `meridian geo check` passes, or run `meridian geo remove-region` if that region is lost"
            );
            return Err(ApiError::new(412, reason));
        }
        Ok(Step::Wait {
            until: Box::new(|_| false),
            deadline: Some(context.now.mono + REJOIN_RETRY_DELAY),
            then: Box::new(move |context, ()| await_rejoins(context, namespace, deadline, then)),
        })
    })
}

/// An MQTT or AMQP service responds once its whole state is in entries that are replicated, which a switchover then drains.
fn await_services(states: Vec<TopicName>, deadline: Mono, then: Then<()>) -> Next {
    let summary = |topic| AdminCommand::Service { topic, request: AdminRequest::default() };
    Step::commands(states.iter().cloned().map(summary).collect(), move |context, replies| {
        let failed = states.iter().zip(replies).find(|(_, reply)| !matches!(reply, AdminReply::Service(Ok(_))));
        let Some((topic, _)) = failed else { return then(context, ()) };
        if context.now.mono >= deadline {
            let reason =
                format!("the service of {topic} is not running, so other regions may lack its state: try again");
            return Err(ApiError::new(503, reason));
        }
        Ok(Step::Wait {
            until: Box::new(|_| false),
            deadline: Some(context.now.mono + SERVICES_RETRY_DELAY),
            then: Box::new(move |_, ()| await_services(states, deadline, then)),
        })
    })
}

fn write_change(namespace: NamespaceName, wish: ChangeBody, by: Option<String>) -> Next {
    let key = keys::primary_key(&namespace);
    edit_record(key.clone(), move |context, found| {
        let current: PrimaryRecord = decode_or_default(found, &key)?;
        let next = match &wish {
            ChangeBody::Learn { record } => learn(context, &namespace, &current, record)?,
            wish => match decide(context, &namespace, &current, wish, by.clone())? {
                Ok(next) => Some(next),
                Err(response) => return Ok(Edit { compare: Vec::new(), writes: Vec::new(), response }),
            },
        };
        let writes = next.iter().map(|next| put_json(key.clone(), next)).collect::<Result<_, _>>()?;
        Ok(Edit { compare: Vec::new(), writes, response: json(&next.unwrap_or(current)) })
    })
}

/// The record that results from a change. The inner error is the response to a version mismatch (I1).
fn decide(
    context: &Context<'_>,
    namespace: &NamespaceName,
    current: &PrimaryRecord,
    change: &ChangeBody,
    by: Option<String>,
) -> Result<Result<PrimaryRecord, HttpResponse>, ApiError> {
    let now_ms = context.now.wall_ms;
    let (transition, seen) = match change {
        ChangeBody::Leave { to, seconds, seen } => {
            let seconds = seconds.unwrap_or(SWITCHOVER_MAX_S);
            if !(1..=SWITCHOVER_MAX_S).contains(&seconds) {
                let reason = format!("clients wait while a namespace moves: seconds must be 1 to {SWITCHOVER_MAX_S}");
                return Err(ApiError::bad_value(reason));
            }
            (PrimaryTransition::BeginSwitchover { to: to.clone(), until_ms: now_ms + seconds * 1_000 }, *seen)
        }
        // Without the gap of a failover, the new primary would reuse the offsets of the messages that it lacks.
        ChangeBody::Settle { home, seen } if is_undrained_move(current, home, context.directory().cluster_name()) => {
            (PrimaryTransition::Failover { home: home.clone() }, *seen)
        }
        ChangeBody::Settle { home, seen } => (PrimaryTransition::Set { home: home.clone() }, *seen),
        ChangeBody::Take { home, seen } => (PrimaryTransition::Failover { home: home.clone() }, *seen),
        ChangeBody::Clear { seen } => (PrimaryTransition::Clear, *seen),
        ChangeBody::Learn { .. } => unreachable!("primaries: the caller handles Learn"),
    };
    if (seen.term, seen.step) != (current.term, current.step) {
        return Ok(Err(outdated(namespace, current)));
    }
    if let PrimaryTransition::BeginSwitchover { to: region, .. }
    | PrimaryTransition::Set { home: region }
    | PrimaryTransition::Failover { home: region } = &transition
    {
        check_primary(context, namespace, region)?;
    }
    let writer = context.directory().cluster_name().clone();
    let author = PrimaryAuthor { writer, writer_number: context.core.options.region, by, now_ms };
    let is_converted = matches!(&transition, PrimaryTransition::Set { home } if *home == author.writer)
        && seen.convert.is_some_and(|convert| may_convert(context, namespace, convert));
    let next = current.apply(transition, seen.publishers, author);
    let next = next.and_then(|next| next.with_protection(seen.protected.unwrap_or(current.protected)));
    let next = next.map_err(|error| rejected(namespace, &error))?;
    let mut next = if is_converted { context.core.converted(namespace, next, now_ms) } else { next };
    // The only region that may have had topics which the primary lacked is now the primary itself.
    let regions = context.directory().namespace(namespace).map_or(0, |policies| policies.replication_clusters.len());
    let is_switched_over =
        current.to.is_some() && current.to == next.home && matches!(change, ChangeBody::Settle { .. });
    if let Some(copies) = next.copies.as_mut().filter(|_| is_switched_over && regions == 2) {
        copies.closed_gaps = copies.gaps;
    }
    match (&mut next.copies, seen.holds_late_messages) {
        (Some(copies), Some(holds)) => copies.holds_late_messages = holds,
        (None, Some(true)) => return Err(rejected(namespace, &PrimaryError::NoCopies)),
        (None, Some(false)) | (_, None) => (),
    }
    Ok(Ok(next))
}

/// Whether the primary `own` hands exact copies over without a pause.
fn is_undrained_move(current: &PrimaryRecord, to: &RegionName, own: &RegionName) -> bool {
    current.copies.is_some() && current.to.is_none() && current.home.as_ref() == Some(own) && to != own
}

fn may_convert(context: &Context<'_>, namespace: &NamespaceName, convert: Convert) -> bool {
    let directory = context.directory();
    let is_replicated = directory.namespace(namespace).is_some_and(|own| own.replication_clusters.len() > 1);
    let has_topics = !directory.topics_of(namespace, base::Domain::Persistent, None, 1).is_empty();
    context.core.is_format_21_enabled() && (convert == Convert::Now || !is_replicated || !has_topics)
}

fn outdated(namespace: &NamespaceName, record: &PrimaryRecord) -> HttpResponse {
    let reason = format!(
        "the primary region of namespace {namespace} was changed meanwhile and is at term {}, step {}: read it \
         again, then retry",
        record.term, record.step
    );
    HttpResponse { status: 409, ..json(&Outdated { reason, record }) }
}

fn rejected(namespace: &NamespaceName, error: &PrimaryError) -> ApiError {
    ApiError::bad_value(format!("the primary region of namespace {namespace} is unchanged: {error}"))
}

/// Checks that a region may be the namespace's primary (I2).
fn check_primary(context: &Context<'_>, namespace: &NamespaceName, region: &RegionName) -> Result<(), ApiError> {
    let directory = context.directory();
    let data = directory.cluster(region).ok_or_else(|| clusters::missing(region))?;
    require_replicated(context, namespace, region)?;
    if region == directory.cluster_name() && context.core.emptied.contains(namespace) {
        return Err(ApiError::bad_value(format!(
            "region {region} cannot be the primary of namespace {namespace}: it has started on old or empty disks, and lacks earlier \
             messages. Choose another region, or run `meridian geo start-fresh` here if all others are lost"
        )));
    }
    if region != directory.cluster_name() && data.broker_service_url.is_none() && data.broker_service_url_tls.is_none()
    {
        return Err(ApiError::bad_value(format!(
            "cluster {region} has no broker URL here, so that clients of namespace {namespace} could not be sent there: \
             register it with `clusters update {region} --broker-url pulsar://host:6650`"
        )));
    }
    Ok(())
}

fn require_replicated(context: &Context<'_>, namespace: &NamespaceName, region: &RegionName) -> Result<(), ApiError> {
    let policies = context.directory().namespace(namespace);
    if policies.is_some_and(|policies| policies.replication_clusters.contains(region)) {
        return Ok(());
    }
    Err(ApiError::bad_value(format!(
        "namespace {namespace} does not replicate with cluster {region}, which therefore has no messages of it: add it with \
         `namespaces set-clusters {namespace} --clusters …` first"
    )))
}

/// Returns another region's record if it is newer than ours.
fn learn(
    context: &Context<'_>,
    namespace: &NamespaceName,
    current: &PrimaryRecord,
    record: &PrimaryRecord,
) -> Result<Option<PrimaryRecord>, ApiError> {
    record.check().map_err(|error| rejected(namespace, &error))?;
    // Its writer may have been removed since.
    let has_namespace = context.directory().namespace(namespace).is_some();
    for region in record.home.iter().chain(&record.to).filter(|_| has_namespace) {
        require_replicated(context, namespace, region)?;
    }
    let core = context.core;
    Ok(record.is_newer_than(current, |region| core.number_of(region)).then(|| record.clone()))
}
