//! Digests of metadata records, by which regions compare them.

use serde::Serialize;
use serde_json::Value;
use sha2::{Digest, Sha256};

/// A hash of the value's JSON. It has 53 bits, which every JSON parser represents exactly; digests of a set are combined by XOR.
///
/// Unset fields do not count, so a version that knows more policies computes the same digest.
pub fn digest_of(value: &impl Serialize) -> u64 {
    let mut json = serde_json::to_value(value).unwrap_or_default();
    remove_unset(&mut json);
    Sha256::digest(json.to_string()).first_chunk().map_or(0, |first| u64::from_be_bytes(*first) >> 11)
}

fn remove_unset(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.retain(|_, field| !field.is_null());
            fields.values_mut().for_each(remove_unset);
            fields.sort_keys();
        }
        Value::Array(items) => items.iter_mut().for_each(remove_unset),
        _ => (),
    }
}

#[cfg(test)]
mod tests {
    use super::digest_of;
    use serde_json::json;

    #[test]
    fn only_the_values_that_are_set_count() {
        let digest = digest_of(&json!(["t", { "a": 1, "b": 2 }]));
        assert_eq!(digest, digest_of(&json!(["t", { "b": 2, "later": null, "a": 1 }])));
        assert_ne!(digest, digest_of(&json!(["t", { "a": 1, "b": 3 }])));
        assert!(digest < 1 << 53);
    }
}
