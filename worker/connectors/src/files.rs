//! A source and a sink for files, and a sink for object stores.
//!
//! **Tests**  `source/tests.rs`; `chaos/live/python/connectors/files.py`, with SeaweedFS.

mod directory;
mod settings;
mod sink;
mod source;

use crate::framework::{Definition, Sink, Source};

pub const SOURCES: &[Definition<dyn Source>] = &[Definition {
    name: "file",
    description: "Follows the text, JSON Lines or CSV files of a directory",
    settings: settings::SOURCE,
    configure: source::configure,
}];

pub const SINKS: &[Definition<dyn Sink>] = &[
    Definition {
        name: "file",
        description: "Writes text, JSON Lines or Parquet files to a directory",
        settings: settings::FILE_SINK,
        configure: sink::configure_files,
    },
    Definition {
        name: "object-store",
        description: "Writes JSON Lines or Parquet objects to an S3 bucket",
        settings: settings::OBJECT_SINK,
        configure: sink::configure_objects,
    },
];
