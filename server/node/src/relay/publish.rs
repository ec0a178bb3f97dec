//! The peer form of a publish. Its two numbers mean different things for each kind of publish, and only this module knows how:
//!
//! | Publish | `first` | `second` |
//! |---|---|---|
//! | a message or batch | its sequence id | the highest sequence id of a batch |
//! | a message that awaits the fsync | its sequence id | the same id again |
//! | a Kafka producer's batch | the earliest timestamp, or [`NO_TIMESTAMP`] | [`HAS_KEYLESS_RECORD`] if it has one |

use super::codec::{CodecError, CodecResult, Field, records};
use api::publish::{KafkaPublish, MessagePublish, Numbering, PublishKind, PublishRequest, SequenceIds};
use bytes::Bytes;
use wire::stored::EntryFormat;

const NO_TIMESTAMP: u64 = u64::MAX;
const HAS_KEYLESS_RECORD: u64 = u64::MAX;

struct PeerPublish {
    producer_id: u64,
    first: u64,
    second: Option<u64>,
    format: EntryFormat,
    body: Bytes,
}

records! {
    PeerPublish { producer_id, first, second, format, body }
}

impl Field for PublishRequest {
    fn encode(&self, out: &mut Vec<u8>) -> CodecResult<()> {
        let (first, second) = match self.kind {
            PublishKind::Message(message) => numbers_of_message(message)?,
            PublishKind::Kafka(batch) => numbers_of_kafka(batch)?,
        };
        let body = self.body.clone();
        PeerPublish { producer_id: self.producer_id, first, second, format: self.format(), body }.encode(out)
    }

    fn decode(input: &mut &[u8]) -> CodecResult<Self> {
        let PeerPublish { producer_id, first, second, format, body } = PeerPublish::decode(input)?;
        let kind = if format == EntryFormat::Kafka {
            let mut batch = KafkaPublish::default();
            batch.records.earliest_ms = (first != NO_TIMESTAMP).then_some(first);
            batch.records.has_keyless = second == Some(HAS_KEYLESS_RECORD);
            PublishKind::Kafka(batch)
        } else {
            // The repeated id stays, because the receipt returns both ids as they were sent.
            let numbering = Numbering::Sequence(SequenceIds { first, highest: second });
            PublishKind::Message(MessagePublish { numbering, format, txn: None, awaits_fsync: second == Some(first) })
        };
        Ok(Self { producer_id, body, kind })
    }
}

fn numbers_of_message(message: MessagePublish) -> CodecResult<(u64, Option<u64>)> {
    // The owner would take a message in Kafka's format for a Kafka producer's batch.
    if message.txn.is_some() || message.format == EntryFormat::Kafka {
        return Err(CodecError::Unsupported);
    }
    let ids = message.numbering.sequence_ids();
    if !message.awaits_fsync {
        return Ok((ids.first, ids.highest));
    }
    // A batch needs the second number for its highest id.
    if ids.last() != ids.first {
        return Err(CodecError::Unsupported);
    }
    Ok((ids.first, Some(ids.first)))
}

fn numbers_of_kafka(batch: KafkaPublish) -> CodecResult<(u64, Option<u64>)> {
    if batch.is_transactional {
        return Err(CodecError::Unsupported);
    }
    let first = batch.records.earliest_ms.unwrap_or(NO_TIMESTAMP);
    let second = batch.records.has_keyless.then_some(HAS_KEYLESS_RECORD);
    Ok((first, second))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn encoded(kind: PublishKind) -> CodecResult<String> {
        let mut out = Vec::new();
        PublishRequest { producer_id: 3, body: Bytes::from_static(b"x"), kind }.encode(&mut out)?;
        let digits: Vec<String> = out.iter().map(|byte| format!("{byte:02x}")).collect();
        Ok(digits.concat())
    }

    fn decoded(hex: &str) -> PublishKind {
        let bytes: Vec<u8> =
            (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect();
        PublishRequest::decode(&mut &bytes[..]).unwrap().kind
    }

    fn message(highest: Option<u64>, awaits_fsync: bool) -> PublishKind {
        let numbering = Numbering::Sequence(SequenceIds { first: 7, highest });
        PublishKind::Message(MessagePublish { numbering, format: EntryFormat::Pulsar, txn: None, awaits_fsync })
    }

    fn kafka(earliest_ms: Option<u64>, has_keyless: bool) -> PublishKind {
        let mut batch = KafkaPublish::default();
        batch.records.earliest_ms = earliest_ms;
        batch.records.has_keyless = has_keyless;
        PublishKind::Kafka(batch)
    }

    #[test]
    fn each_kind_has_the_bytes_that_older_nodes_use() {
        // Length, producer id, first number, optional second number, format, body.
        let cases = [
            (message(None, false), "00000017 0000000000000003 0000000000000007 00 01 0000000178"),
            (message(Some(9), false), "0000001f 0000000000000003 0000000000000007 010000000000000009 01 0000000178"),
            (message(Some(7), true), "0000001f 0000000000000003 0000000000000007 010000000000000007 01 0000000178"),
            (kafka(Some(7), false), "00000017 0000000000000003 0000000000000007 00 03 0000000178"),
            (kafka(None, true), "0000001f 0000000000000003 ffffffffffffffff 01ffffffffffffffff 03 0000000178"),
        ];
        for (kind, hex) in cases {
            let hex = hex.replace(' ', "");
            assert_eq!(decoded(&hex), kind);
            assert_eq!(encoded(kind), Ok(hex));
        }
        assert_eq!(encoded(message(None, true)), encoded(message(Some(7), true)));
    }

    #[test]
    fn a_publish_without_a_peer_form_is_refused() {
        let single = MessagePublish::single(7, EntryFormat::Pulsar);
        for kind in [
            message(Some(9), true),
            PublishKind::Message(MessagePublish { txn: Some(base::TxnId::default()), ..single }),
            PublishKind::Message(MessagePublish { format: EntryFormat::Kafka, ..single }),
            PublishKind::Kafka(KafkaPublish { is_transactional: true, ..KafkaPublish::default() }),
        ] {
            assert_eq!(encoded(kind), Err(CodecError::Unsupported), "{kind:?}");
        }
    }
}
