//! The names of tables, as users write them in settings.

use postgres_protocol::escape::escape_literal;
use serde::Deserialize;
use std::fmt;

/// `TABLE`, `SCHEMA.TABLE` or `SCHEMA.*`. A part without double quotes matches as written and in lower case.
#[derive(Clone, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct TableName {
    text: String,
    schema: Spellings,
    /// `None` is the wildcard.
    table: Option<Spellings>,
}

type Spellings = [String; 2];

impl TryFrom<String> for TableName {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let mut is_quoted = false;
        let parts = text.split(|next| {
            is_quoted ^= next == '"';
            next == '.' && !is_quoted
        });
        let (schema, table) = match parts.map(str::trim).collect::<Vec<_>>()[..] {
            [table] => ("public", table),
            [schema, table] => (schema, table),
            _ => ("", ""),
        };
        if schema.is_empty() || table.is_empty() || text.len() > 300 || text.contains('\0') {
            return Err(format!("'{text:.300}' is not a table's name; write TABLE or SCHEMA.TABLE"));
        }
        Ok(Self { schema: spellings(schema), table: (table != "*").then(|| spellings(table)), text })
    }
}

fn spellings(part: &str) -> Spellings {
    match part.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
        Some(quoted) => [quoted; 2].map(|name| name.replace("\"\"", "\"")),
        None => [part.to_owned(), part.to_ascii_lowercase()],
    }
}

impl TableName {
    pub(crate) fn is_wildcard(&self) -> bool {
        self.table.is_none()
    }

    pub(crate) fn matches(&self, schema: &str, table: &str) -> bool {
        let has = |spellings: &Spellings, name| spellings.iter().any(|own| own == name);
        has(&self.schema, schema) && self.table.as_ref().is_none_or(|own| has(own, table))
    }

    /// The same test in SQL, for `pg_class c` and `pg_namespace n`.
    pub(crate) fn condition(&self) -> String {
        let list = |spellings: &Spellings| spellings.each_ref().map(|name| escape_literal(name)).join(",");
        let table = self.table.as_ref().map(|table| format!(" AND c.relname IN ({})", list(table)));
        format!("(n.nspname IN ({}){})", list(&self.schema), table.unwrap_or_default())
    }
}

impl fmt::Display for TableName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_follow_the_quoting_of_sql() {
        let name = |text: &str| TableName::try_from(text.to_owned());
        assert!(name(" Orders").unwrap().matches("public", "orders"));
        assert!(!name("\"Orders\"").unwrap().matches("public", "orders"));
        assert!(name(r#"s."a.""b""#).unwrap().matches("s", "a.\"b"));
        assert!(name("s.*").unwrap().matches("s", "any"));
        assert!(name("a.b.c").is_err() && name("a.").is_err());
    }
}
