//! The settings of a client's consumers.

use crate::id::MessageId;
use crate::response::WebError;
use api::admin_command::StartAt;
use api::client::{Durability, SubType};
use base::TopicName;

#[derive(Clone, Debug)]
pub(crate) struct ConsumerSpec {
    pub subscription: String,
    pub sub_type: SubType,
    pub durability: Durability,
    pub name: String,
    pub priority: i32,
    pub start: StartAt,
    /// Messages of the first batch up to and including this one are skipped.
    pub skip_through: Option<MessageId>,
    /// Messages that the broker may send ahead.
    pub receiver_queue_size: u32,
    /// Messages are acknowledged once the client has read them.
    pub auto_ack: bool,
    /// The topics match a pattern: none is created, and deleting one is not an error.
    pub is_by_pattern: bool,
}

impl ConsumerSpec {
    /// A reader, whose non-durable subscription ends with the client.
    pub(crate) fn reader(
        client: &str,
        name: Option<&str>,
        (start, skip_through): (StartAt, Option<MessageId>),
        receiver_queue_size: u32,
    ) -> Self {
        Self {
            subscription: format!("reader-{client}"),
            sub_type: SubType::Exclusive,
            durability: Durability::NonDurable,
            name: name.unwrap_or_default().to_owned(),
            priority: 0,
            start,
            skip_through,
            receiver_queue_size,
            auto_ack: true,
            is_by_pattern: false,
        }
    }

    /// # Errors
    /// When the start is a message id, which belongs to one partition, and there are several.
    pub(super) fn check(&self, topics: &[TopicName]) -> Result<(), WebError> {
        let begins_with_one = matches!(self.start, StartAt::Position(_) | StartAt::After(_));
        if topics.len() > 1 && begins_with_one {
            let text = format!(
                "a message id names a position in one partition, and topic {} has {}: read one of them",
                topics[0].partitioned(),
                topics.len()
            );
            return Err(WebError::bad_request(text));
        }
        Ok(())
    }
}
