//! Names of functions, and of the topics that hold their data.

use base::NamespaceName;
use serde::{Deserialize, Serialize};
use std::fmt;

const NAME_BYTES_MAX: usize = 128;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct FunctionName {
    pub namespace: NamespaceName,
    pub local: String,
}

impl FunctionName {
    /// # Errors
    /// The name is invalid.
    pub fn new(namespace: NamespaceName, local: &str) -> Result<Self, String> {
        check("function name", local)?;
        Ok(Self { namespace, local: local.to_owned() })
    }
}

impl fmt::Display for FunctionName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.namespace, self.local)
    }
}

/// Checks a name that becomes one part of a key or a path.
///
/// # Errors
/// The name is invalid; `what` says of what.
pub fn check(what: &str, name: &str) -> Result<(), String> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_=:.$+".contains(c);
    if name.len() > NAME_BYTES_MAX || name.chars().all(|c| c == '.') || !name.chars().all(is_allowed) {
        let name = &name[..name.floor_char_boundary(NAME_BYTES_MAX)];
        return Err(format!("{what} {name:?} is invalid: use 1 to {NAME_BYTES_MAX} letters, digits and - _ = : . $ +"));
    }
    Ok(())
}

/// A system topic, displayed as `TENANT/NAMESPACE/LOCAL`.
#[derive(Clone, Debug)]
pub struct SystemTopic(String);

impl SystemTopic {
    pub fn catalog(namespace: &NamespaceName) -> Self {
        Self(format!("{namespace}/__transaction_functions"))
    }

    pub fn code(namespace: &NamespaceName) -> Self {
        Self(format!("{namespace}/__transaction_functions_code"))
    }

    pub fn state(namespace: &NamespaceName, function_id: &str) -> Self {
        Self(format!("{namespace}/__transaction_functions_state_{function_id}"))
    }

    pub fn full_name(&self) -> String {
        format!("persistent://{}", self.0)
    }
}

impl fmt::Display for SystemTopic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
