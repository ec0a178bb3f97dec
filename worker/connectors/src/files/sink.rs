//! Writes each batch of a partition as one immutable file, in a directory or a bucket.

mod bucket;
mod encode;
mod partition;
mod store;

use crate::files::directory::Directory;
use crate::files::settings::parse;
use crate::framework::{BatchLimits, Context, DeadLetters, Error, Guarantee, Settings, Sink, SinkWriter};
use async_trait::async_trait;
use bucket::BucketOptions;
use encode::{Format, Layout};
use functions::message::Message;
use partition::Partition;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;
use std::time::Duration;
use store::Store;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct FileSink {
    #[serde(default)]
    directory: String,
    #[serde(skip)]
    bucket: Option<BucketOptions>,
    #[serde(alias = "formatType")]
    format: Format,
    with_metadata: bool,
    batch_size: usize,
    max_batch_bytes: usize,
    batch_time_ms: u64,
}

pub(crate) fn configure_files(settings: Settings) -> Result<Box<dyn Sink>, Error> {
    configure(&settings, None)
}

pub(crate) fn configure_objects(settings: Settings) -> Result<Box<dyn Sink>, Error> {
    configure(&settings, Some(parse::<BucketOptions>(&settings)?.validated()?))
}

fn configure(settings: &Settings, bucket: Option<BucketOptions>) -> Result<Box<dyn Sink>, Error> {
    let sink = FileSink { bucket, ..parse(settings)? };
    if sink.with_metadata && sink.format == Format::Lines {
        return Err(Error::new("withMetadata needs the format json or parquet"));
    }
    Ok(Box::new(sink))
}

impl FileSink {
    fn store(&self, context: &dyn Context) -> Result<Box<dyn Store>, Error> {
        Ok(match &self.bucket {
            Some(bucket) => Box::new(bucket.open(context)?),
            None => Box::new(Arc::new(Directory::granted(context, &self.directory)?)),
        })
    }
}

#[async_trait]
impl Sink for FileSink {
    fn guarantee(&self) -> Guarantee {
        Guarantee::ExactlyOnce
    }

    fn batch_limits(&self) -> BatchLimits {
        BatchLimits {
            messages: self.batch_size,
            bytes: self.max_batch_bytes,
            linger: Duration::from_millis(self.batch_time_ms),
        }
    }

    async fn check(&self, context: Arc<dyn Context>) -> Result<Vec<String>, Error> {
        let store = self.store(&*context)?;
        let path = format!(".meridian-test-{}", context.id());
        store.put(&path, "test".into()).await?;
        store.delete(&path).await?;
        // Without the permission to list, S3 does not reveal that an object is missing.
        store.head(&path).await?;
        Ok(Vec::new())
    }

    async fn open(&self, context: Arc<dyn Context>) -> Result<Box<dyn SinkWriter>, Error> {
        Ok(Box::new(Writer {
            store: self.store(&*context)?,
            layout: Layout { format: self.format, with_metadata: self.with_metadata },
            owner: format!("{}-{}", context.region(), context.id()),
            partitions: BTreeMap::new(),
        }))
    }
}

struct Writer {
    store: Box<dyn Store>,
    layout: Layout,
    owner: String,
    partitions: BTreeMap<Arc<str>, Partition>,
}

#[async_trait]
impl SinkWriter for Writer {
    async fn write(&mut self, messages: &[Message], dead_letters: &mut dyn DeadLetters) -> Result<(), Error> {
        let mut by_topic = BTreeMap::<_, Vec<_>>::new();
        for message in messages {
            by_topic.entry(&message.topic).or_default().push(message);
        }
        for (topic, mut messages) in by_topic {
            let partition = match self.partitions.entry(Arc::clone(topic)) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => new.insert(Partition::recover(&*self.store, &self.owner, messages[0]).await?),
            };
            let mut watermark = partition.written;
            messages.retain(|message| watermark.advance(message));
            let mut rest = &messages[..];
            while !rest.is_empty() {
                let encoded = self.layout.encode(rest).await?;
                let taken = &rest[..encoded.count];
                let is_empty = encoded.rejected.len() == encoded.count;
                rest = &rest[encoded.count..];
                if !encoded.rejected.is_empty() {
                    dead_letters.send(encoded.rejected).await?;
                }
                if !is_empty {
                    partition.write(&*self.store, taken, self.layout.extension(), encoded.content.into()).await?;
                }
            }
        }
        Ok(())
    }
}
