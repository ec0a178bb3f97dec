//! The interface between the worker and its sources and sinks.
//!
//! A connector does not reconnect. It returns the first error; the worker shows it, waits, and starts the connector again from
//! the committed positions. The worker may drop a connector's future at any `await`, so its tasks must end when it is dropped.
//!
//! **Out of scope**  The connectors themselves (this crate's other modules); topics, transactions and the REST API (`meridian-worker`).

mod context;
mod error;
mod grants;
mod settings;
mod sink;
mod source;
pub mod tls;
mod watermark;

pub use context::{Context, Lag};
pub use error::Error;
pub use grants::{Grants, HostGrant};
pub use settings::{separate_secrets, validate};
pub use sink::{BatchLimits, Copies, CopyState, DeadLetters, Doubt, REPAIR, Sink, SinkWriter};
pub use source::{Barrier, Batch, Positions, Rejection, Source, SourceWriter, TopicSchema, TopicSchemas, Webhook};
pub use watermark::Watermark;

use serde_json::{Map, Value};

/// A kind of source or sink.
pub struct Definition<T: ?Sized> {
    /// As in `builtin://NAME`.
    pub name: &'static str,
    pub description: &'static str,
    pub settings: &'static [Setting],
    /// Validates the settings, without I/O.
    pub configure: fn(Settings) -> Result<Box<T>, Error>,
}

/// The connector's `configs` with its secrets and defaults. The worker has refused unknown and missing settings, corrected the
/// letter case of names, and converted each value to its [`SettingType`].
pub type Settings = Map<String, Value>;

pub struct Setting {
    pub name: &'static str,
    pub kind: SettingType,
    pub presence: Presence,
    pub help: &'static str,
}

#[derive(Clone, Copy)]
pub enum SettingType {
    Text,
    /// Text that is never shown.
    Secret,
    Flag,
    /// The least and the greatest value.
    Number(u64, u64),
    Choice(&'static [&'static str]),
    /// An array of texts. Users may also give one text with commas.
    List,
    /// An object of texts.
    Map,
}

#[derive(Clone, Copy)]
pub enum Presence {
    Required,
    Optional,
    /// The default, as a user would type it.
    Default(&'static str),
}

/// What a connector achieves with its settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Guarantee {
    AtLeastOnce,
    ExactlyOnce,
}
