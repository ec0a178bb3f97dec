//! `meridian password`: a line for the password file that also serves SCRAM logins.

use auth::BasicUsers;
use client::exit::Failure;
use client::secret::entropy;
use serde_json::json;
use term::format::OutputArgs;

#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  meridian password alice")]
pub(crate) struct PasswordArgs {
    /// The user name, which is also the role; the password is read from standard input
    #[arg(value_name = "USER")]
    user: String,
    #[command(flatten)]
    output: OutputArgs,
}

pub(crate) fn run(args: &PasswordArgs) -> Result<(), Failure> {
    let mut input = String::new();
    let read = std::io::stdin().read_line(&mut input);
    read.map_err(|error| Failure::usage(format!("cannot read the password from standard input: {error}")))?;
    let password = input.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']);
    let salt = || entropy().map_err(|error| Failure::refused(format!("cannot generate a salt: {error}")));
    let line = BasicUsers::line(&args.user, password, [salt()?, salt()?]).map_err(Failure::usage)?;
    args.output.print(&json!({ "user": args.user, "line": line }), &line)
}
