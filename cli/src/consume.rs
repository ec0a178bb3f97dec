//! `meridian consume`: messages of topics on standard output.
//!
//! A *quick look* is a run with `--peek`, or one without `-s` whose output is a terminal. It uses a non-durable subscription and
//! creates no topic, so it leaves nothing behind. Scripts rely on two effects of the other runs, which therefore only warn: they
//! create a missing topic, and without `-s` or `--non-durable` they share the durable subscription `meridian-cli`.

mod missing;
mod render;

use base::{Rng, TopicName};
use client::access::ClientConfig;
use client::clock;
use client::exit::Failure;
use client::notice::Notice;
use client::pulsar::{
    Client, ConsumerOptions, Reconnector, Selection, Subscribed, Subscriber, TopicPattern, full_topic,
};
use client::runtime::block_on;
use missing::IfMissing;
use render::{Format, Printer};
use std::time::Duration;
use term::flags::ServiceArgs;
use term::format::OutputArgs;
use term::{pluralize, terminal_note};
use wire::pulsar::ServerError;
use wire::pulsar::command_subscribe::{InitialPosition, SubType};

const DEFAULT_SUBSCRIPTION: &str = "meridian-cli";
const PERMITS: u32 = 1000;
/// The first pause of this length is explained at a terminal.
const PAUSE: Duration = Duration::from_millis(500);

#[derive(Debug, clap::Args)]
#[command(
    after_help = "Without -s, output to a terminal only looks at the topic. Output to a pipe or a file acknowledges \
messages on the durable subscription meridian-cli, after which they can be deleted: pass --peek to only look.\n\n\
Examples:\n  meridian consume orders --from earliest\n  \
meridian consume orders --from earliest --peek | grep paid\n  \
meridian consume orders payments -o long\n  \
meridian consume --pattern 'acme/orders/eu-.*' -o json\n  \
meridian consume acme/orders/new -s billing --type shared --from earliest --count 10"
)]
#[command(mut_arg("output", term::format::lenient::<Format>))]
pub(crate) struct ConsumeArgs {
    /// orders, tenant/namespace/topic or persistent://tenant/namespace/topic; each may be partitioned
    #[arg(value_name = "TOPIC", required = true)]
    topics: Vec<String>,
    /// Treat the part of each TOPIC after the namespace as a regular expression; also reads topics created later
    #[arg(long, visible_alias = "regex")]
    pattern: bool,
    /// Name of the subscription [default: a temporary one at a terminal or with --peek or --non-durable, otherwise meridian-cli]
    #[arg(short, long, value_name = "NAME")]
    subscription: Option<String>,
    /// Only look, also through a pipe: use a temporary subscription, and fail if a topic does not exist
    #[arg(long, conflicts_with_all = ["subscription", "create"])]
    peek: bool,
    /// Create a topic that does not exist [default: wait for it at a terminal without -s, otherwise create it and warn]
    #[arg(long, conflicts_with = "no_create")]
    create: bool,
    /// Fail if a topic does not exist
    #[arg(long)]
    no_create: bool,
    /// Subscription type: exclusive, shared, failover or key_shared
    #[arg(short = 't', long = "type", alias = "kind", value_name = "TYPE", default_value = "exclusive",
          value_parser = subscription_type)]
    kind: SubType,
    /// Where a new subscription starts: earliest or latest [default: latest]
    #[arg(long, value_name = "POSITION", value_parser = initial_position)]
    from: Option<InitialPosition>,
    /// Use a subscription that is deleted on exit
    #[arg(long, alias = "volatile")]
    non_durable: bool,
    /// Exit after this many messages; 0 = never
    #[arg(short = 'n', long, value_name = "N", default_value_t = 0)]
    count: u64,
    /// Exit with code 1 after this long without a message, such as 2s or 500ms; 0 = never
    #[arg(long, value_name = "DURATION", default_value = "0", value_parser = term::duration::seconds)]
    timeout: Duration,
    /// Do not acknowledge
    #[arg(long)]
    no_ack: bool,
    /// How long to keep reconnecting after the connection is lost or the topic moves; 0 = exit at once
    #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = term::duration::seconds)]
    reconnect_timeout: Duration,
    #[command(flatten)]
    output: OutputArgs<Format>,
    #[command(flatten)]
    service: ServiceArgs,
}

