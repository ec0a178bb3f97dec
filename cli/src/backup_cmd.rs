//! `meridian backup` and `meridian restore`: runs the operations of the `backup` crate and prints their reports.

mod args;
mod offloaded;

pub(crate) use args::{BackupArgs, RestoreArgs};

use crate::finding::print_json;
use args::{BackupCommand, CreateArgs, ListArgs, PruneArgs, VerifyArgs};
use backup::{
    BackupId, BackupList, BackupState, PruneReport, RestoreOutcome, RestoreReport, Summary, first_lines, format_ms,
};
use client::clock;
use client::exit::Failure;
use client::notice::Notice;
use client::runtime::block_on;
use serde_json::{Value, json};
use term::progress::Progress;
use term::{escape_controls, format_bytes, pluralize};

/// Runs `meridian backup`.
pub(crate) fn run(args: &BackupArgs) -> Result<(), Failure> {
    let done = match &args.command {
        None => create(&args.create),
        Some(BackupCommand::List(args)) => list(args),
        Some(BackupCommand::Verify(args)) => verify(args),
        Some(BackupCommand::Prune(args)) => prune(args),
    };
    done.map_err(|failure| failure.map_reason(escape_controls))
}

/// Runs `meridian restore`.
pub(crate) fn restore(args: &RestoreArgs) -> Result<(), Failure> {
    if !args.offload.from_offload.is_empty() {
        return offloaded::restore(args).map_err(|failure| failure.map_reason(escape_controls));
    }
    let began = clock::now();
    let from = args.from.as_deref().unwrap_or_default();
    let report = with_progress("restore", |report| {
        block_on(Box::pin(backup::restore(&args.s3.repository(from), &args.region.options(), &args.options, report)))
    });
    let RestoreReport { flags, namespaces, topics, subscriptions, outcome, notes, missing } =
        report.map_err(|failure| failure.map_reason(escape_controls))?;
    let seconds = (clock::now() - began).as_secs_f64();
    let counts = [(namespaces, "namespace"), (topics, "topic"), (subscriptions, "subscription")];
    let what = format!("{from} {flags}: {}", counts.map(|(count, noun)| pluralize(count, noun)).join(", "));
    let (mut value, text) = match outcome {
        RestoreOutcome::Verified { messages } => (
            json!({ "state": "verified", "messages": messages }),
            format!("verified: matches {what}, {}", pluralize(messages, "message")),
        ),
        RestoreOutcome::Planned { steps, size } => {
            let lines: String = steps.iter().map(|step| format!("{step}\n")).collect();
            (
                json!({ "state": "planned", "steps": steps, "size": size }),
                format!("{lines}would restore {what}, up to {size}"),
            )
        }
        RestoreOutcome::Restored { messages, is_resumed } => {
            let more = if is_resumed { " more" } else { "" };
            (
                json!({ "state": "restored", "messages": messages, "resumed": is_resumed }),
                format!("restored {what}, {}{more} in {seconds:.1} s", pluralize(messages, "message")),
            )
        }
    };
    counts.into_iter().for_each(|(count, noun)| value[format!("{noun}s")] = json!(count));
    value["flags"] = json!(flags);
    value["seconds"] = json!(seconds);
    value["notes"] = json!(notes);
    value["missing"] = json!(missing);
    args.output.print(&value, &text)?;
    check_complete("the restore", &missing, args.fail_on_missing)
}

/// Ends with what is missing, as an error or as a warning.
fn check_complete(what: &str, missing: &[String], is_error: bool) -> Result<(), Failure> {
    if missing.is_empty() {
        return Ok(());
    }
    let text = format!("{what} is incomplete:\n{}", first_lines(missing).trim_end());
    if is_error {
        return Err(Failure::refused(escape_controls(&text)));
    }
    let count = pluralize(missing.len(), "note");
    Notice::InputWarning(&format!(
        "{what} is incomplete: see {count} on missing data; --fail-on-missing makes this an error"
    ))
    .emit();
    Ok(())
}

