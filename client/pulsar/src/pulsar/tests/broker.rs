//! A fake broker on a loopback port. It accepts all requests, and leaves receipts and messages to the test.

use crate::access::{Caller, ServiceUrl};
use crate::pulsar::Client;
use bytes::{Bytes, BytesMut};
use std::collections::VecDeque;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use wire::frame::{FrameLimits, FrameSplitter, decode_command, encode_command};
use wire::pulsar::base_command::Command;
use wire::pulsar::command_lookup_topic_response::LookupType;
use wire::pulsar::{self, BaseCommand, CommandSend, MessageIdData};

pub(super) const MESSAGE_BYTES_MAX: usize = 100_000;
const TIMEOUT: Duration = Duration::from_secs(60);

type Reject = dyn FnMut(&Command) -> Option<pulsar::CommandError>;

pub(super) struct Broker {
    pub url: ServiceUrl,
    /// Where lookups are redirected.
    pub redirect: Option<ServiceUrl>,
    /// Of the last subscribe request.
    pub consumer_id: u64,
    pub mark_delete: Option<MessageIdData>,
    /// Returns the response to a request that fails.
    pub reject: Box<Reject>,
    listener: TcpListener,
    stream: Option<TcpStream>,
    splitter: FrameSplitter,
    buffer: BytesMut,
    received: VecDeque<(Command, Bytes)>,
}

pub(super) fn id(entry_id: u64) -> MessageIdData {
    MessageIdData { ledger_id: 7, entry_id, ..Default::default() }
}

impl Broker {
    pub(super) async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = ServiceUrl::parse(&listener.local_addr().unwrap().to_string()).unwrap();
        let splitter = FrameSplitter::new(FrameLimits::connected(1 << 20));
        Self {
            url,
            redirect: None,
            consumer_id: 0,
            mark_delete: None,
            reject: Box::new(|_| None),
            listener,
            stream: None,
            splitter,
            buffer: BytesMut::new(),
            received: VecDeque::new(),
        }
    }

    pub(super) fn worker(&self) -> Client {
        Client::for_worker(self.url.clone(), Caller::anonymous())
    }

    /// Responds to requests until `work` is done.
    pub(super) async fn serve<T>(&mut self, work: impl Future<Output = T>) -> T {
        let mut work = Box::pin(tokio::time::timeout(TIMEOUT, work));
        loop {
            tokio::select! {
                done = &mut work => return done.unwrap(),
                () = Box::pin(self.step()) => (),
            }
        }
    }

    /// The next command that `select` accepts, with its body.
    pub(super) async fn next<T>(&mut self, select: impl Fn(Command) -> Option<T>) -> (T, Bytes) {
        loop {
            while let Some((command, body)) = self.received.pop_front() {
                if let Some(selected) = select(command) {
                    return (selected, body);
                }
            }
            tokio::time::timeout(TIMEOUT, self.step()).await.unwrap();
        }
    }

    pub(super) async fn send(&mut self, command: impl Into<BaseCommand>, body: &[u8]) {
        let command = encode_command(&command.into()).slice(4..);
        let size = ((command.len() + body.len()) as u32).to_be_bytes();
        self.stream.as_mut().unwrap().write_all(&[&size[..], &command, body].concat()).await.unwrap();
    }

    pub(super) async fn deliver(&mut self, entry: u64, ack_set: &[i64], body: &[u8]) {
        let consumer_id = self.consumer_id;
        let ack_set = ack_set.to_vec();
        self.send(pulsar::CommandMessage { consumer_id, message_id: id(entry), ack_set, ..Default::default() }, body)
            .await;
    }

    pub(super) async fn confirm(&mut self, &CommandSend { producer_id, sequence_id, .. }: &CommandSend) {
        let message_id = Some(id(sequence_id));
        self.send(pulsar::CommandSendReceipt { producer_id, sequence_id, message_id, ..Default::default() }, &[]).await;
    }

    /// Waits until the client has read all that was sent, and forgets the commands so far.
    pub(super) async fn ping(&mut self) {
        self.send(pulsar::CommandPing {}, &[]).await;
        self.next(|command| matches!(command, Command::Pong(_)).then_some(())).await;
    }

    pub(super) fn disconnect(&mut self) {
        self.stream = None;
    }

    async fn step(&mut self) {
        let Some(stream) = &mut self.stream else {
            self.stream = Some(self.listener.accept().await.unwrap().0);
            return;
        };
        if let Some(frame) = self.splitter.next(&mut self.buffer).unwrap() {
            let command = decode_command(&frame.command).unwrap().command.unwrap();
            let response = (self.reject)(&command).map(Into::into).or_else(|| self.respond(&command));
            self.received.push_back((command, frame.payload.unwrap_or_default()));
            if let Some(response) = response {
                self.send(response, &[]).await;
            }
        } else if stream.read_buf(&mut self.buffer).await.unwrap_or(0) == 0 {
            self.disconnect();
        }
    }

    fn respond(&mut self, request: &Command) -> Option<BaseCommand> {
        let success = |request_id| pulsar::CommandSuccess { request_id, ..Default::default() }.into();
        Some(match request {
            Command::Connect(_) => wire::commands::connected("fake", 21, MESSAGE_BYTES_MAX as u32, Default::default()),
            Command::PartitionMetadata(r) => {
                pulsar::CommandPartitionedTopicMetadataResponse { request_id: r.request_id, ..Default::default() }
                    .into()
            }
            Command::LookupTopic(r) => pulsar::CommandLookupTopicResponse {
                request_id: r.request_id,
                broker_service_url: self.redirect.as_ref().map(ToString::to_string),
                response: Some(if self.redirect.is_some() { LookupType::Redirect } else { LookupType::Connect } as i32),
                ..Default::default()
            }
            .into(),
            Command::Producer(r) => pulsar::CommandProducerSuccess {
                request_id: r.request_id,
                producer_name: "assigned".into(),
                last_sequence_id: Some(9),
                ..Default::default()
            }
            .into(),
            Command::NewTxn(r) => pulsar::CommandNewTxnResponse {
                request_id: r.request_id,
                txnid_least_bits: Some(5),
                ..Default::default()
            }
            .into(),
            Command::Subscribe(r) => {
                self.consumer_id = r.consumer_id;
                success(r.request_id)
            }
            Command::GetLastMessageId(r) => pulsar::CommandGetLastMessageIdResponse {
                request_id: r.request_id,
                consumer_mark_delete_position: self.mark_delete.clone(),
                ..Default::default()
            }
            .into(),
            Command::Ack(r) => success(r.request_id?),
            Command::CloseConsumer(r) => success(r.request_id),
            _ => return None,
        })
    }
}
