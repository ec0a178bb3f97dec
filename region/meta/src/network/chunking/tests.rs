//! Tests of chunk reassembly, in and out of order.

use super::*;

fn chunk(from: u64, number: u64, offset: usize, total: usize, bytes: usize) -> RequestChunk {
    let bytes = Bytes::from(vec![number as u8; bytes]);
    RequestChunk { from: NodeId(from), number, leader: None, offset, total, bytes }
}

#[test]
fn i1_a_request_is_whole_or_nothing() {
    let reassembler = Reassembler::default();
    assert_eq!(reassembler.push(&chunk(1, 7, 0, 5, 3)), Ok(None));
    assert_eq!(reassembler.push(&chunk(2, 7, 0, 5, 3)), Ok(None), "of another node");
    assert_eq!(reassembler.push(&chunk(1, 7, 3, 5, 2)), Ok(Some(vec![7; 5])), "I1");
    assert!(reassembler.push(&chunk(1, 7, 3, 5, 2)).is_err(), "I1: a duplicate chunk is rejected");
    assert!(reassembler.push(&chunk(2, 7, 4, 5, 1)).is_err(), "I1: one was lost");
    assert!(reassembler.push(&chunk(2, 7, 3, 5, 2)).is_err(), "I1: nothing is left of it");
    assert_eq!(reassembler.push(&chunk(2, 8, 0, 2, 1)), Ok(None));
    assert_eq!(reassembler.push(&chunk(2, 8, 0, 1, 1)), Ok(Some(vec![8])), "the sender has started again");
}

#[test]
fn i2_the_oldest_unfinished_request_makes_way() {
    let reassembler = Reassembler::default();
    let half = PEER_MESSAGE_BYTES_MAX - 1;
    for number in 0..3 {
        assert_eq!(reassembler.push(&chunk(1, number, 0, PEER_MESSAGE_BYTES_MAX, half)), Ok(None));
    }
    assert!(reassembler.push(&chunk(1, 0, half, PEER_MESSAGE_BYTES_MAX, 1)).is_err(), "I2");
    assert!(matches!(reassembler.push(&chunk(1, 2, half, PEER_MESSAGE_BYTES_MAX, 1)), Ok(Some(_))), "I2");
    assert!(reassembler.push(&chunk(1, 9, 0, PEER_MESSAGE_BYTES_MAX + 1, 1)).is_err());
}
