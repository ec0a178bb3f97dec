//! Finds the input and the outputs of a message, by the properties that functions give to their outputs.

use api::insight::MessageTrace;
use base::{Position, TopicName};
use client::admin::api::items;
use client::exit::Failure;
use client::message_id::MessageId;
use client::node::{NodeClient, read, topic_path};
use serde_json::{Value, json};
use std::fmt;

const PAGE_ENTRIES: usize = 200;
/// Pages per searched topic, divided among its partitions.
const PAGES_MAX: u32 = 50;
/// How far a worker's clock may lag behind a node's.
const SKEW_MS: u64 = 250;

/// One message, or a whole entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Message {
    /// The partition, if the topic has any.
    pub(super) topic: TopicName,
    pub(super) position: Position,
    pub(super) index: Option<u32>,
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {}", self.id(), self.topic)
    }
}

impl Message {
    fn id(&self) -> String {
        let partition = self.topic.partition().map_or(-1, i64::from);
        format!("{}{}", self.position, self.index.map(|index| format!(":{partition}:{index}")).unwrap_or_default())
    }

    pub(super) fn to_json(&self) -> Value {
        json!({ "topic": self.topic.to_string(), "messageId": self.id() })
    }

    /// The path of its [`MessageTrace`].
    pub(super) fn path(&self) -> String {
        let Self { topic, position, index } = self;
        let query = index.map(|index| format!("?index={index}")).unwrap_or_default();
        format!("/admin/v2/meridian/message/{}/{}/{}{query}", topic_path(topic), position.ledger, position.entry)
    }

    /// Whether both are the same message, or one is the batch of the other.
    fn overlaps(&self, other: &Self) -> bool {
        (&self.topic, self.position) == (&other.topic, other.position)
            && self.index.zip(other.index).is_none_or(|(own, other)| own == other)
    }
}

async fn page(node: &NodeClient, topic: &TopicName, after: &str, limit: usize) -> Result<Value, Failure> {
    node.get(&format!("/admin/v2/meridian/console/messages/{}?after={after}&limit={limit}", topic_path(topic))).await
}

/// The function outputs in a page, as pairs of input and output.
fn links(topic: &TopicName, page: &Value) -> Vec<(Message, Message)> {
    let link = |entry: &Value, message: &Value| {
        let properties = &message["properties"];
        let MessageId { position, index, .. } = MessageId::parse(properties["__pfn_input_msg_id__"].as_str()?).ok()?;
        let input =
            Message { topic: TopicName::parse(properties["__pfn_input_topic__"].as_str()?).ok()?, position, index };
        let position = MessageId::parse(entry["id"].as_str()?).ok()?.position;
        let index = message["index"].as_u64().and_then(|index| index.try_into().ok());
        Some((input, Message { topic: topic.clone(), position, index }))
    };
    let mut links = Vec::new();
    for entry in items(&page["entries"]) {
        links.extend(items(&entry["messages"]).filter_map(|message| link(entry, message)));
    }
    links
}

/// The inputs from which a function made `message`: several for a batch, none if it is not a function's output.
pub(super) async fn inputs(node: &NodeClient, message: &Message) -> Result<Vec<Message>, Failure> {
    // A consumer's id may be that of another region.
    let position = node.get::<MessageTrace>(&message.path()).await?.position;
    let local = Message { position, ..message.clone() };
    let page = page(node, &local.topic, &format!("{}:{}", position.ledger, position.entry.0 - 1), 1).await?;
    let own = links(&local.topic, &page).into_iter().filter(|(_, output)| output.overlaps(&local));
    Ok(own.map(|(input, _)| input).collect())
}

/// The messages of `topic` that were made from `input`.
///
/// # Errors
/// Also if the search reaches its limit without a match.
pub(super) async fn outputs(
    node: &NodeClient,
    input: &Message,
    trace: &MessageTrace,
    topic: &TopicName,
) -> Result<Vec<Message>, Failure> {
    let find = async |topic: &TopicName, rest: &str| {
        let response = node.request(&format!("/admin/v2/{}/{rest}", topic_path(topic))).await?;
        if response.status == 404 { Ok(Value::Null) } else { read(response) }
    };
    let published = &trace.publication;
    // The origin region may have processed it before it was stored here.
    let time = if published.origin_position.is_some() { published.published_at } else { published.stored_at };
    let start = format!("messageid/{}", time.min(published.stored_at).saturating_sub(SKEW_MS));
    let ids = [trace.position, published.origin_position.unwrap_or(input.position)];
    let ids = ids.map(|position| Message { position, ..input.clone() });
    let count = find(topic, "partitions").await?["partitions"].as_u64().unwrap_or(0) as u32;
    let mut found = Vec::new();
    let mut searched = 0;
    let mut is_complete = true;
    'partitions: for index in 0..count.max(1) {
        let partition = if count == 0 { topic.clone() } else { topic.with_partition(index) };
        let first = find(&partition, &start).await?;
        let (Some(ledger), Some(entry)) = (first["ledgerId"].as_u64(), first["entryId"].as_i64()) else { continue };
        let mut after = format!("{ledger}:{}", entry - 1);
        let earlier = found.len();
        for _ in 0..PAGES_MAX.div_ceil(count.max(1)) {
            let page = page(node, &partition, &after, PAGE_ENTRIES).await?;
            let before = found.len();
            let own = links(&partition, &page).into_iter().filter(|(from, _)| ids.iter().any(|id| id.overlaps(from)));
            found.extend(own.map(|(_, output)| output));
            searched += page["covered"].as_u64().unwrap_or(0);
            let is_past_matches = before > earlier && found.len() == before;
            match page["lastId"].as_str() {
                Some(last) if page["hasMore"] == true && !is_past_matches => last.clone_into(&mut after),
                _ => continue 'partitions,
            }
        }
        is_complete = false;
    }
    if found.is_empty() && !is_complete {
        return Err(Failure::refused(format!("the search reached its limit after {searched} entries")));
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_output_is_linked_to_its_input_and_to_the_batch_of_that() {
        let made = |id: &str| json!({ "__pfn_input_topic__": "a/b/in-partition-2", "__pfn_input_msg_id__": id });
        let messages =
            json!([{ "index": 0 }, { "index": 1, "properties": made("CAcQKRgCIAM=") }, { "properties": made("?") }]);
        let found = links(
            &TopicName::parse("a/b/out").unwrap(),
            &json!({ "entries": [{ "id": "9:0", "messages": messages }] }),
        );
        let [(input, output)] = &found[..] else { panic!("{found:?}") };
        assert_eq!(input.to_string(), "7:41:2:3 of persistent://a/b/in-partition-2");
        assert_eq!(output.to_string(), "9:0:-1:1 of persistent://a/b/out");
        let overlaps = [None, Some(3), Some(4)].map(|index| input.overlaps(&Message { index, ..input.clone() }));
        assert_eq!(overlaps, [true, true, false]);
    }
}
