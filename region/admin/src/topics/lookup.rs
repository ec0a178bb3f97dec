//! Topic lookup over HTTP.
//!
//! A standalone server that detected its own hostname may be known by another name outside, as in a container. Its lookups return
//! the host that the client used.

use crate::handler::call::Call;
use crate::handler::record::policies;
use crate::handler::step::{Context, Next, Step};
use crate::handler::topic::existing;
use crate::http::listeners::LISTENER_PARAMETER;
use crate::http::response::{ApiError, json, text};
use crate::topics::auto_create;
use crate::{HttpResponse, Scheme};
use api::admin_command::AdminCommand;
use api::event::BrokerUrls;
use api::txn::coordinator_of;
use base::{RegionName, TopicName};
use context::BrokerContext;
use context::listeners;
use context::primary::HttpLookup;
use membership::Owner;
use serde_json::json as object;
use tenancy::keys;

pub(crate) fn broker(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic_in_known_namespace(context)?;
    if let Some(unknown) = call.listener.as_ref().filter(|name| !context.core.listeners.has(name)) {
        return Err(ApiError::new(400, listeners::missing(unknown)));
    }
    // A client that reads the local replica is not redirected to the primary region.
    let target = if call.flag("local") { HttpLookup::Local } else { context.core.http_lookup(&topic) };
    match target {
        HttpLookup::Local if coordinator_of(&topic).is_some() => lookup_local(context, call),
        HttpLookup::Local if topic.is_persistent() && auto_create::rule(context, &topic).is_none() => {
            auto_create::catch_up(context, topic, |context| {
                existing(context, &call).and_then(|_| lookup_local(context, call))
            })
        }
        HttpLookup::Local => lookup_local(context, call),
        HttpLookup::Region { name, http_url, https_url } => {
            let url = if call.scheme == Scheme::Https { https_url } else { http_url };
            let url = url.ok_or_else(|| no_url(&topic, &name))?;
            Ok(Step::Reply(redirect_to_region(&url, &topic, call.query.get(LISTENER_PARAMETER))))
        }
        HttpLookup::Unavailable(_) => {
            let again = topic.clone();
            let is_known = move |core: &BrokerContext| !matches!(core.http_lookup(&again), HttpLookup::Unavailable(_));
            Step::wait(is_known, move |context| match context.core.http_lookup(&topic) {
                HttpLookup::Unavailable(reason) => Err(ApiError::new(503, reason)),
                HttpLookup::Local | HttpLookup::Region { .. } => broker(context, call),
            })
        }
    }
}

fn no_url(topic: &TopicName, region: &RegionName) -> ApiError {
    ApiError::new(
        503,
        format!(
            "topic {topic} is served in region {region}, and no URL of it is registered here for this port: register one with \
             `clusters update {region} --url …`, or ask region {region} itself"
        ),
    )
}

/// Redirects the lookup to another region.
fn redirect_to_region(url: &str, topic: &TopicName, listener: Option<&String>) -> HttpResponse {
    let domain = topic.domain().as_str();
    let namespace = topic.namespace();
    let local = keys::encode(topic.local());
    let query = listener.map(|name| format!("?{LISTENER_PARAMETER}={}", keys::encode(name))).unwrap_or_default();
    let location = format!("{}/lookup/v2/topic/{domain}/{namespace}/{local}{query}", url.trim_end_matches('/'));
    HttpResponse { status: 307, headers: vec![("Location".to_owned(), location)], ..text("") }
}

fn lookup_local(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic()?;
    let core = context.core;
    let mut owner = match core.owner_of(&topic) {
        Owner::Local { .. } => core.local_lookup_result(),
        Owner::Remote(shard) => core.lookup_result_for(shard),
        Owner::Unowned => {
            return Step::command(AdminCommand::FindOwner { topic }, move |context, _| broker(context, call));
        }
    };
    owner.keep_address = core.keep_client_address;
    if let Some(name) = call.listener.as_ref().filter(|name| !core.listeners.is_ordinary(name)) {
        core.listeners.translate_lookup(name, &mut owner);
        if owner.urls == BrokerUrls::default() {
            return Err(ApiError::new(503, listeners::missing(name)));
        }
    }
    let host = call.host.as_deref().filter(|_| owner.keep_address).and_then(host_name);
    let there = |url: String| host.map(|host| at_host(&url, host)).unwrap_or(url);
    let [plain, tls, http, https] =
        [owner.urls.plain, owner.urls.tls, owner.http_url, owner.https_url].map(|url| url.map(there));
    // Clients fail when one of the two broker keys is missing.
    Ok(Step::Reply(json(&object!({
        "brokerUrl": plain,
        "brokerUrlTls": tls,
        "httpUrl": http,
        "httpUrlTls": https,
        "nativeUrl": plain,
    }))))
}

/// The host in `host:port`; `None` if it is not valid in a URL.
pub(crate) fn host_name(host: &str) -> Option<&str> {
    let name = match host.rsplit_once(':') {
        Some((name, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) && !name.is_empty() => name,
        _ => host,
    };
    let address = name.strip_prefix('[').and_then(|name| name.strip_suffix(']')).unwrap_or_default();
    let is_address =
        address.contains(':') && address.bytes().all(|byte| byte.is_ascii_hexdigit() || b":.".contains(&byte));
    let is_name = !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._".contains(&byte));
    (is_name || is_address).then_some(name)
}

/// The same URL at another host.
fn at_host(url: &str, host: &str) -> String {
    match url.split_once("://").and_then(|(scheme, rest)| Some((scheme, rest.rsplit_once(':')?.1))) {
        Some((scheme, port)) => format!("{scheme}://{host}:{port}"),
        None => url.to_owned(),
    }
}

pub(crate) fn bundle(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic()?;
    Ok(Step::Reply(text(policies(context, topic.namespace())?.bundles.range_of(&topic).to_string())))
}
