//! Divides the service into shards (ADR 0052), before the first client connects or during the faults.

use super::routes::{call, route};
use super::site::Site;
use crate::apps::connection::retry;
use admin::Method;
use tenancy::service::Shard;

/// The count at the start, and those to which it is raised.
pub(super) const PLANS: [&[u8]; 7] = [&[2], &[2], &[4], &[1, 2], &[1, 4], &[2, 4], &[1, 2, 4]];

async fn set_count(site: &Site, count: u8) {
    retry(&site.app, async || site.admin().attempt(Method::Post, &route("/shards"), &count.to_string()).await).await;
}

pub(super) async fn set_initial_count(site: &Site) {
    let count @ 2.. = site.features.shards[0] else { return };
    set_count(site, count).await;
    for region in 0..site.layout.regions {
        let difference = async || {
            let known = site.layout.admin(&site.app, region).call(Method::Get, &route("/shards"), "").await;
            (known != count).then(|| format!("region {region} has {known} MQTT shards instead of {count}"))
        };
        site.app.wait_for(difference).await;
    }
}

pub(super) async fn raise_count(site: Site) {
    let counts = &site.features.shards[1..];
    for count in counts {
        site.app.pause(site.layout.options.faults_for / counts.len() as u64).await;
        set_count(&site, *count).await;
    }
}

pub(super) async fn wait_for_final_count(site: &Site) {
    let count @ 2.. = usize::from(site.features.shards_max()) else { return };
    let difference = async || {
        let shards = call(site, Method::Get, &route("")).await["shards"].take();
        (shards.as_array().map(Vec::len) != Some(count)).then(|| format!("{count} MQTT shards must run: {shards}"))
    };
    site.app.wait_for(difference).await;
}

/// Extends a client id until it is in the shard of `other` for the whole run.
pub(super) fn colocate(site: &Site, client_id: &mut String, other: &str) {
    while !Shard::of_client(other, site.features.shards_max()).serves(client_id) {
        client_id.push('x');
    }
}
