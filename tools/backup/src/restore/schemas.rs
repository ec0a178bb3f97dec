//! Schema restore for one topic. Versions keep their numbers where the region allows it; otherwise messages are renumbered.

use crate::manifest::Schema;
use crate::region::{Region, schemas_of};
use base::TopicName;
use client::admin::manifest::setup::is_same_schema;
use client::exit::Failure;
use std::collections::BTreeMap;

/// From the backup's version to the region's.
pub(super) type Versions = BTreeMap<u64, u64>;

/// Maps the versions that the region already has.
pub(super) async fn find(region: &Region, topic: &TopicName, wanted: &[Schema]) -> Result<Versions, Failure> {
    let mut known = region.schemas(topic).await?;
    if wanted.iter().any(|schema| !schema.in_force) {
        // Deleted versions are not listed. They come first, and the deletion marker after them reads as not found.
        let mut version = 0;
        while let Some(schema) = region.schema(topic, version).await? {
            known.push(schema);
            version += 1;
        }
        for schema in wanted.iter().filter(|schema| !schema.in_force && schema.version > version) {
            known.extend(region.schema(topic, schema.version).await?);
        }
    }
    let version_of = |schema: &Schema| {
        let mut matching = known.iter().filter(|known| (known.in_force || !schema.in_force) && is_same(known, schema));
        Some((schema.version, matching.next()?.version))
    };
    Ok(wanted.iter().filter_map(version_of).collect())
}

/// Registers missing versions: first those only old messages need, which are then deleted, then the active ones.
pub(super) async fn register(region: &Region, topic: &TopicName, wanted: &[Schema]) -> Result<Versions, Failure> {
    let path = format!("{}/schema", schemas_of(topic));
    let post = async |schema: &Schema| {
        let version = region
            .change(
                "POST",
                &format!("{path}?minVersion={}", u32::try_from(schema.version).unwrap_or(0)),
                Some(&schema.definition),
            )
            .await?
            .and_then(|response| response["version"]["version"].as_u64());
        version.ok_or_else(|| Failure::refused("the server did not return the version of a schema"))
    };
    let is_current = |schema: &&Schema| wanted.iter().any(|other| other.in_force && is_same(other, schema));
    let (current, retired): (Vec<&Schema>, Vec<&Schema>) = wanted.iter().partition(is_current);
    let mut versions = find(region, topic, wanted).await?;
    let mut must_delete = false;
    for schema in &retired {
        if let std::collections::btree_map::Entry::Vacant(free) = versions.entry(schema.version) {
            free.insert(post(schema).await?);
            must_delete = true;
        }
    }
    // An earlier run may have been stopped before it deleted them.
    let is_retired = |known: &Schema| retired.iter().any(|schema| is_same(known, schema));
    if must_delete || (!retired.is_empty() && region.schemas(topic).await?.iter().any(is_retired)) {
        region.change("DELETE", &path, None).await?;
    }
    // Active versions first, so that they keep their order; the others duplicate one of them.
    for schema in
        current.iter().filter(|schema| schema.in_force).chain(current.iter().filter(|schema| !schema.in_force))
    {
        versions.insert(schema.version, post(schema).await?);
    }
    Ok(versions)
}

fn is_same(one: &Schema, other: &Schema) -> bool {
    one.definition == other.definition || is_same_schema(&one.definition, &other.definition)
}
