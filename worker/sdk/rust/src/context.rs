//! What a function can read and do during an invocation.

use crate::Result;
use crate::abi::{Call, Reader, Request, Response};
use crate::message::{Message, MessageId, Output};

#[derive(Clone, Copy, Debug)]
pub enum Level {
    Debug,
    Info,
    Warn,
    Error,
}

/// Access to the worker. A method returns an error if it would exceed a limit.
pub struct Context(pub(crate) ());

impl Context {
    /// Publishes a message if the invocation succeeds.
    pub fn publish(&mut self, output: Output) -> Result<()> {
        let request = Request::new(Call::Publish)
            .raw(output.event_time.to_le_bytes())
            .raw(output.deliver_at.to_le_bytes())
            .optional(output.topic)
            .optional(output.key)
            .optional(output.value)
            .raw((output.properties.len() as u32).to_le_bytes());
        output.properties.iter().fold(request, |request, (name, value)| request.field(name).field(value)).call()?;
        Ok(())
    }

    pub fn log(&self, level: Level, text: impl AsRef<str>) {
        // An oversized line is no reason to fail the invocation.
        let _ = Request::new(Call::Log).raw([level as u8]).field(text.as_ref()).call();
    }

    pub fn metric(&mut self, name: &str, value: f64) -> Result<()> {
        Request::new(Call::Metric).field(name).raw(value.to_le_bytes()).call()?;
        Ok(())
    }

    /// The instance's identity and settings, as JSON.
    pub fn info(&self) -> String {
        text(Request::new(Call::Info).call()).unwrap_or_default()
    }

    /// A value of the user config: a string as it is, and anything else as JSON.
    pub fn config(&self, name: &str) -> Option<String> {
        text(Request::new(Call::Config).field(name).call())
    }

    pub fn secret(&self, name: &str) -> Option<String> {
        text(Request::new(Call::Secret).field(name).call())
    }

    /// The schema with which the message was written, as JSON with `type` and `definition`.
    pub fn schema(&self, message: &Message) -> Option<String> {
        text(Request::new(Call::Schema).raw(message.index.to_le_bytes()).call())
    }

    /// Acknowledges this or an earlier message. It has an effect only with the guarantee `MANUAL`.
    pub fn ack(&mut self, topic: &str, id: MessageId) -> Result<()> {
        let request = Request::new(Call::Ack).field(topic).raw(id.ledger.to_le_bytes()).raw(id.entry.to_le_bytes());
        request.raw(id.partition.to_le_bytes()).raw(id.batch_index.to_le_bytes()).call()?;
        Ok(())
    }

    pub fn get(&self, key: &str) -> Option<Vec<u8>> {
        Request::new(Call::Get).field(key).call_state().ok()?
    }

    pub fn put(&mut self, key: &str, value: impl AsRef<[u8]>) -> Result<()> {
        Request::new(Call::Put).field(key).field(value).call_state()?;
        Ok(())
    }

    pub fn delete(&mut self, key: &str) {
        // Fails only for a key that is too long to exist.
        let _ = Request::new(Call::Delete).field(key).call_state();
    }

    /// Adds to a counter, and returns its new value.
    pub fn increment(&mut self, key: &str, amount: i64) -> Result<i64> {
        number(Request::new(Call::Increment).field(key).raw(amount.to_le_bytes()).call_state())
    }

    /// 0 for an unknown key.
    pub fn counter(&self, key: &str) -> Result<i64> {
        number(Request::new(Call::Counter).field(key).call_state())
    }
}

fn text(response: Response) -> Option<String> {
    String::from_utf8(response.ok()??).ok()
}

fn number(response: Response) -> Result<i64> {
    Ok(Reader(&response?.unwrap_or_default()).u64() as i64)
}
