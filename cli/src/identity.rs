//! `meridian identity`: the certificates that authenticate a region's nodes to each other and to other regions.

use base::RegionName;
use client::exit::Failure;
use serde_json::json;
use std::path::PathBuf;
use term::format::OutputArgs;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum IdentityCommand {
    /// Create a region's certificate authority (CA) and certificate
    Create(CreateArgs),
    /// Issue a new certificate from the same CA, before the old one expires
    Renew(RenewArgs),
}

#[derive(Debug, clap::Args)]
#[command(after_help = "Copy the directory to every node of the region and name it in node.toml:\n  \
[node]\n  identity = \"/etc/meridian/identity\"\n\nKeep it secret: its holder can impersonate this region.\n\n\
Example:\n  meridian identity create --region east --out ./identity")]
pub(crate) struct CreateArgs {
    /// The region, as in the nodes' configuration
    #[arg(long, value_name = "NAME")]
    region: String,
    /// Output directory, created if missing; existing files are kept
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Debug, clap::Args)]
#[command(
    after_help = "Running nodes present the new certificate within seconds. Copy cert.pem and key.pem to every node of the \
         region.\n\nExample:\n  meridian identity renew --region east --out ./identity"
)]
pub(crate) struct RenewArgs {
    /// The region, as in the nodes' configuration
    #[arg(long, value_name = "NAME")]
    region: String,
    /// Directory of the region's identity, including the CA key
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    #[command(flatten)]
    output: OutputArgs,
}

/// Runs one command.
pub(crate) fn run(command: IdentityCommand) -> Result<(), Failure> {
    match command {
        IdentityCommand::Create(args) => create(&args),
        IdentityCommand::Renew(args) => renew(&args),
    }
}

fn renew(args: &RenewArgs) -> Result<(), Failure> {
    let region = RegionName::parse(&args.region).map_err(|error| Failure::usage(format!("--region: {error}")))?;
    server::renew_identity(&args.out, &region).map_err(Failure::config)?;
    let dir = args.out.display().to_string();
    let text = format!("new certificate of region {region} in {dir}: copy it to its other nodes");
    args.output.print(&json!({ "region": region, "directory": dir }), &text)
}

fn create(args: &CreateArgs) -> Result<(), Failure> {
    let region = RegionName::parse(&args.region).map_err(|error| Failure::usage(format!("--region: {error}")))?;
    let dir = args.out.display().to_string();
    server::create_identity(&args.out, &region).map_err(|error| Failure::config(format!("{dir}: {error}")))?;
    let text = format!("identity of region {region} in {dir}: copy it to every node of the region");
    args.output.print(&json!({ "region": region, "directory": dir }), &text)
}
