//! A Pulsar connection of an application, with one request at a time.

use super::runtime::{App, Effect};
use crate::client::{Frame, Mailbox, RESPONSE_TIMEOUT, Session};
use crate::queue::{MS, Time};
use bytes::Bytes;
use std::cell::RefCell;
use std::rc::Rc;
use wire::frame::encode_command;
use wire::pulsar::base_command::Command;
use wire::pulsar::{BaseCommand, KeyValue};

/// Longest pause before a failed operation is repeated.
const BACKOFF: Time = 400 * MS;

/// Why an operation failed. Its outcome is unknown, and the connection must not be used again.
pub(super) type Failure = String;

/// Closed when dropped.
pub(super) struct Connection {
    app: App,
    session: usize,
    mailbox: Rc<RefCell<Mailbox>>,
    requests: u64,
}

impl Connection {
    /// Connects to the owner of a topic, or to any node if `topic` is empty.
    pub(super) async fn open(app: &App, region: usize, topic: &str) -> Result<Self, Failure> {
        let region = app.route(region);
        let mailbox = Rc::new(RefCell::new(Mailbox::default()));
        let session = app.shared().sessions;
        app.shared().sessions += 1;
        app.emit(Effect::Dial(Session { region, topic: topic.to_owned(), mailbox: Rc::clone(&mailbox) }));
        app.trace(format_args!("session {session} is for {topic} in region {region}"));
        let connection = Self { app: app.clone(), session, mailbox, requests: 0 };
        let is_connected = || connection.mailbox.borrow().is_connected.then_some(());
        let connected = app.until(app.now() + RESPONSE_TIMEOUT, is_connected).await;
        connected.map(|()| connection).ok_or_else(|| format!("no connection to the owner of {topic}"))
    }

    pub(super) fn send(&self, command: impl Into<BaseCommand>) {
        let command = command.into();
        self.app.trace(format_args!("session {} > {:?}", self.session, command.command));
        self.send_bytes(vec![encode_command(&command)]);
    }

    pub(super) fn send_bytes(&self, bytes: Vec<Bytes>) {
        self.app.emit(Effect::Send { session: self.session, bytes });
    }

    /// Sends the command that `build` makes for a request id, and waits for its response. ERROR is a failure.
    pub(super) async fn request<C: Into<BaseCommand>>(
        &mut self,
        build: impl FnOnce(u64) -> C,
    ) -> Result<Frame, Failure> {
        self.requests += 1;
        self.send(build(self.requests));
        match self.response().await? {
            Frame { command: Command::Error(error), .. } => Err(format!("{error:?}")),
            frame => Ok(frame),
        }
    }

    /// The next frame that is not a message.
    pub(super) async fn response(&self) -> Result<Frame, Failure> {
        let frame = self.next(self.app.now() + RESPONSE_TIMEOUT, |mailbox| mailbox.responses.pop_front()).await?;
        frame.ok_or_else(|| format!("session {} got no response", self.session))
    }

    /// The next MESSAGE; `None` at the deadline.
    pub(super) async fn message(&self, deadline: Time) -> Result<Option<Frame>, Failure> {
        self.next(deadline, |mailbox| mailbox.messages.pop_front()).await
    }

    async fn next(&self, deadline: Time, take: fn(&mut Mailbox) -> Option<Frame>) -> Result<Option<Frame>, Failure> {
        let ready = || {
            let mut mailbox = self.mailbox.borrow_mut();
            let frame = take(&mut mailbox).map(Ok);
            frame.or_else(|| mailbox.is_closed.then(|| Err(format!("session {} was closed", self.session))))
        };
        let frame = self.app.until(deadline, ready).await.transpose()?;
        if let Some(Frame { command, stamp, .. }) = &frame {
            self.app.trace(format_args!("session {} < step {} {command:?}", self.session, stamp.step));
        }
        Ok(frame)
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.mailbox.borrow_mut().is_closed = true;
        self.app.emit(Effect::Close { session: self.session });
    }
}

/// Repeats an operation until it succeeds.
pub(super) async fn retry<T>(app: &App, mut attempt: impl AsyncFnMut() -> Result<T, Failure>) -> T {
    loop {
        match attempt().await {
            Ok(value) => return value,
            Err(failure) => app.set_status(failure),
        }
        app.pause(BACKOFF).await;
    }
}

pub(super) fn unexpected(command: &Command) -> Failure {
    format!("unexpected {command:?}")
}

/// The metadata of a producer or consumer that turns these features on.
pub(super) fn flags(keys: &[&str]) -> Vec<KeyValue> {
    keys.iter().map(|key| KeyValue { key: (*key).to_owned(), value: "true".to_owned() }).collect()
}
