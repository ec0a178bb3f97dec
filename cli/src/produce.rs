//! `meridian produce`: messages from the command line, a template, a file or standard input.

mod job;
mod source;

use crate::template::Template;
use client::exit::Failure;
use client::notice::Notice;
use client::pulsar::{ResendingProducer, full_topic};
use client::runtime::block_on;
use job::{Fields, Job};
use serde_json::json;
use source::Stream;
use std::path::PathBuf;
use std::time::Duration;
use term::flags::ServiceArgs;
use term::format::OutputArgs;
use term::pluralize;

#[derive(Debug, clap::Args)]
#[command(after_help = "Without -m, -n or --file, piped or redirected input is sent, one message per line.\n\n\
Templates: {{ n }} {{time}} {{ms}} {{random 100}} {{text 20}}\n\nExamples:\n  \
meridian produce orders -m 'hello {{ n }}' --count 10\n  \
meridian produce acme/orders/new -m '{\"id\":{{ n }}}' --rate 100 --count 1000 --key 'customer-{{random 10}}'\n  \
cat orders.jsonl | meridian produce orders\n  \
meridian produce images --file logo.png --whole")]
#[command(mut_arg("output", term::format::lenient::<term::format::Format>))]
pub(crate) struct ProduceArgs {
    /// orders, tenant/namespace/topic or persistent://tenant/namespace/topic; it may be partitioned
    topic: String,
    /// Text of the messages, a template [default: "message {{ n }} at {{time}}"]
    #[arg(short, long, value_name = "TEXT")]
    message: Option<String>,
    /// Messages to send [default: 1]
    #[arg(short = 'n', long, value_name = "N")]
    count: Option<u64>,
    /// Send each line of this file as a message; - is standard input
    #[arg(short, long, value_name = "FILE", conflicts_with_all = ["message", "count"])]
    file: Option<PathBuf>,
    /// Send each line of standard input as a message, also at a terminal; empty input sends nothing
    #[arg(long)]
    lines: bool,
    /// Send the file or standard input as one message, unchanged
    #[arg(long, conflicts_with_all = ["message", "count", "lines"])]
    whole: bool,
    /// Send empty lines as empty messages instead of skipping them
    #[arg(long)]
    keep_empty: bool,
    /// Messages per second; 0 = as fast as they are confirmed
    #[arg(short, long, value_name = "N", default_value_t = 0.0)]
    rate: f64,
    /// Most messages in one batch
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=1000))]
    batch: u16,
    /// Key of the messages, a template; it selects the partition
    #[arg(short, long, value_name = "TEXT")]
    key: Option<String>,
    /// Property of the messages
    #[arg(short, long, value_name = "NAME=VALUE")]
    property: Vec<String>,
    /// Producer name; deduplication tracks sequence ids by this name
    #[arg(long, value_name = "NAME")]
    producer_name: Option<String>,
    /// Print the line number, or message number, and the id of every message as it is confirmed
    #[arg(long)]
    ids: bool,
    /// How long to keep reconnecting after the connection is lost or the topic moves; 0 = exit at once
    #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = term::duration::seconds)]
    reconnect_timeout: Duration,
    #[command(flatten)]
    output: OutputArgs,
    #[command(flatten)]
    service: ServiceArgs,
}

impl ProduceArgs {
    fn fields(&self) -> Result<Fields, Failure> {
        let template = |text: &str| Template::parse(text).map_err(Failure::usage);
        let property = |text: &String| match text.split_once('=') {
            Some((key, value)) => Ok((key.to_owned(), value.to_owned())),
            None => Err(Failure::usage(format!("--property {text}: write NAME=VALUE"))),
        };
        Ok(Fields {
            message: template(self.message.as_deref().unwrap_or("message {{n}} at {{time}}"))?,
            key: self.key.as_deref().map(template).transpose()?,
            properties: self.property.iter().map(property).collect::<Result<_, _>>()?,
        })
    }

    /// The file to read; `None` for standard input.
    fn path(&self) -> Option<&PathBuf> {
        self.file.as_ref().filter(|path| path.as_os_str() != "-")
    }

    fn input_name(&self) -> String {
        self.path().map_or_else(|| "standard input".to_owned(), |path| path.display().to_string())
    }
}

/// Sends messages and waits for all receipts.
pub(crate) fn run(args: &ProduceArgs) -> Result<(), Failure> {
    block_on(Box::pin(produce(args)))
}

async fn produce(args: &ProduceArgs) -> Result<(), Failure> {
    for (flag, is_given) in [("--count", args.count.is_some()), ("--message", args.message.is_some())] {
        if args.lines && is_given {
            Notice::Note(&format!("{flag} is ignored with --lines, which sends every line of standard input")).emit();
        }
    }
    let fields = args.fields()?;
    let stream = Stream::open(args)?;
    let topic = full_topic(&args.topic);
    let access = args.service.access()?;
    let producer =
        ResendingProducer::open(&access.service, &access.caller, &topic, args.producer_name.as_deref()).await?;
    if producer.created_topic {
        term::terminal_note(&format!("topic {topic} did not exist and was created"));
    }
    let mut job = Job::new(args, fields, producer);
    job.run(stream).await?;
    term::output(&summary(args, &topic, &job)).map_err(|failure| failure.hint(&job.describe_stop()))
}

fn summary(args: &ProduceArgs, topic: &str, job: &Job<'_>) -> String {
    let confirmed = job.confirmed;
    let took = job.started.elapsed();
    let (first, last) = job.ends.map(|[(_, first), (_, last)]| (first.to_string(), last.to_string())).unzip();
    if args.output.is_json() {
        let ms = u64::try_from(took.as_millis()).unwrap_or(u64::MAX);
        let summary = json!({
            "topic": topic, "producer": job.producer.name(), "confirmed": confirmed, "ms": ms,
            "firstMessageId": first, "lastMessageId": last, "duplicates": job.duplicates,
        });
        return summary.to_string();
    }
    let state = if topic.starts_with("non-persistent://") { "sent, but not stored," } else { "durable" };
    let place = format!("{state} on {topic} ({:.1} ms)", took.as_secs_f64() * 1e3);
    let stored = confirmed - job.duplicates;
    let text = match first.zip(last) {
        Some((id, _)) if stored == 1 => format!("1 message is {place}, id {id}"),
        Some((first, last)) => format!("{stored} messages are {place}, first id {first}, last id {last}"),
        None => format!("0 messages are {place}"),
    };
    match job.duplicates {
        0 => text,
        count => format!("{text}; deduplication dropped {}", pluralize(count, "duplicate")),
    }
}