fn subscription_type(text: &str) -> Result<SubType, &'static str> {
    match text.to_lowercase().replace(['-', '_'], "").as_str() {
        "exclusive" => Ok(SubType::Exclusive),
        "shared" => Ok(SubType::Shared),
        "failover" => Ok(SubType::Failover),
        "keyshared" => Ok(SubType::KeyShared),
        _ => Err("use exclusive, shared, failover or key_shared"),
    }
}

fn initial_position(text: &str) -> Result<InitialPosition, &'static str> {
    match text.to_lowercase().as_str() {
        "earliest" => Ok(InitialPosition::Earliest),
        "latest" => Ok(InitialPosition::Latest),
        _ => Err("use earliest or latest"),
    }
}

impl ConsumeArgs {
    fn is_quick_look(&self) -> bool {
        self.peek || (self.subscription.is_none() && term::is_terminal())
    }

    fn if_missing(&self) -> IfMissing {
        if self.create {
            IfMissing::Create
        } else if self.no_create || self.peek {
            IfMissing::Fail
        } else if self.is_quick_look() {
            IfMissing::Wait
        } else {
            IfMissing::CreateAndWarn
        }
    }

    /// Whether it uses the durable subscription `meridian-cli` without having named it.
    fn subscribes_implicitly(&self) -> bool {
        self.subscription.is_none() && !self.is_quick_look() && !self.non_durable
    }

    fn options(&self) -> ConsumerOptions {
        let is_temporary = self.non_durable || self.is_quick_look();
        let subscription = match (&self.subscription, is_temporary, self.kind) {
            (Some(name), ..) => name.clone(),
            (None, false, _) => DEFAULT_SUBSCRIPTION.to_owned(),
            (None, true, SubType::Exclusive) => {
                format!(
                    "{DEFAULT_SUBSCRIPTION}-{:08x}",
                    Rng::new(clock::wall_us() ^ (u64::from(std::process::id()) << 32)).below(1 << 32)
                )
            }
            // These types make sense only if several runs join the same subscription.
            (None, true, kind) => format!("{DEFAULT_SUBSCRIPTION}-{}", kind.as_str_name().to_lowercase()),
        };
        ConsumerOptions {
            subscription,
            kind: self.kind,
            from: self.from.unwrap_or(InitialPosition::Latest),
            durable: !is_temporary,
            ..ConsumerOptions::default()
        }
    }

    fn selection(&self) -> Result<Selection, Failure> {
        let mut selection = Selection {
            waits_for_missing: matches!(self.if_missing(), IfMissing::Wait | IfMissing::Fail),
            detects_existing: self.from.is_some() && term::has_terminal_notes(),
            permits: u32::try_from(self.count).ok().filter(|count| (1..PERMITS).contains(count)).unwrap_or(PERMITS),
            ..Selection::default()
        };
        for topic in &self.topics {
            if self.pattern {
                selection.patterns.push(TopicPattern::parse(topic).map_err(Failure::usage)?);
            } else {
                selection.topics.push(full_topic(topic));
            }
        }
        Ok(selection)
    }
}

/// Prints messages until the count is reached.
pub(crate) fn run(args: &ConsumeArgs) -> Result<(), Failure> {
    block_on(Box::pin(consume(args)))
}

async fn consume(args: &ConsumeArgs) -> Result<(), Failure> {
    let options = args.options();
    let selection = args.selection()?;
    let (mut subscriber, found) = Box::pin(subscribe(args, selection, &options)).await?;
    explain_start(args, &options, &found);
    let is_terminal = term::is_terminal();
    let has_legacy_columns = !is_terminal
        && !args.pattern
        && matches!((&args.topics[..], &found.topics[..]), ([named], [only]) if full_topic(named) == only.to_string());
    let printer = Printer { format: args.output.format(), is_terminal, has_legacy_columns };
    let mut reconnector = Reconnector::new(args.reconnect_timeout);
    let printed = print_messages(args, &mut subscriber, &mut reconnector, &printer).await;
    // Also after a timeout or an unreadable message, so that what was printed is not delivered again.
    let closed = subscriber.close().await;
    printed?;
    match closed {
        // The outcome is the same as after a reconnect.
        Err(error) if reconnector.covers(&error) => {
            Notice::Note(&format!("{}; messages that were printed may be delivered again", error.describe())).emit();
            Ok(())
        }
        closed => {
            closed.map_err(|error| Failure::from(error).hint("Messages that were printed may be delivered again."))
        }
    }
}

