//! What a connection and its channels use while they handle an event.

use crate::queues::{Message, VirtualHost};
use crate::v091::frame;
use crate::v091::handshake::Hello;
use crate::v091::limits::FRAME_BYTES_MAX;
use amq_protocol::protocol::AMQPClass;
use service::{ClientId, Env};

/// The facts about a connection that never change.
pub(crate) struct Peer {
    pub id: ClientId,
    pub address: String,
    pub is_tls: bool,
    pub role: String,
    pub hello: Hello,
}

impl Peer {
    /// The only `user-id` that its messages may have.
    pub(crate) fn user(&self) -> &str {
        if self.role.is_empty() { &self.hello.user } else { &self.role }
    }
}

pub(crate) struct Context<'a> {
    pub host: &'a mut VirtualHost,
    pub env: &'a mut dyn Env,
    pub peer: &'a Peer,
    /// Empty between writes. All connections share it.
    pub buffer: &'a mut Vec<u8>,
}

impl Context<'_> {
    pub(crate) fn write(&mut self, encode: impl FnOnce(&mut Vec<u8>)) {
        encode(self.buffer);
        self.env.write(self.peer.id, self.buffer);
        self.buffer.clear();
        self.buffer.shrink_to(2 * FRAME_BYTES_MAX);
    }

    pub(crate) fn send(&mut self, channel: u16, method: &AMQPClass) {
        self.write(|out| frame::put_method(out, channel, method));
    }

    pub(crate) fn send_message(&mut self, channel: u16, message: &Message, put_method: impl FnOnce(&mut Vec<u8>)) {
        let frame_max = self.peer.hello.frame_max;
        self.write(|out| {
            put_method(out);
            frame::put_content(out, channel, message, frame_max);
        });
    }
}
