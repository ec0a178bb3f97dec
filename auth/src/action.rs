//! Pulsar's authorization actions.

use serde::{Deserialize, Serialize};
use std::fmt;

/// An action that a role can be granted on a namespace or topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Action {
    Produce,
    Consume,
    Functions,
    Sources,
    Sinks,
    Packages,
}

impl Action {
    pub const ALL: [Self; 6] =
        [Self::Produce, Self::Consume, Self::Functions, Self::Sources, Self::Sinks, Self::Packages];

    pub fn as_str(self) -> &'static str {
        match self {
            Self::Produce => "produce",
            Self::Consume => "consume",
            Self::Functions => "functions",
            Self::Sources => "sources",
            Self::Sinks => "sinks",
            Self::Packages => "packages",
        }
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_action_has_the_same_name_in_text_and_json() {
        for action in Action::ALL {
            assert_eq!(serde_json::from_value::<Action>(action.as_str().into()).unwrap(), action);
            assert_eq!(serde_json::to_string(&action).unwrap(), format!("\"{action}\""));
        }
        serde_json::from_value::<Action>("Produce".into()).unwrap_err();
    }
}
