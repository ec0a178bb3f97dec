//! Message ids as clients print them.

use base::{LedgerId, Position};
use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use prost::Message;
use wire::pulsar::MessageIdData;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessageId {
    pub position: Position,
    pub partition: Option<u32>,
    /// The index in its batch.
    pub index: Option<u32>,
}

impl MessageId {
    /// # Errors
    /// A message that lists the accepted formats.
    pub fn parse(text: &str) -> Result<Self, String> {
        let bare = text.trim_matches(|letter: char| letter.is_whitespace() || "\u{feff}\"'".contains(letter));
        // For a chunked message, clients print the first and last chunk ids; it is delivered with the last.
        let last = bare.rsplit([';', '>']).next().unwrap_or(bare).trim_matches(['(', ')']);
        let numbers = if last.contains([':', ',']) { printed(last) } else { serialized(last) };
        let found = numbers.and_then(|[ledger, entry, partition, index]| {
            let position = Position::new(LedgerId(u64::try_from(ledger).ok()?), u32::try_from(entry).ok()?.into());
            Some(Self { position, partition: u32::try_from(partition).ok(), index: u32::try_from(index).ok() })
        });
        found.ok_or_else(|| {
            format!("'{bare:.80}' is not the id of a message: write LEDGER:ENTRY[:PARTITION[:INDEX]], (LEDGER,ENTRY,PARTITION,INDEX) or Base64")
        })
    }
}

fn printed(text: &str) -> Option<[i64; 4]> {
    let numbers: Vec<i64> = text.split([':', ',']).map(|part| part.trim().parse().ok()).collect::<Option<_>>()?;
    let mut all = [-1; 4];
    all.get_mut(..numbers.len())?.copy_from_slice(&numbers);
    Some(all)
}

fn serialized(text: &str) -> Option<[i64; 4]> {
    let bytes = STANDARD_NO_PAD.decode(text.trim_end_matches('=').replace('-', "+").replace('_', "/")).ok()?;
    let id = MessageIdData::decode(bytes.as_slice()).ok().filter(|id| id.ledger_id > 0)?;
    let number = |number: Option<i32>| i64::from(number.unwrap_or(-1));
    Some([id.ledger_id.cast_signed(), id.entry_id.cast_signed(), number(id.partition), number(id.batch_index)])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_client_format_is_parsed() {
        for (text, partition, index) in [
            ("7:41", None, None),
            (" \"7:41:-1\"\r\n", None, None),
            ("7:41:2:3", Some(2), Some(3)),
            ("(7,41,-1,0)", None, Some(0)),
            ("(7, 41, 2, -1)", Some(2), None),
            ("7:39:-1;7:41:-1", None, None),
            ("(7,39,-1,-1)->(7,41,-1,-1)", None, None),
            ("CAcQKRgC", Some(2), None),
            ("CAcQKQ==", None, None),
        ] {
            let position = Position::new(LedgerId(7), 41);
            assert_eq!(MessageId::parse(text), Ok(MessageId { position, partition, index }), "{text}");
        }
    }

    #[test]
    fn invalid_ids_are_rejected_with_the_accepted_formats() {
        for text in ["", "7", "7:", "-1:-1", "7:-1", "1:2:3:4:5", "a:b", "orders", "99999999999999999999:1"] {
            assert!(MessageId::parse(text).unwrap_err().contains("LEDGER:ENTRY"), "{text}");
        }
    }
}
