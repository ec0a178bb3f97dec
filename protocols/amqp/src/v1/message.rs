//! Maps between the sections of AMQP 1.0 and the message of the queues.
//!
//! What the other protocols cannot express is kept in extensions. Their producers can forge these, so each is validated again
//! before a consumer gets it.

mod body;
mod mapping;
mod sections;
mod values;

pub(crate) use mapping::annotation_headers;
pub(crate) use mapping::{decode, encode};
pub(crate) use sections::{Sections, check_size};
