//! Inputs and outputs. Times are Unix milliseconds, or 0 if absent.

/// `partition` and `batch_index` are -1 if they do not apply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessageId {
    pub ledger: u64,
    pub entry: u64,
    pub partition: i32,
    pub batch_index: i32,
}

#[derive(Clone, Debug)]
pub struct Message<'a> {
    pub id: MessageId,
    pub publish_time: u64,
    pub event_time: u64,
    pub topic: &'a str,
    pub key: Option<&'a str>,
    /// `None` is a null value.
    pub value: Option<&'a [u8]>,
    pub properties: Vec<(&'a str, &'a str)>,
    pub(crate) index: u32,
}

impl<'a> Message<'a> {
    /// The value; empty if it is null.
    pub fn bytes(&self) -> &'a [u8] {
        self.value.unwrap_or_default()
    }

    pub fn text(&self) -> Result<&'a str, std::str::Utf8Error> {
        std::str::from_utf8(self.bytes())
    }

    pub fn property(&self, name: &str) -> Option<&'a str> {
        self.properties.iter().find(|(key, _)| *key == name).map(|(_, value)| *value)
    }
}

/// `start` and the exclusive `end` are times, or counts of messages.
#[derive(Clone, Debug)]
pub struct Window<'a> {
    pub start: u64,
    pub end: u64,
    pub messages: Vec<Message<'a>>,
}

/// A message to publish. The default has a null value, and goes to the function's output topic.
#[derive(Clone, Debug, Default)]
pub struct Output {
    pub topic: Option<String>,
    pub key: Option<String>,
    pub value: Option<Vec<u8>>,
    pub properties: Vec<(String, String)>,
    pub event_time: u64,
    pub deliver_at: u64,
}

impl Output {
    pub fn new(value: impl Into<Vec<u8>>) -> Self {
        Self { value: Some(value.into()), ..Self::default() }
    }

    pub fn topic(self, topic: impl Into<String>) -> Self {
        Self { topic: Some(topic.into()), ..self }
    }

    pub fn key(self, key: impl Into<String>) -> Self {
        Self { key: Some(key.into()), ..self }
    }

    pub fn property(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.properties.push((name.into(), value.into()));
        self
    }
}
