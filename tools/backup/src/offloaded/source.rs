//! Reads what a region has offloaded to a bucket: the listing, and the end of each object.

use super::plan::{Content, Key, Planner};
use crate::meter::Meter;
use crate::options::{OffloadRestoreOptions, Repository};
use crate::store::s3;
use bytes::Bytes;
use client::exit::Failure;
use futures_util::{StreamExt, TryStreamExt, stream};
use object::{Bucket, Driver, Object};
use offload::format;
use std::collections::BTreeSet;

const READS_MAX: usize = 32;
/// Enough for the directory of most objects.
const TAIL_BYTES: u64 = 16 << 10;

#[derive(Debug)]
pub(super) struct Source {
    location: String,
    /// As the region's settings name it.
    name: String,
    bucket: Bucket,
    /// Empty, or ends with a slash.
    prefix: String,
}

impl Source {
    /// Sends no request.
    pub(super) fn open(Repository { location, s3: options }: &Repository) -> Result<Self, Failure> {
        let (scheme, path) = location.split_once("://").unwrap_or(("file", location));
        let driver = match scheme.to_ascii_lowercase().as_str() {
            "file" if !path.is_empty() => Driver::Directory,
            "s3" => Driver::S3,
            "gs" => Driver::Gcs,
            "az" => Driver::Azure,
            _ => {
                let forms = "use a directory, or s3://, gs:// or az:// with BUCKET/PREFIX";
                return Err(Failure::usage(format!("'{location}' is not an object store: {forms}")));
            }
        };
        let (name, prefix, bucket) = if driver == Driver::Directory {
            let root = std::path::absolute(path).map_err(|error| Failure::io(format!("cannot open {path}"), error))?;
            (root.to_string_lossy().trim_end_matches('/').to_owned(), "", Bucket::directory(root))
        } else {
            let (name, prefix) = path.split_once('/').unwrap_or((path, ""));
            (name.to_owned(), prefix, s3::open(driver, name, options)?)
        };
        Ok(Self { location: location.clone(), name, bucket, prefix: directory(prefix) })
    }

    /// Adds the objects to the planner, and returns the `PREFIX/REGION` that has them.
    pub(super) async fn scan(
        &self,
        planner: &mut Planner,
        options: &OffloadRestoreOptions,
        meter: &Meter<'_>,
    ) -> Result<String, Failure> {
        let prefix = self.prefix.clone() + &directory(options.source_region.as_deref().unwrap_or_default());
        let listed = Box::pin(self.bucket.list(&prefix)).await;
        let mut listed = listed.map_err(|error| Failure::io(format!("cannot list {}", self.location), error))?;
        if listed.iter().any(|object| object.key.split('/').any(|segment| segment == ".journal")) {
            crate::note("the newest ledgers of the storage class object are still in a journal, and are not restored");
        }
        // The nodes' journals, markers and probes begin with a dot.
        listed.retain(|object| !object.key.split('/').any(|segment| segment.starts_with('.')));
        let (mut objects, foreign): (Vec<_>, Vec<_>) =
            listed.into_iter().partition(|one| Key::parse(&one.key).is_some());
        let source = self.only_source(&objects, &prefix)?;
        let wanted: Vec<_> = options.only.iter().map(|part| format!("{source}{}", part.directory())).collect();
        objects.retain(|object| wanted.is_empty() || wanted.iter().any(|prefix| object.key.starts_with(prefix)));
        meter.start(objects.len() as u64);
        let read = async |object: Object| self.read(&object).await.map(|content| (object.key, content));
        let mut contents = stream::iter(objects).map(read).buffered(READS_MAX);
        let mut deleted = Vec::new();
        while let Some((key, content)) = contents.try_next().await? {
            match content {
                Some(content) => planner.add(&self.name, &key, content),
                None => deleted.push(key),
            }
            meter.advance(1);
        }
        if let Some(first) = deleted.first() {
            planner.report_missing(format!(
                "skipping objects that were deleted since the listing ({}), such as {first}",
                deleted.len()
            ));
        }
        if let Some(first) = foreign.first() {
            planner.note(format!("skipping objects of other programs ({}), such as {}", foreign.len(), first.key));
        }
        Ok(source)
    }

    fn only_source(&self, objects: &[Object], listed: &str) -> Result<String, Failure> {
        let found: BTreeSet<_> = objects.iter().filter_map(|object| Some(Key::parse(&object.key)?.source)).collect();
        match Vec::from_iter(found)[..] {
            [] => Err(Failure::refused(format!("{} has no offloaded objects named {listed}…/TENANT/NAMESPACE/UPLOAD.PART", self.location))
                .hint("name the bucket or directory of the source's [offload] settings; without --source-region, any region is found")),
            [only] => Ok(only.to_owned()),
            ref several => {
                let names: Vec<_> = several.iter().map(|one| one.strip_prefix(&self.prefix).unwrap_or(one)).collect();
                let names = names.join(", ");
                Err(Failure::usage(format!("choose the objects of one region with --source-region: {names:.1000}")))
            }
        }
    }

    /// `None` if the object was deleted since the listing.
    async fn read(&self, object: &Object) -> Result<Option<Content>, Failure> {
        let is_list = Key::parse(&object.key).is_some_and(|key| key.part.is_none());
        let Some(mut tail) = self.tail(object, if is_list { object.bytes } else { TAIL_BYTES }).await? else {
            return Ok(None);
        };
        if is_list {
            return Ok(Some(
                serde_json::from_slice(&tail).map_or_else(|error| Content::Damaged(error.to_string()), Content::Live),
            ));
        }
        if let Some(needed) = format::trailer_bytes(&tail).ok().filter(|needed| *needed > tail.len()) {
            tail = self.tail(object, needed as u64).await?.unwrap_or_default();
        }
        let sections = format::decode_directory(&tail);
        Ok(Some(sections.map_or_else(|error| Content::Damaged(error.to_string()), Content::Sections)))
    }

    async fn tail(&self, Object { key, bytes, .. }: &Object, length: u64) -> Result<Option<Bytes>, Failure> {
        if *bytes == 0 {
            return Ok(Some(Bytes::new()));
        }
        Box::pin(self.bucket.get_range(key, bytes.saturating_sub(length)..*bytes)).await.map_err(|error| {
            let failure = Failure::io(format!("cannot read object {key} in {}", self.location), &error);
            if error.is_archived() { failure.hint("restore the archived objects in the store first") } else { failure }
        })
    }
}

/// The segments of `path`, each followed by a slash.
fn directory(path: &str) -> String {
    path.split('/').filter(|segment| !segment.is_empty()).flat_map(|segment| [segment, "/"]).collect()
}
