//! `meridian restore --verify`: holds a region against a backup, entry by entry and byte by byte. Changes nothing.

use super::Restoring;
use super::claim::MARK;
use super::line::Line;
use super::schemas::{self, Versions};
use super::surplus::unset_surplus;
use super::walk::Walk;
use crate::admin::setup;
use crate::backup::args::Existing;
use crate::backup::cut::Shape;
use crate::backup::manifest::Log;
use crate::backup::reader::Reader;
use crate::backup::region::{COMPACTION, Region, about};
use crate::backup::settings::Settings;
use crate::backup::{note, some_of};
use crate::exit::Failure;
use base::TopicName;
use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};

/// What was found of one log.
#[derive(Debug, Default)]
struct Verdict {
    differences: Vec<String>,
    messages: u64,
    /// Entries at its beginning that the region has let go of.
    trimmed: u64,
}

/// Gives the number of messages that are the same.
///
/// # Errors
/// The differences.
pub(super) async fn all(restoring: &Restoring, found: &Settings, existing: Option<Existing>) -> Result<u64, Failure> {
    let Restoring { region, contents, .. } = restoring;
    let mut wanted = contents.settings.clone();
    let is_marked =
        |name: &&_| found.namespaces.get(*name).is_some_and(|namespace| namespace.properties.contains_key(MARK));
    if let Some(name) = wanted.namespaces.keys().find(is_marked) {
        return Err(Failure::refused(format!("a restore is unfinished in {name}: run it again, and verify then")));
    }
    unset_surplus(&mut wanted, found, existing);
    if existing == Some(Existing::Keep) {
        wanted = Settings { topics: wanted.topics, ..Settings::default() };
    }
    let mut differences = setup::differences(&region.api, &wanted.file()).await?;
    for tenant in &contents.encrypted {
        if !region.is_encrypted(tenant).await? {
            differences.push(format!("tenant {tenant} is not encrypted at rest"));
        }
    }
    let versions = restoring.versions(schemas::find).await?;
    for (topic, schemas) in &contents.schemas {
        let lacking = schemas
            .iter()
            .filter(|schema| versions.get(topic).is_none_or(|found| !found.contains_key(&schema.version)));
        differences
            .extend(lacking.map(|schema| format!("{topic}: the schema of version {} is lacking", schema.version)));
    }
    let verdicts = stream::iter(&contents.logs).map(async |(topic, own)| {
        let verdict = Box::pin(log(restoring, topic, own, versions.get(&topic.partitioned()))).await;
        Ok::<_, Failure>((topic, verdict.map_err(about(topic))?))
    });
    let verdicts: Vec<(&TopicName, Verdict)> = verdicts.buffered(region.jobs).try_collect().await?;
    for (topic, verdict) in &verdicts {
        differences.extend(verdict.differences.iter().map(|how| format!("{topic}: {how}")));
        if verdict.trimmed > 0 {
            note(&format!(
                "{topic} no longer has its first {} entries: they were trimmed, and are not compared",
                verdict.trimmed
            ));
        }
    }
    if differences.is_empty() {
        return Ok(verdicts.iter().map(|(_, verdict)| verdict.messages).sum());
    }
    let cause = "What clients and policies have done since the restore counts too";
    Err(Failure::refused(format!("the region differs from the backup:\n{}{cause}", some_of(&differences))))
}

/// Begins again when the log is trimmed under it.
async fn log(
    restoring: &Restoring,
    topic: &TopicName,
    log: &Log,
    versions: Option<&Versions>,
) -> Result<Verdict, Failure> {
    let region = &restoring.region;
    loop {
        let Some(shape) = region.shape(topic).await? else {
            return Ok(Verdict { differences: vec!["it does not exist".to_owned()], ..Verdict::default() });
        };
        let verdict = against(region, topic, &shape, log, Walk::new(&restoring.catalog, topic, log, versions)).await?;
        if verdict.differences.is_empty() || region.shape(topic).await?.is_none_or(|now| now.trimmed == shape.trimmed) {
            return Ok(verdict);
        }
    }
}

async fn against(
    region: &Region,
    topic: &TopicName,
    shape: &Shape,
    log: &Log,
    mut walk: Walk<'_>,
) -> Result<Verdict, Failure> {
    let mut verdict = Verdict::default();
    let line = match read_back(region, topic, shape, &mut walk, |_, messages| verdict.messages += u64::from(messages))
        .await?
    {
        Ok(line) => line,
        Err(how) => return Ok(Verdict { differences: vec![how], ..verdict }),
    };
    if walk.next().await?.is_some() {
        verdict.differences.push(format!("it ends after {} entries, and the backup has more", line.ordinals.end));
    }
    verdict.trimmed = line.ordinals.start;
    let mut traits = region.subscriptions(topic).await?;
    for (name, wanted) in &log.subscriptions {
        let marks = walk.line.marks(&wanted.acknowledged, 0);
        let how = match shape.cursors.get(name.as_str()).zip(traits.remove(name)) {
            None => "is lacking",
            Some((acks, _)) if line.marks(acks, line.ordinals.start) != marks => "has acknowledged other messages",
            Some((_, traits)) if traits != (wanted.properties.clone(), wanted.replicated) => "has other properties",
            Some(_) => continue,
        };
        verdict.differences.push(format!("subscription {name} {how}"));
    }
    verdict.differences.extend(traits.keys().map(|name| format!("subscription {name} is not in the backup")));
    if log.terminated != shape.terminated {
        verdict.differences.push(format!("it is {}terminated", if shape.terminated { "" } else { "not " }));
    }
    if log.compacted && !line.ordinals.is_empty() && !shape.cursors.contains_key(COMPACTION) {
        verdict.differences.push("it is not compacted".to_owned());
    }
    Ok(verdict)
}

/// Reads all that a log has, which must be what `walk` gives, and gives where it stands; or how it differs. Of a log that was
/// trimmed the beginning is looked for. `seen` gets each entry and the number of its messages.
pub(super) async fn read_back(
    region: &Region,
    topic: &TopicName,
    shape: &Shape,
    walk: &mut Walk<'_>,
    mut seen: impl FnMut(&Bytes, u32),
) -> Result<Result<Line, String>, Failure> {
    let mut reader = Reader::new(region, topic, shape.created_ms, shape.spans_after(None));
    let mut line: Option<Line> = None;
    while let Some(entry) = reader.next().await? {
        let mut own = walk.next().await?;
        while line.is_none() && shape.trimmed.is_some() && own.as_ref().is_some_and(|own| *own != entry.body) {
            own = walk.next().await?;
        }
        match own {
            Some(own) if own == entry.body => seen(&own, walk.messages),
            Some(_) => return Ok(Err(format!("its entry {} is not that of the backup", entry.position))),
            None => return Ok(Err(format!("its entries from {} on are not in the backup", entry.position))),
        }
        line.get_or_insert_with(|| Line::beginning_at(walk.line.ordinals.end - 1)).push(entry.position);
    }
    if line.is_none() && shape.trimmed.is_some() {
        while walk.next().await?.is_some() {}
    }
    Ok(Ok(line.unwrap_or_else(|| Line::beginning_at(walk.line.ordinals.end))))
}
