//! The worker's limits on chunked messages.

use super::*;
use crate::pulsar::settings::Mode;

const MIB: usize = 1 << 20;

fn chunk(message: usize, index: i32, count: i32) -> MessageMetadata {
    let uuid = Some(message.to_string());
    MessageMetadata { uuid, chunk_id: Some(index), num_chunks_from_msg: Some(count), ..Default::default() }
}

/// Returns the size of the message that a chunk of `bytes` completes, or else 0.
fn add(decoder: &mut Decoder, metadata: &MessageMetadata, bytes: usize) -> Result<usize, Unreadable> {
    decoder.decode(&delivery(build_body(metadata, &vec![0; bytes])), &Message::default(), &mut VecDeque::new())
}

#[test]
fn a_message_is_refused_once_when_it_exceeds_32_mib() {
    for count in [2, 4] {
        let mut decoder = Decoder::new(Mode::Worker);
        let declared = |index| MessageMetadata { total_chunk_msg_size: Some(i32::MAX), ..chunk(0, index, count) };
        assert_eq!(add(&mut decoder, &declared(0), 32 * MIB).ok(), Some(0));
        assert!(matches!(add(&mut decoder, &declared(1), 1), Err(Unreadable::TooLarge)));
        assert!((2..count).all(|index| matches!(add(&mut decoder, &declared(index), MIB), Ok(0))));
        assert!(decoder.bytes() < MIB, "the remaining chunks are not kept");
    }
}

#[test]
fn a_message_is_not_decompressed_beyond_32_mib() {
    let mut decoder = Decoder::new(Mode::Worker);
    let mut last = MessageMetadata { uncompressed_size: Some(33 << 20), ..chunk(0, 1, 2) };
    last.set_compression(CompressionType::Lz4);
    assert!(add(&mut decoder, &chunk(0, 0, 2), 1).is_ok());
    let Err(Unreadable::Corrupt(reason)) = add(&mut decoder, &last, 1) else { panic!("it is not refused") };
    assert!(reason.ends_with("the limit is 33554432"), "{reason}");
}

#[test]
fn the_oldest_is_dropped_beyond_100_messages_or_128_mib() {
    for (kept, bytes) in [(100, 1), (4, 32 * MIB - 1)] {
        let mut decoder = Decoder::new(Mode::Worker);
        assert!((0..=kept).all(|message| add(&mut decoder, &chunk(message, 0, 2), bytes).is_ok()));
        assert_eq!(add(&mut decoder, &chunk(1, 1, 2), 1).ok(), Some(bytes + 1));
        assert_eq!(add(&mut decoder, &chunk(0, 1, 2), 1).ok(), Some(0));
    }
}
