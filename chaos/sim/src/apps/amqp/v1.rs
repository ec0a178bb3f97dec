//! A client of AMQP 1.0 with one session: frames, flow control and deliveries. `commands` has the requests of an application.

pub(super) mod codec;
mod commands;

pub(super) use commands::{Source, in_transaction};

use super::error::{Error, Result, expect, unexpected};
use super::transport::Transport;
use crate::options::NAMESPACE;
use crate::queue::{MS, Time};
use codec::Value::{self, Binary, Bool, Null, Ubyte, Uint};
use codec::{code, composite, symbol, text};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

const FRAME_BYTES_MAX: usize = 2048;
const FRAME_HEADER_BYTES: usize = 8;
const TRANSFER_PAYLOAD_MAX: usize = 1800;
const IDLE_TIMEOUT_MS: u32 = 5_000;
const EMPTY_FRAME: &[u8] = &[0, 0, 0, 8, 2, 0, 0, 0];
/// The values of the field `role`.
const SENDER: Value = Bool(false);
const RECEIVER: Value = Bool(true);

#[derive(Debug)]
pub(super) struct Received {
    pub(super) id: u32,
    /// The link's credit before this delivery.
    pub(super) credit: u32,
    pub(super) sections: Vec<Value>,
}

impl Received {
    pub(super) fn section(&self, code: u64) -> &Value {
        self.sections.iter().find(|section| section.code() == Some(code)).unwrap_or(&Null)
    }

    pub(super) fn body(&self) -> &str {
        self.sections.last().map_or("", Value::as_str)
    }

    pub(super) fn is_first_acquirer(&self) -> bool {
        self.section(code::HEADER).field(3).is_true()
    }

    pub(super) fn failed_deliveries(&self) -> u32 {
        self.section(code::HEADER).field(4).uint().unwrap_or(0)
    }
}

#[derive(Default)]
struct Link {
    is_receiver: bool,
    delivery_count: u32,
    /// The delivery count at which the credit ends.
    delivery_limit: u32,
    partial: Vec<u8>,
    deliveries: VecDeque<Received>,
}

pub(super) struct Client {
    transport: Transport,
    /// By handle. The server uses the same handles.
    links: Vec<Link>,
    responses: VecDeque<Value>,
    incoming_window: u32,
    next_incoming_id: u32,
    /// The transfer id at which the announced window ends.
    incoming_limit: u32,
    next_outgoing_id: u32,
    next_delivery_id: u32,
    /// Of sent messages, by delivery id.
    outcomes: BTreeMap<u32, Value>,
    /// The received messages that the server has settled.
    settled: BTreeSet<u32>,
    coordinator: Option<u32>,
}

impl Client {
    pub(super) async fn open(transport: Transport) -> Result<Self> {
        let incoming_window = [2, 1000][transport.app.index(2)];
        let uses_sasl = transport.app.percent(70);
        let mut client = Self {
            transport,
            links: Vec::new(),
            responses: VecDeque::new(),
            incoming_window,
            next_incoming_id: 0,
            incoming_limit: incoming_window,
            next_outgoing_id: 0,
            next_delivery_id: 0,
            outcomes: BTreeMap::new(),
            settled: BTreeSet::new(),
            coordinator: None,
        };
        if uses_sasl {
            client.transport.send(b"AMQP\x03\x01\0\0".to_vec());
            client.response(code::SASL_MECHANISMS).await?;
            client.send_frame(code::SASL_INIT, &[symbol("PLAIN"), Binary(b"\0guest\0guest".to_vec())], &[]);
            if *client.response(code::SASL_OUTCOME).await?.field(0) != Ubyte(0) {
                return Err(client.transport.unavailable("the login failed"));
            }
        }
        client.transport.send(b"AMQP\0\x01\0\0".to_vec());
        let hostname = text(&format!("vhost:{}/{}", NAMESPACE.0, NAMESPACE.1));
        client
            .call(code::OPEN, &[text("sim"), hostname, Uint(FRAME_BYTES_MAX as u32), Null, Uint(IDLE_TIMEOUT_MS)])
            .await?;
        client.transport.set_heartbeat(Time::from(IDLE_TIMEOUT_MS) * MS, EMPTY_FRAME);
        client.call(code::BEGIN, &[Null, Uint(0), Uint(incoming_window), Uint(u32::MAX)]).await?;
        Ok(client)
    }

