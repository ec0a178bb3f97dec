//! The peer form of an error's kind.
//!
//! It is a variant with the tag of the general kind. If that kind has special cases, the variant's record has one byte that selects
//! one of them, or none. An older node sends an empty record, and ignores the content of one that it receives.

use super::codec::{CodecError, CodecResult, Field, put_prefixed, take_prefixed};
use api::event::{ErrorCode, Limit};

/// The other general kinds belong to requests that are not relayed.
const TAGS: [(u8, ErrorCode); 24] = [
    (1, ErrorCode::NotReady),
    (2, ErrorCode::NodeUnavailable),
    (3, ErrorCode::Storage),
    (4, ErrorCode::NotAllowed),
    (5, ErrorCode::Invalid),
    (6, ErrorCode::InvalidName),
    (7, ErrorCode::Checksum),
    (8, ErrorCode::Unauthenticated),
    (9, ErrorCode::Unauthorized),
    (10, ErrorCode::TopicNotFound),
    (11, ErrorCode::SubscriptionNotFound),
    (12, ErrorCode::ConsumerNotFound),
    (13, ErrorCode::ProducerBusy),
    (14, ErrorCode::ProducerFenced),
    (15, ErrorCode::BacklogQuotaHold),
    (16, ErrorCode::BacklogQuotaExceeded),
    (17, ErrorCode::ConsumerBusy),
    (18, ErrorCode::HashRangeConflict),
    (19, ErrorCode::Terminated),
    (20, ErrorCode::TooMany),
    (21, ErrorCode::IncompatibleSchema),
    (22, ErrorCode::Failed),
    (23, ErrorCode::TooLarge),
    (24, ErrorCode::TxnConflict),
];

const NO_SPECIAL_CASE: u8 = 0;
const SPECIAL_CASES: [(u8, ErrorCode); 7] = [
    (1, ErrorCode::NotOwned),
    (2, ErrorCode::LookupThrottled),
    (3, ErrorCode::StorageSlow),
    (4, ErrorCode::LimitReached(Limit::MessageSize)),
    (5, ErrorCode::LimitReached(Limit::Subscriptions)),
    (6, ErrorCode::LimitReached(Limit::Producers)),
    (7, ErrorCode::LimitReached(Limit::Consumers)),
];

fn number_of(code: ErrorCode, table: &[(u8, ErrorCode)]) -> Option<u8> {
    table.iter().find(|(_, listed)| *listed == code).map(|(number, _)| *number)
}

fn code_of(number: u8, table: &[(u8, ErrorCode)]) -> Option<ErrorCode> {
    table.iter().find(|(listed, _)| *listed == number).map(|(_, code)| *code)
}

fn has_special_cases(general: ErrorCode) -> bool {
    SPECIAL_CASES.iter().any(|(_, special)| special.general() == general)
}

impl Field for ErrorCode {
    fn encode(&self, out: &mut Vec<u8>) -> CodecResult<()> {
        let general = self.general();
        let tag = number_of(general, &TAGS).ok_or(CodecError::Unsupported)?;
        out.push(tag);
        put_prefixed(out, |record| {
            if has_special_cases(general) {
                record.push(number_of(*self, &SPECIAL_CASES).unwrap_or(NO_SPECIAL_CASE));
            }
            Ok(())
        })
    }

    fn decode(input: &mut &[u8]) -> CodecResult<Self> {
        let tag = u8::decode(input)?;
        let record = take_prefixed(input)?;
        let general = code_of(tag, &TAGS).ok_or(CodecError::Unsupported)?;
        if !has_special_cases(general) {
            return Ok(general);
        }

        if let Some(number) = record.first() {
            // A special case that only a newer node knows counts as its general kind.
            return Ok(code_of(*number, &SPECIAL_CASES).unwrap_or(general));
        }

        // In every message, the error's text is the next field. It stays in `input` for the caller.
        let mut rest = *input;
        let text = String::decode(&mut rest)?;
        Ok(Self::from_older_node(general, &text))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use api::event::BrokerError;

    fn encoded(error: &BrokerError) -> CodecResult<Vec<u8>> {
        let mut bytes = Vec::new();
        error.encode(&mut bytes)?;
        Ok(bytes)
    }

    fn decoded(mut bytes: &[u8]) -> BrokerError {
        BrokerError::decode(&mut bytes).unwrap()
    }

    #[test]
    fn between_current_nodes_the_kind_does_not_depend_on_the_text() {
        for code in ErrorCode::ALL {
            for text in ["reworded", "limit lookupRate: it has reached its limit of 3 subscriptions"] {
                let error = (code, text.to_owned());
                match encoded(&error) {
                    Ok(bytes) => assert_eq!(decoded(&bytes), error),
                    Err(_) => assert_eq!(number_of(code.general(), &TAGS), None),
                }
            }
        }
    }

    #[test]
    fn an_older_node_finds_the_tag_that_it_knows() {
        let bytes = |code| encoded(&(code, "x".to_owned())).unwrap();
        assert_eq!(bytes(ErrorCode::TooMany), b"\x14\0\0\0\0\0\0\0\x01x");
        assert_eq!(bytes(ErrorCode::NotReady), b"\x01\0\0\0\x01\0\0\0\0\x01x");
        assert_eq!(bytes(ErrorCode::LimitReached(Limit::Consumers)), b"\x11\0\0\0\x01\x07\0\0\0\x01x");
    }

    #[test]
    fn errors_of_older_and_newer_nodes_are_decoded() {
        let older = decoded(b"\x01\0\0\0\0\0\0\0\x10limit lookupRate");
        assert_eq!(older, (ErrorCode::LookupThrottled, "limit lookupRate".to_owned()));

        let newer = decoded(b"\x01\0\0\0\x02\xff\xff\0\0\0\x01x");
        assert_eq!(newer, (ErrorCode::NotReady, "x".to_owned()));
    }
}
