//! The host's side of the world in `sdk/wit`.

use crate::wasm::sandbox::Sandbox;
use bindings::meridian::function::{context, state, types};
use functions::host::Level;
use functions::message::{Message, MessageId, Output};
use wasmtime::component::{Component, HasSelf, Linker};
use wasmtime::{Engine, Result, Store, format_err};

mod bindings {
    wasmtime::component::bindgen!({ path: "../sdk/wit", imports: { default: trappable }, exports: { default: async } });
}

pub(crate) use bindings::{Function, FunctionPre};

const PROPERTIES_MAX: usize = 1024;

/// The outer error is a trap, and the inner one goes to the guest.
type Fallible<T> = Result<Result<T, String>>;

pub(crate) fn linker(engine: &Engine) -> Result<Linker<Sandbox>> {
    let mut linker = Linker::new(engine);
    wasmtime_wasi::p2::add_to_linker_async(&mut linker)?;
    Function::add_to_linker::<_, HasSelf<_>>(&mut linker, |sandbox| sandbox)?;
    Ok(linker)
}

pub(crate) fn imports_state(component: &Component) -> bool {
    component.component_type().imports(component.engine()).any(|(name, _)| name.starts_with("meridian:function/state"))
}

pub(crate) async fn invoke(function: &Function, store: &mut Store<Sandbox>) -> Result<()> {
    let host = &store.data().host;
    let messages: Vec<_> = host.messages.iter().map(guest_message).collect();
    let window = host.window.map(|(start, end)| types::Window { start, end });
    store.data_mut().error = function.call_process(&mut *store, &messages, window).await?.err();
    Ok(())
}

fn guest_message(message: &Message) -> types::Message {
    let MessageId { ledger, entry, partition, batch_index } = message.id;
    types::Message {
        id: types::MessageId { ledger, entry, partition, batch_index },
        publish_time: message.publish_time_ms,
        event_time: message.event_time_ms,
        topic: message.topic.to_string(),
        key: message.key.clone(),
        value: message.value.as_deref().map(<[u8]>::to_vec),
        properties: message.properties.clone(),
    }
}

fn bytes(payload: types::Payload) -> Result<Vec<u8>> {
    let byte = |character: char| {
        u8::try_from(character).map_err(|_| format_err!("a latin1 payload has a character above U+00FF"))
    };
    match payload {
        types::Payload::Binary(bytes) => Ok(bytes),
        types::Payload::Latin1(text) if text.is_ascii() => Ok(text.into_bytes()),
        types::Payload::Latin1(text) => text.chars().map(byte).collect(),
    }
}

impl types::Host for Sandbox {}

impl context::Host for Sandbox {
    fn publish(&mut self, output: types::Output) -> Fallible<()> {
        let host = self.enter_host()?;
        if output.properties.len() > PROPERTIES_MAX {
            return Ok(Err(format!("a message has at most {PROPERTIES_MAX} properties")));
        }
        Ok(host.publish(Output {
            topic: output.topic,
            key: output.key,
            value: output.value.map(bytes).transpose()?.map(Into::into),
            properties: output.properties,
            event_time_ms: output.event_time,
            deliver_at_ms: output.deliver_at,
            ..Output::default()
        }))
    }

    fn log(&mut self, level: types::Level, text: String) -> Result<()> {
        let level = match level {
            types::Level::Debug => Level::Debug,
            types::Level::Info => Level::Info,
            types::Level::Warn => Level::Warn,
            types::Level::Error => Level::Error,
        };
        self.enter_host().map(|host| host.log(level, &text))
    }

    fn metric(&mut self, name: String, value: f64) -> Fallible<()> {
        Ok(self.enter_host()?.record_metric(&name, value))
    }

    fn info(&mut self) -> Result<String> {
        Ok(serde_json::to_string(&self.enter_host()?.info)?)
    }

    fn config(&mut self, name: String) -> Result<Option<String>> {
        Ok(self.enter_host()?.config(&name))
    }

    fn secret(&mut self, name: String) -> Result<Option<String>> {
        Ok(self.enter_host()?.info.secrets.get(&name).cloned())
    }

    fn schema_of(&mut self, index: u32) -> Result<Option<types::Schema>> {
        let schema = self.enter_host()?.messages.get(index as usize).and_then(|message| message.schema.as_deref());
        Ok(schema.map(|schema| types::Schema { kind: schema.kind.clone(), definition: schema.definition.clone() }))
    }

    fn ack(&mut self, topic: String, id: types::MessageId) -> Fallible<()> {
        let types::MessageId { ledger, entry, partition, batch_index } = id;
        Ok(self.enter_host()?.ack(&topic, MessageId { ledger, entry, partition, batch_index }))
    }
}

impl state::Host for Sandbox {
    fn get(&mut self, key: String) -> Result<Option<Vec<u8>>> {
        Ok(self.enter_host()?.state.get(&key))
    }

    fn put(&mut self, key: String, value: types::Payload) -> Fallible<()> {
        Ok(self.enter_host()?.state.put(&key, &bytes(value)?))
    }

    fn remove(&mut self, key: String) -> Result<()> {
        self.enter_host().map(|host| host.state.delete(&key))
    }

    fn increment(&mut self, key: String, amount: i64) -> Fallible<i64> {
        Ok(self.enter_host()?.state.increment(&key, amount))
    }

    fn decrement(&mut self, key: String, amount: i64) -> Fallible<i64> {
        self.increment(key, amount.wrapping_neg())
    }

    fn counter(&mut self, key: String) -> Fallible<i64> {
        Ok(self.enter_host()?.state.counter(&key))
    }
}