async fn subscribe(
    args: &ConsumeArgs,
    selection: Selection,
    options: &ConsumerOptions,
) -> Result<(Subscriber, Subscribed), Failure> {
    let ClientConfig { service, caller, .. } = args.service.access()?;
    let client = Client::new(&service, &caller);
    let topics = selection.topics.clone();
    // First, so that a run that fails leaves no subscription on its other topics.
    if args.if_missing() == IfMissing::Fail {
        missing::require(&client, &topics).await?;
    }
    let opened = Subscriber::open(&service, &caller, selection, options).await;
    // The namespace does not allow creating topics on first use.
    if opened.as_ref().is_err_and(|error| error.is(ServerError::TopicNotFound)) {
        missing::require(&client, &topics).await?;
    }
    let (subscriber, found) = opened?;
    missing::report(&client, &found.missing, args.if_missing()).await;
    Ok((subscriber, found))
}

async fn print_messages(
    args: &ConsumeArgs,
    subscriber: &mut Subscriber,
    reconnector: &mut Reconnector,
    printer: &Printer,
) -> Result<(), Failure> {
    let timeout = (!args.timeout.is_zero()).then_some(args.timeout);
    let mut explains_pause = term::has_terminal_notes() && timeout.is_none_or(|timeout| timeout > PAUSE);
    let mut printed = 0;
    let mut limit = timeout;
    while args.count == 0 || printed < args.count {
        let since = clock::now();
        let left = move || limit.map(|limit| limit.saturating_sub(since.elapsed()));
        let message = match subscriber.next(if explains_pause { Some(PAUSE) } else { limit }).await {
            Ok(Some(message)) => message,
            Ok(None) if explains_pause => {
                explain_pause(args, printed);
                explains_pause = false;
                limit = limit.map(|limit| limit.saturating_sub(PAUSE));
                continue;
            }
            Ok(None) => return Err(timed_out(args, printed)),
            Err(error) => {
                reconnector.recover(error, left(), async || subscriber.reconnect().await).await?;
                limit = left();
                continue;
            }
        };
        reconnector.record_progress();
        if let Err(error) = printer.print(subscriber.topic_of(&message.ticket), &message) {
            return term::ignore_closed_pipe(error);
        }
        printed += 1;
        limit = timeout;
        if !args.no_ack
            && let Err(error) = subscriber.ack(&message.ticket).await
        {
            reconnector.recover(error, limit, async || subscriber.reconnect().await).await?;
        }
    }
    Ok(())
}

fn explain_start(args: &ConsumeArgs, options: &ConsumerOptions, found: &Subscribed) {
    if args.pattern && found.topics.is_empty() {
        terminal_note("no topic matches yet; a pattern must match the whole name, as in 'orders-.*'");
    }
    if args.subscribes_implicitly() && (args.pattern || found.topics.iter().any(TopicName::is_persistent)) {
        Notice::InputWarning(&format!(
            "using the durable subscription {DEFAULT_SUBSCRIPTION}: messages that it acknowledges can be deleted, and it keeps \
             all others; pass --peek to only look, or -s {DEFAULT_SUBSCRIPTION} to consume without this warning"
        ))
        .emit();
    }
    if found.existed && args.from.is_some() {
        terminal_note(&format!(
            "subscription {} already exists and continues where it stopped, so --from has no effect on it; use another name \
             with -s, or move it with `meridian admin topics reset-cursor`",
            options.subscription
        ));
    }
}

fn explain_pause(args: &ConsumeArgs, printed: u64) {
    let older = match args.is_quick_look() {
        _ if printed > 0 || args.from == Some(InitialPosition::Earliest) => "",
        true => "; to see older ones, add --from earliest",
        false => "; to see older ones, use a new subscription with --from earliest",
    };
    terminal_note(&format!("waiting for new messages (Ctrl-C to stop){older}"));
}

fn timed_out(args: &ConsumeArgs, printed: u64) -> Failure {
    let timeout = args.timeout;
    let count = args.count;
    Failure::refused(match (printed, count) {
        (0, _) => format!("no message within {timeout:?}"),
        (_, 0) => format!("received {}, then no more within {timeout:?}", pluralize(printed, "message")),
        _ => format!("received {printed} of {count} messages, then no more within {timeout:?}"),
    })
}
