//! Pulsar's binary protocol, translated to and from the broker's requests and events.
//!
//! [`Pulsar`] implements [`WireProtocol`]; `node` plugs it into the broker.
//!
//! **Out of scope**  Splitting a byte stream into frames (`wire`); sessions, permissions and limits (`broker`).
//!
//! **Tests**  The broker's session tests send and read real frames.

mod client_library;
pub mod decoder;
mod dispatch;
mod encoder;
mod errors;
mod scalable;
mod transactions;

pub use encoder::delivered_entry;

use api::event::{ClientEvent, Delivery};
use api::io::Outgoing;
use api::protocol::{ClientProfile, Decoded, Receipt, WireProtocol};
use api::request::PublishRequest;
use bytes::{Bytes, BytesMut};
use wire::frame::{self, FrameError, RawFrame};

/// Pulsar's binary protocol.
#[derive(Debug)]
pub struct Pulsar;

impl WireProtocol for Pulsar {
    fn decode_publish(&self, raw: &mut RawFrame) -> Option<PublishRequest> {
        frame::decode_send_fast(&raw.command).map(|send| decoder::publish(&send, raw.payload.take()))
    }

    fn decode(&self, RawFrame { command, payload }: RawFrame, wall_ms: u64) -> Decoded {
        match frame::decode_command(&command).map(|decoded| decoded.command) {
            Ok(Some(command)) => dispatch::decode(command, payload, wall_ms),
            Ok(None) => Decoded::Empty,
            Err(FrameError::UnknownCommand(kind)) => {
                Decoded::Unknown(format!("command type {kind} is not known to this version of Meridian"))
            }
            Err(error) => Decoded::Malformed(error.to_string()),
        }
    }

    fn encode(&self, event: ClientEvent, client: ClientProfile, wall_ms: u64, send: &mut dyn FnMut(Bytes)) {
        encoder::encode(event, client, wall_ms, |command| send(frame::encode_command(command)));
    }

    fn encode_receipt(&self, receipt: Receipt, frames: &mut BytesMut) {
        let Receipt { producer_id, sequence_id, highest_sequence_id, position } = receipt;
        frame::encode_receipt(
            &wire::commands::receipt(producer_id, sequence_id, highest_sequence_id, position),
            frames,
        );
    }

    fn encode_delivery(&self, delivery: Delivery<'_>, headers: &mut BytesMut) -> Outgoing {
        encoder::message(delivery, headers)
    }

    fn supports_redirects(&self, client: ClientProfile) -> bool {
        client.version >= encoder::MIGRATION_VERSION
    }

    fn frame_bytes_max(&self, message_bytes_max: u32) -> u32 {
        frame::body_bytes_max(message_bytes_max)
    }
}
