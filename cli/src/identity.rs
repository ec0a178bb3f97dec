//! `meridian identity`: the certificates that authenticate a region's nodes to each other and to other regions.

use base::RegionName;
use client::exit::Failure;
use net::identity::CaChange;
use serde_json::json;
use std::path::PathBuf;
use term::format::OutputArgs;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum IdentityCommand {
    /// Create a region's certificate authority (CA) and certificate
    Create(CreateArgs),
    /// Issue a new certificate, or replace the CA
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
    after_help = "Nodes that can read ca-key.pem renew their certificate themselves. After this command, copy the files to every \
         node of the region, in any order. Running nodes use them within seconds, and tell other regions of a new CA.\n\n\
         Examples:\n  meridian identity renew --region east --out ./identity\n  \
         meridian identity renew --region east --out ./identity --new-ca"
)]
pub(crate) struct RenewArgs {
    /// The region, as in the nodes' configuration
    #[arg(long, value_name = "NAME")]
    region: String,
    /// Directory of the region's identity, including the CA key
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// Also make a new CA with a new key; the former one stays trusted
    #[arg(long)]
    new_ca: bool,
    /// Stop trusting the former CAs, once every node has the files of --new-ca
    #[arg(long, conflicts_with = "new_ca")]
    drop_former_ca: bool,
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
    let change = if args.new_ca {
        CaChange::Replace
    } else if args.drop_former_ca {
        CaChange::DropFormer
    } else {
        CaChange::Keep
    };
    net::identity::renew(&args.out, &region, change).map_err(|error| Failure::config(error.to_string()))?;
    let dir = args.out.display().to_string();
    let text = format!("new certificate of region {region} in {dir}: copy the files to its other nodes");
    args.output.print(&json!({ "region": region, "directory": dir }), &text)
}

fn create(args: &CreateArgs) -> Result<(), Failure> {
    let region = RegionName::parse(&args.region).map_err(|error| Failure::usage(format!("--region: {error}")))?;
    let dir = args.out.display().to_string();
    server::create_identity(&args.out, &region).map_err(|error| Failure::config(format!("{dir}: {error}")))?;
    let text = format!("identity of region {region} in {dir}: copy it to every node of the region");
    args.output.print(&json!({ "region": region, "directory": dir }), &text)
}
