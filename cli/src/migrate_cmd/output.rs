//! Prints the plan, the progress and the result of a migration: as text, or as one JSON object per line.

use client::clock;
use client::exit::Failure;
use migrate::{Observer, Origin, Plan, State, Status};
use serde_json::{Value, json};
use std::cell::RefCell;
use std::time::{Duration, Instant};
use term::{escape_controls, format_bytes, pluralize};

/// Between lines that differ only in their numbers.
const INTERVAL: Duration = Duration::from_secs(2);

/// What a run transfers.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Subject {
    Topics,
    Definitions,
    Queues,
}

pub(super) struct Printer {
    subject: Subject,
    is_json: bool,
    is_dry_run: bool,
    is_confirmed: bool,
    printed: RefCell<(Instant, Status)>,
}

impl Printer {
    pub(super) fn new(origin: &Origin, is_json: bool, is_dry_run: bool, is_confirmed: bool) -> Self {
        let subject = match origin {
            Origin::Pulsar(_) | Origin::Kafka(_) => Subject::Topics,
            Origin::RabbitMq(options) if options.moves_messages => Subject::Queues,
            Origin::RabbitMq(_) => Subject::Definitions,
        };
        Self { subject, is_json, is_dry_run, is_confirmed, printed: RefCell::new((clock::now(), Status::default())) }
    }

    fn print(&self, event: &str, mut json: Value, text: String) -> Result<(), Failure> {
        json["event"] = event.into();
        term::output(&escape_controls(&if self.is_json { json.to_string() } else { text }))
    }

    fn print_status(&self, event: &str, status: &Status, label: &str, advice: &str) -> Result<(), Failure> {
        let (_, before) = self.printed.replace((clock::now(), status.clone()));
        let warnings = status.warnings.iter().skip(before.warnings.len()).map(|text| format!("warning: {text}"));
        let errors = status
            .errors
            .iter()
            .filter(|text| !before.errors.contains(text))
            .map(|text| format!("retrying: {}", text.trim()));
        warnings.chain(errors).for_each(|line| term::error_line(&escape_controls(&line)));
        let messages = pluralize(status.messages, "message");
        let bytes = format_bytes(status.bytes);
        let verb = if self.subject == Subject::Topics { "copied" } else { "moved" };
        self.print(event, json!(status), format!("{label}: {messages} ({bytes}) {verb}, lag {}{advice}", status.lag))
    }

    pub(super) fn result(&self, status: &Status) -> Result<(), Failure> {
        let (label, advice) = match (status.state, status.source_active) {
            _ if self.subject == Subject::Definitions => {
                ("Definitions copied", "\nThe messages are still in the source. --move-messages moves them.")
            }
            (State::Finished, false) if self.subject == Subject::Queues => ("Finished", ""),
            _ if self.subject == Subject::Queues => {
                ("Stopped", "\nThe source may have more. Stop its clients, and run the command with --once to finish.")
            }
            (State::Finished, false) => {
                ("Caught up and verified", "\nIf the source's clients are stopped, switch them to the target now.")
            }
            (State::Finished, true) => (
                "Caught up and verified",
                "\nThe source is still in use. Stop its clients and run the command again, then switch them to the target.",
            ),
            _ => (
                "Paused",
                "\nRun the command again to resume, or with --once to finish. Until then the target deletes no messages, and a \
                 Pulsar source keeps new ones.",
            ),
        };
        self.print_status("result", status, label, advice)
    }
}

impl Observer for Printer {
    fn approve(&self, plan: &Plan) -> Result<bool, Failure> {
        let counts = [
            (plan.namespaces, "namespace"),
            (plan.topics, "topic"),
            (plan.partitions, "partition"),
            (plan.subscriptions, "consumer position"),
        ];
        let mut text =
            format!("Plan: {}; lag {}\n", counts.map(|(count, noun)| pluralize(count, noun)).join(", "), plan.lag);
        if self.subject != Subject::Topics {
            text = format!("Plan: {} with {}\n", pluralize(plan.topics, "queue"), pluralize(plan.lag, "message"));
        }
        if self.subject == Subject::Queues {
            text += "Each message is REMOVED from the source once the target has stored it. Streams are only read.\n";
        }
        for (heading, lines) in [("Changes in the target", &plan.changes), ("Not carried over", &plan.warnings)] {
            if !lines.is_empty() {
                text += &format!("\n{heading}:\n  {}\n", lines.join("\n  "));
            }
        }
        self.print("plan", json!(plan), text)?;
        if !self.is_dry_run && !self.is_confirmed {
            term::confirm("Start the migration?", "--yes")?;
        }
        Ok(!self.is_dry_run)
    }

    fn progress(&self, status: &Status) {
        let (is_new_state, is_due) = {
            let (at, printed) = &*self.printed.borrow();
            (printed.state != status.state, at.elapsed() >= INTERVAL && printed != status)
        };
        let (label, advice) = match status.state {
            State::Following if self.subject == Subject::Queues => ("Following", ""),
            _ if self.subject == Subject::Queues => ("Moving", ""),
            State::Copying | State::Finished => ("Copying", ""),
            State::Following => {
                ("Following", "\nThe target has caught up. To switch, stop the source's producers and consumers.")
            }
            State::Ready => (
                "Ready to switch",
                "\nThe source is idle. Press Ctrl-C to finish, then start the clients on the target.",
            ),
        };
        if is_new_state || is_due {
            // A failed write of the progress must not stop the copy.
            drop(self.print_status("progress", status, label, if is_new_state { advice } else { "" }));
        }
    }
}
