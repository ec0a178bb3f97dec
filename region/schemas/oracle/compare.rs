//! Compares our verdicts with those that `Verdicts.java` recorded. Shared by the example and the test; see README.md.

use schemas::{ParsedSchema, check};
use serde_json::Value;
use tenancy::SchemaCompatibility::{Backward, Forward};
use wire::pulsar::Schema;
use wire::pulsar::schema::Type;

/// A definition is given as text, or as the JSON itself.
pub(crate) fn schema(definition: &Value) -> Schema {
    let text = definition.as_str().map_or_else(|| definition.to_string(), str::to_owned);
    Schema { schema_data: text.into(), r#type: Type::Avro as i32, ..Schema::default() }
}

/// For each verdict of Java in a row: how ours differs, if it does. A definition that we accept with a warning counts as invalid.
pub(crate) fn differences(row: &Value) -> Vec<Option<String>> {
    let old = schema(&row["old"]);
    let new = schema(&row["new"]);
    let validity = |schema: &Schema| {
        let parsed = ParsedSchema::new(schema);
        parsed.validate().map_err(|invalid| invalid.to_string())?;
        parsed.warning().map_or(Ok(()), |warning| Err(warning.to_owned()))
    };
    let compatibility = |strategy| check(strategy, [&old].into_iter(), &new).map_err(|error| error.to_string());
    let compare = |question: &str| {
        let java = row[question].as_bool()?;
        let ours = match question {
            "old_valid" => validity(&old),
            "new_valid" => validity(&new),
            "backward" => compatibility(Backward),
            _ => compatibility(Forward),
        };
        Some((ours.is_ok() != java).then(|| format!("{}: {question} is {java} in Java, here {ours:?}", row["what"])))
    };
    ["old_valid", "new_valid", "backward", "forward"].into_iter().filter_map(compare).collect()
}
