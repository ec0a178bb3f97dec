//! The connection of an application (`apps`): a mailbox that the world fills and the application's task empties.

use super::{ClientIo, SendStamp};
use crate::queue::MS;
use bytes::Bytes;
use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;
use wire::pulsar::base_command::Command;

/// A frame from a server.
#[derive(Debug)]
pub struct Frame {
    pub command: Command,
    pub body: Option<Bytes>,
    pub stamp: SendStamp,
}

#[derive(Debug, Default)]
pub struct Mailbox {
    /// The handshake is complete, and the node owns the topic.
    pub is_connected: bool,
    /// Either end has closed the connection. A session never reconnects.
    pub is_closed: bool,
    pub messages: VecDeque<Frame>,
    pub responses: VecDeque<Frame>,
}

/// The world's end of the mailbox.
#[derive(Debug)]
pub struct Session {
    pub region: usize,
    /// Empty: any node will do.
    pub topic: String,
    pub mailbox: Rc<RefCell<Mailbox>>,
}

impl Session {
    pub(super) fn on_open(&self, io: &mut ClientIo<'_>) {
        io.close = self.mailbox.borrow().is_closed;
    }

    pub(super) fn on_command(&self, command: Command, body: Option<&Bytes>, io: &mut ClientIo<'_>) {
        let mut mailbox = self.mailbox.borrow_mut();
        let frame = Frame { command, body: body.cloned(), stamp: io.stamp };
        match frame.command {
            Command::Connected(_) => mailbox.is_connected = true,
            Command::CloseProducer(_) | Command::CloseConsumer(_) => io.close = true,
            Command::ActiveConsumerChange(_) => (),
            Command::Message(_) => mailbox.messages.push_back(frame),
            _ => mailbox.responses.push_back(frame),
        }
    }

    pub(super) fn on_closed(&self, io: &mut ClientIo<'_>) {
        let mut mailbox = self.mailbox.borrow_mut();
        mailbox.is_closed |= mailbox.is_connected;
        if !mailbox.is_closed {
            // The lookup failed or named another node.
            io.wake_within(100 * MS);
        }
    }

    pub(super) fn on_wake(&self, io: &mut ClientIo<'_>) {
        io.dial = !self.mailbox.borrow().is_closed;
    }
}