fn with_progress<T>(label: &str, run: impl FnOnce(backup::OnProgress<'_>) -> T) -> T {
    let progress = Progress::bar(label);
    run(&|done, total| progress.update(done, total))
}

fn create(args: &CreateArgs) -> Result<(), Failure> {
    let began = clock::now();
    let repository = args.s3.repository(args.to.as_deref().unwrap_or_default());
    let Summary { id, scope, begun_ms, topics, size, added, notes, missing, .. } = with_progress("backup", |report| {
        block_on(Box::pin(backup::create(&repository, &args.region.options(), &args.options, report)))
    })?;
    let seconds = (clock::now() - began).as_secs_f64();
    term::output(&match args.output.is_json() {
        true => json!({
            "id": id, "topics": topics, "size": size, "added": added, "seconds": seconds, "notes": notes, "missing": missing,
        })
        .to_string(),
        false => {
            let moment = format_ms(begun_ms);
            let topics = pluralize(topics, "topic");
            format!("backup {id} of {scope} as of {moment}: {topics}, {size}; copied {added} in {seconds:.1} s")
        }
    })?;
    check_complete("the backup", &missing, args.fail_on_missing)
}

fn list(args: &ListArgs) -> Result<(), Failure> {
    let BackupList { location, backups } = block_on(backup::list(&args.source.repository()))?;
    let (value, lines): (Vec<Value>, Vec<String>) = backups.iter().map(|(id, state)| row(id, state)).unzip();
    term::output(&escape_controls(&match args.output.is_json() {
        true => Value::from(value).to_string(),
        false if lines.is_empty() => format!("no backups in {location}"),
        false => lines.join("\n"),
    }))
}

/// One backup of the list, as JSON and as text.
fn row(id: &BackupId, state: &BackupState) -> (Value, String) {
    match state {
        BackupState::Finished(summary) => {
            let Summary { id, region, tenant, scope, begun_ms, topics, size, added, notes, missing } = &**summary;
            let moment = format_ms(*begun_ms);
            let value = json!({
                "id": id, "state": "finished", "region": region, "tenant": tenant, "moment": moment, "topics": topics,
                "size": size, "added": added, "notes": notes, "missing": missing,
            });
            let topics = pluralize(*topics, "topic");
            let line = format!("{id}  {moment}  {scope}  {topics}, {size}; added {added}\n{}", first_lines(notes));
            (value, line.trim_end().to_owned())
        }
        BackupState::Damaged(problem) => {
            (json!({ "id": id, "state": "damaged", "reason": problem }), format!("{id}  damaged: {problem}"))
        }
        BackupState::Interrupted => {
            (json!({ "id": id, "state": "interrupted" }), format!("{id}  interrupted: the next backup resumes it"))
        }
        BackupState::Unfinished { heartbeat_ms } => {
            let alive = format_ms(*heartbeat_ms);
            let line = format!("{id}  unfinished: running or killed, last heartbeat at {alive}");
            (json!({ "id": id, "state": "unfinished", "alive": alive }), line)
        }
    }
}

/// Text is printed as each backup is done, and JSON at the end, also if a backup is damaged.
fn verify(args: &VerifyArgs) -> Result<(), Failure> {
    let mut values = Vec::new();
    let done = block_on(backup::verify(&args.source.repository(), args.backup.as_ref(), |id, size, problems| {
        if args.output.is_json() {
            let state = if problems.is_empty() { "intact" } else { "damaged" };
            values.push(json!({ "id": id, "state": state, "size": size, "problems": problems }));
            return Ok(());
        }
        let result =
            if problems.is_empty() { format!("whole: {size}") } else { format!("DAMAGED\n{}", first_lines(problems)) };
        term::output(escape_controls(&format!("{id}  {result}")).trim_end())
    }));
    if !values.is_empty() {
        print_json(&Value::from(values))?;
    }
    done
}

fn prune(args: &PruneArgs) -> Result<(), Failure> {
    let PruneReport { backups, files, bytes, kept } =
        block_on(backup::prune(&args.source.repository(), &args.options))?;
    let value =
        json!({ "dryRun": args.options.dry_run, "deleted": backups, "files": files, "bytes": bytes, "kept": kept });
    let verb = if args.options.dry_run { "would delete" } else { "deleted" };
    let lines: String = backups.iter().map(|id| format!("{verb} {id}\n")).collect();
    let files = pluralize(files, "file");
    let size = format_bytes(bytes);
    let kept = pluralize(kept, "backup");
    args.output.print(&value, &format!("{lines}{verb} {files} with {size}; {kept} kept"))
}
