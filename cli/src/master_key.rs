//! `meridian master-key`: the key that wraps the keys of tenants whose messages are encrypted at rest.

use client::exit::Failure;
use serde_json::json;
use std::io::ErrorKind;
use std::path::PathBuf;
use term::format::OutputArgs;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum MasterKeyCommand {
    /// Create a master key
    #[command(
        after_help = "Copy the file to every node of the region, outside of the data directory, and name it in node.toml:\n  \
             [encryption]\n  master_key_file = \"/etc/meridian/master.key\"\n\nKeep a copy: without it no encrypted \
             message can be read.\n\nExample:\n  meridian master-key create --out master.key"
    )]
    Create {
        /// The key file to write, which must not exist
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
        #[command(flatten)]
        output: OutputArgs,
    },
}

/// Runs one command.
pub(crate) fn run(MasterKeyCommand::Create { out, output }: MasterKeyCommand) -> Result<(), Failure> {
    let file = out.display();
    let id = server::master_key::create(&out).map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists => {
            Failure::refused(format!("{file} exists, and a key is never overwritten: name another file"))
        }
        _ => Failure::io(format!("cannot write {file}"), error),
    })?;
    let text = format!("master key {id} in {file}: copy it to every node of the region, and keep a copy elsewhere");
    output.print(&json!({ "id": id.to_string(), "file": file.to_string() }), &text)
}
