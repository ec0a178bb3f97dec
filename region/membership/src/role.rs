//! Node roles (ADR 0056).

use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

/// The data format that introduces roles.
pub const ROLES_FORMAT: u32 = 18;

/// The layers that a node runs. A node id keeps its role.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum NodeRole {
    #[default]
    All,
    Broker,
    Storage,
}

impl NodeRole {
    /// Whether the node may own bundles.
    pub fn serves(self) -> bool {
        self != Self::Storage
    }

    /// Whether the node has a bookie, and may be a metadata voter or a gateway.
    pub fn stores(self) -> bool {
        self != Self::Broker
    }

    pub fn is_all(&self) -> bool {
        *self == Self::All
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::All => "all",
            Self::Broker => "broker",
            Self::Storage => "storage",
        }
    }
}

impl fmt::Display for NodeRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for NodeRole {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let role = [Self::All, Self::Broker, Self::Storage].into_iter().find(|role| role.name() == text);
        role.ok_or_else(|| format!("'{text}' is not a node role: use broker, storage or all"))
    }
}