    pub(super) async fn close(mut self) -> Result {
        // No flow frame may follow the end of the session.
        self.incoming_limit = u32::MAX;
        self.call(code::END, &[]).await?;
        self.call(code::CLOSE, &[]).await.map(drop)
    }

    fn link(&mut self, handle: u32) -> &mut Link {
        &mut self.links[handle as usize]
    }

    fn send_frame(&mut self, code: u64, fields: &[Value], payload: &[u8]) {
        self.transport.trace(format_args!("> {code} {fields:?}"));
        let mut frame = vec![0, 0, 0, 0, 2, u8::from(code == code::SASL_INIT), 0, 0];
        composite(code, fields).encode(&mut frame);
        frame.extend(payload);
        let size = frame.len() as u32;
        frame[..4].copy_from_slice(&size.to_be_bytes());
        self.transport.send(frame);
    }

    /// Renews the session's window, with or without the fields of a link.
    fn send_flow(&mut self, link: &[Value]) {
        self.incoming_limit = self.next_incoming_id + self.incoming_window;
        let session = [self.next_incoming_id, self.incoming_window, self.next_outgoing_id, u32::MAX].map(Uint);
        self.send_frame(code::FLOW, &[&session, link].concat(), &[]);
    }

    pub(super) fn grant(&mut self, handle: u32, credit: u32, drain: bool) {
        let count = self.link(handle).delivery_count;
        self.link(handle).delivery_limit = count + credit;
        self.send_flow(&[Uint(handle), Uint(count), Uint(credit), Null, Bool(drain)]);
    }

    fn credit(&mut self, handle: u32) -> u32 {
        let link = self.link(handle);
        link.delivery_limit.saturating_sub(link.delivery_count)
    }

    /// Sends an unsettled message as soon as the link has credit, and returns its delivery id.
    pub(super) async fn transfer(&mut self, handle: u32, sections: &[Value], state: Value) -> Result<u32> {
        self.wait(|client| (client.credit(handle) > 0).then_some(())).await?;
        self.link(handle).delivery_count += 1;
        let id = self.next_delivery_id;
        let mut bytes = Vec::new();
        self.next_delivery_id += 1;
        sections.iter().for_each(|section| section.encode(&mut bytes));
        let mut parts = bytes.chunks(TRANSFER_PAYLOAD_MAX);
        while let Some(part) = parts.next() {
            let tag = Binary(id.to_be_bytes().to_vec());
            let more = Bool(parts.len() > 0);
            self.send_frame(
                code::TRANSFER,
                &[Uint(handle), Uint(id), tag, Uint(0), Null, more, Null, state.clone()],
                part,
            );
            self.next_outgoing_id += 1;
        }
        Ok(id)
    }

    /// Sends a performative to which the server responds with the same one.
    async fn call(&mut self, code: u64, fields: &[Value]) -> Result<Value> {
        self.send_frame(code, fields, &[]);
        self.response(code).await
    }

    async fn response(&mut self, code: u64) -> Result<Value> {
        self.wait(|client| client.responses.pop_front_if(|response| response.code() == Some(code))).await
    }

    async fn wait<T>(&mut self, ready: impl FnMut(&mut Self) -> Option<T>) -> Result<T> {
        self.wait_until(self.transport.deadline(), ready).await?.ok_or_else(|| self.transport.unavailable("timed out"))
    }

