//! Properties that hold for any input. The fuzz target and the seeded property tests both call this.

use crate::{Budget, Comparison, ParsedSchema, check};
use bytes::Bytes;
use std::task::Poll;
use tenancy::SchemaCompatibility::{Backward, Forward, Full};
use wire::pulsar::Schema;
use wire::pulsar::schema::Type;

/// No error message is longer, whatever the input.
const MESSAGE_BYTES_MAX: usize = 32 << 10;

/// The first byte selects the schema type. The rest is two definitions, separated by the byte 0xff.
///
/// # Panics
/// When a property does not hold.
pub fn schema_pair(data: &[u8]) {
    let Some((kind, rest)) = data.split_first() else { return };
    let kind = [Type::Avro, Type::Json, Type::ProtobufNative, Type::KeyValue][usize::from(kind % 4)];
    let mut definitions = rest.splitn(2, |byte| *byte == 0xff);
    let [old, new] = [(); 2].map(|()| {
        let schema_data = Bytes::copy_from_slice(definitions.next().unwrap_or_default());
        Schema { schema_data, r#type: kind as i32, ..Schema::default() }
    });
    let before = ParsedSchema::new(&old);
    let after = ParsedSchema::new(&new);
    if let Err(invalid) = before.validate() {
        assert!(invalid.to_string().len() <= MESSAGE_BYTES_MAX);
    }
    assert_eq!(before.is_same(&after), after.is_same(&before));
    assert!(!before.is_same(&after) || before.fingerprint() == after.fingerprint());

    let [backward, forward, full] = [Backward, Forward, Full].map(|strategy| check(strategy, [&old].into_iter(), &new));
    assert_eq!(full.is_ok(), backward.is_ok() && forward.is_ok(), "FULL is BACKWARD and FORWARD");
    assert!(full.as_ref().err().is_none_or(|error| error.to_string().len() <= MESSAGE_BYTES_MAX));
    if kind == Type::Avro {
        assert_eq!(forward.is_ok(), check(Backward, [&new].into_iter(), &old).is_ok(), "FORWARD mirrors BACKWARD");
    }

    let mut comparison = Comparison::new(Full, &before, &after);
    let sliced = loop {
        if let Poll::Ready(result) = comparison.advance(&mut Budget::new(1)) {
            break result;
        }
    };
    assert_eq!(sliced, full, "pausing after every step changes nothing");
}
