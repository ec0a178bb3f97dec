//! `meridian geo connect`.
//!
//! **Out of scope**  The steps (`client::geo::connect`).

use super::CommonArgs;
use client::exit::Failure;
use client::geo::connect::{self, RecordChange};
use client::runtime::block_on;
use serde_json::{Value, json};

#[derive(Debug, clap::Args)]
#[command(
    after_help = "The caller must be a super user in both regions. Each region gets the number, the certificate authority and the advertised \
addresses of the other, so the two admin URLs can be forwarded ports. If the regions do not connect, the changes are undone. Running it again is \
harmless. Do so after a region has got new nodes or addresses, or has started on empty disks.\n\n\
Examples:\n  meridian geo connect --admin-url http://east:8080 --peer-admin-url http://west:8080\n  \
meridian geo connect --context east --peer-admin-url west"
)]
pub(crate) struct ConnectArgs {
    /// The admin API of the other region, or the name of a context for it, which can have other credentials
    #[arg(long, value_name = "URL")]
    peer_admin_url: String,
    #[command(flatten)]
    common: CommonArgs,
}

pub(super) fn run(args: &ConnectArgs) -> Result<(), Failure> {
    let connection = block_on(connect::connect(args.common.api.access()?, &args.peer_admin_url))?;
    if args.common.output.is_json() {
        return term::output(&json!(connection).to_string());
    }
    for line in connection.changes.iter().flat_map(describe) {
        term::output(&term::escape_controls(&line))?;
    }
    let [own, peer] = &connection.regions;
    let unchanged = if connection.changes.is_empty() { "; nothing was changed" } else { "" };
    term::output(&format!("regions {own} and {peer} are connected{unchanged}"))
}

/// One line for a new record, or one for each changed field.
fn describe(change: &RecordChange) -> Vec<String> {
    let RecordChange { region, cluster, before, after } = change;
    let Some(before) = before else {
        let kind = if after.witness { "witness" } else { "region" };
        let url = after.replicator_url.as_deref().unwrap_or_default();
        return vec![format!("registered {kind} {cluster} in region {region}, at {url}")];
    };
    let before = json!(before);
    let after = json!(after);
    let mut lines = Vec::new();
    for (field, value) in after.as_object().into_iter().flatten() {
        let former = &before[field];
        if former != value {
            lines.push(format!(
                "changed {field} of region {cluster} in region {region} from {} to {}",
                show(former),
                show(value)
            ));
        }
    }
    lines
}

fn show(value: &Value) -> String {
    match value {
        Value::Null => "none".to_owned(),
        Value::String(text) if text.contains("-----BEGIN") => "a certificate".to_owned(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}