    /// Keeps reading and sending heartbeats for this time.
    pub(super) async fn idle(&mut self, time: Time) -> Result {
        self.wait_until(self.transport.app.now() + time, |_| None::<()>).await.map(drop)
    }

    async fn wait_until<T>(
        &mut self,
        deadline: Time,
        mut ready: impl FnMut(&mut Self) -> Option<T>,
    ) -> Result<Option<T>> {
        loop {
            if let Some(value) = ready(self) {
                return Ok(Some(value));
            }
            if let Some(frame) = self.responses.pop_front() {
                return Err(self.error(frame.field(if frame.code() == Some(code::DETACH) { 2 } else { 0 })));
            }
            if !self.read_frame()? && !self.transport.receive(deadline).await? {
                return Ok(None);
            }
        }
    }

    fn error(&self, error: &Value) -> Error {
        match error.field(0).as_str() {
            "amqp:connection:forced" | "amqp:internal-error" => self.transport.unavailable(error.field(1).as_str()),
            _ => unexpected(error),
        }
    }

    /// Handles one frame or protocol header, if the input has a complete one.
    fn read_frame(&mut self) -> Result<bool> {
        let size = match self.transport.input.first_chunk() {
            Some(b"AMQP") => FRAME_HEADER_BYTES,
            Some(size) => u32::from_be_bytes(*size) as usize,
            None => return Ok(false),
        };
        expect((FRAME_HEADER_BYTES..=FRAME_BYTES_MAX).contains(&size), true)?;
        if self.transport.input.len() < size {
            return Ok(false);
        }
        let frame = self.transport.input.split_to(size);
        let mut body = &frame[FRAME_HEADER_BYTES..];
        if !body.is_empty() {
            let performative = Value::decode(&mut body).ok_or_else(|| unexpected(&frame))?;
            self.transport.trace(format_args!("< {performative:?}"));
            match performative.code() {
                Some(code::FLOW) => self.handle_flow(&performative)?,
                Some(code::TRANSFER) => self.handle_transfer(&performative, body)?,
                Some(code::DISPOSITION) => self.handle_disposition(&performative)?,
                _ => self.responses.push_back(performative),
            }
        }
        Ok(true)
    }

    fn handle_flow(&mut self, flow: &Value) -> Result {
        let Some(handle) = flow.field(4).uint() else { return Ok(()) };
        let link = self.link(handle);
        let count = required(flow, 5)?;
        let credit = required(flow, 6)?;
        if link.is_receiver {
            link.delivery_count = count;
        } else {
            link.delivery_limit = count + credit;
        }
        Ok(())
    }

    fn handle_transfer(&mut self, transfer: &Value, payload: &[u8]) -> Result {
        let handle = required(transfer, 0)?;
        let id = required(transfer, 1)?;
        let has_more = transfer.field(5).is_true();
        let credit = self.credit(handle);
        let link = self.link(handle);
        link.partial.extend(payload);
        if !has_more {
            let bytes = std::mem::take(&mut link.partial);
            let sections = Value::decode_all(&bytes).ok_or_else(|| unexpected(&bytes))?;
            link.deliveries.push_back(Received { id, credit, sections });
            link.delivery_count += 1;
        }
        self.next_incoming_id += 1;
        if self.next_incoming_id == self.incoming_limit {
            self.send_flow(&[]);
        }
        Ok(())
    }

    fn handle_disposition(&mut self, disposition: &Value) -> Result {
        let first = required(disposition, 1)?;
        let ids = first..=disposition.field(2).uint().unwrap_or(first);
        if *disposition.field(0) == SENDER {
            self.settled.extend(ids);
        } else {
            self.outcomes.extend(ids.map(|id| (id, disposition.field(4).clone())));
        }
        Ok(())
    }
}

fn required(performative: &Value, index: usize) -> Result<u32> {
    performative.field(index).uint().ok_or_else(|| unexpected(performative))
}
