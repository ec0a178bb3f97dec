//! Writes the files of one partition exactly once.
//!
//! Before each file, the sink stores an intent with the file's name and the positions before and after it. After a failure, the
//! file's existence decides which position is true.

use super::store::Store;
use crate::framework::{Error, Watermark};
use bytes::Bytes;
use chrono::DateTime;
use functions::message::Message;
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize)]
struct Intent {
    date: String,
    name: String,
    before: Watermark,
    after: Watermark,
}

pub(super) struct Partition {
    directory: String,
    /// The region and the sink.
    owner: String,
    pub(super) written: Watermark,
    /// The path and end of a file that was missing at recovery. A killed worker's upload can still complete.
    abandoned: Option<(String, Watermark)>,
}

/// A path segment that is neither hidden, `..` nor too long. Different names stay different.
fn segment(name: &str) -> String {
    let escape = |(index, byte): (usize, u8)| {
        let is_plain = byte.is_ascii_alphanumeric() || (index > 0 && b"-_.".contains(&byte));
        if is_plain { char::from(byte).into() } else { format!("!{byte:02x}") }
    };
    let escaped: String = name.bytes().enumerate().map(escape).collect();
    if escaped.len() <= 200 { escaped } else { format!("{escaped:.150}!!{:08x}", crc32c::crc32c(name.as_bytes())) }
}

impl Partition {
    /// `first` is the first unacknowledged message.
    pub(super) async fn recover(store: &dyn Store, owner: &str, first: &Message) -> Result<Self, Error> {
        let topic = first.topic.split_once("://").map_or(&*first.topic, |(_, name)| name);
        let directory = topic.splitn(3, '/').map(segment).collect::<Vec<_>>().join("/");
        let mut partition = Self { directory, owner: owner.to_owned(), written: Watermark::default(), abandoned: None };
        let path = partition.intent_path();
        let Some(json) = store.head(&path).await? else { return Ok(partition) };
        let damaged =
            |_| Error::new(format!("{path} is damaged or archived; delete it, which may repeat the last batch"));
        let intent: Intent = serde_json::from_slice(&json).map_err(damaged)?;
        let path = partition.path(&intent);
        if intent.after.covers(first) && store.head(&path).await?.is_none() {
            partition.written = intent.before;
            partition.abandoned = Some((path, intent.after));
        } else {
            partition.written = intent.after;
        }
        Ok(partition)
    }

    fn intent_path(&self) -> String {
        format!("_meridian/{}/{}.intent", segment(&self.owner), self.directory)
    }

    fn path(&self, intent: &Intent) -> String {
        format!("{}/{}/{}", self.directory, segment(&intent.date), segment(&intent.name))
    }

    pub(super) async fn write(
        &mut self,
        store: &dyn Store,
        messages: &[&Message],
        extension: &str,
        content: Bytes,
    ) -> Result<(), Error> {
        let Some((first, last)) = messages.first().zip(messages.last()) else { return Ok(()) };
        let id = first.id;
        let time_ms = first.publish_time_ms;
        let count = messages.len();
        let mut intent = Intent {
            date: DateTime::from_timestamp_millis(time_ms.cast_signed()).unwrap_or_default().date_naive().to_string(),
            // Names sort in log order, and files with the same name have the same messages.
            name: format!(
                "{:020}-{:010}-{:06}-{count}-{time_ms}-{}.{extension}",
                id.ledger,
                id.entry,
                id.batch_index.max(0),
                self.owner
            ),
            before: self.written,
            after: self.written,
        };
        for message in messages {
            intent.after.advance(message);
        }
        let path = self.path(&intent);
        store.put(&self.intent_path(), serde_json::json!(intent).to_string().into()).await?;
        store.put(&path, content).await?;
        self.written = intent.after;
        self.abandoned.take_if(|(abandoned, _)| *abandoned == path);
        // It is deleted only when other files have all its messages.
        match self.abandoned.take_if(|(_, end)| *end == intent.after || !end.covers(last)) {
            Some((abandoned, _)) => store.delete(&abandoned).await,
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::segment;

    #[test]
    fn a_topic_name_cannot_leave_the_directory() {
        assert_eq!(
            ["..", "a/../b", "_meridian", "t-partition-1"].map(segment),
            ["!2e.", "a!2f..!2fb", "!5fmeridian", "t-partition-1"]
        );
        assert_ne!(segment(&"ü".repeat(100)), segment(&"ü".repeat(101)));
    }
}
