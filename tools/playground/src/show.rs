//! Terminal output of the playground: addresses, suggested commands, and a live status line.

use super::auto_failover::NAMESPACE;
use super::node::{NodeState, WITNESS};
use super::setup::{FAILOVER_NAMESPACE, LOAD_TOPIC, ROLES, token_file, trust_file};
use super::world::{Status, World};
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use term::paint;

/// The introduction.
pub(super) fn welcome(world: &World, data: &Path, control: SocketAddr, no_load: bool) -> Vec<String> {
    let bold = |text: &str| paint("1", text);
    let mut lines = vec![
        String::new(),
        bold("Each node is a real server process. The links between regions can be cut, delayed and throttled."),
    ];
    lines.push(String::new());
    for spec in world.specs() {
        let id = bold(&format!("{:<7}", spec.id));
        let service = spec.client_url();
        let admin = spec.admin_url();
        lines.push(format!("  {id} {service}   {admin}   console {}/ui/", spec.http_url()));
        let mqtt = spec.mqtt_port;
        let amqp = spec.amqp_port;
        let kafka = spec.kafka_port;
        lines.push(format!("          mqtt://127.0.0.1:{mqtt}     amqp://127.0.0.1:{amqp}   Kafka 127.0.0.1:{kafka}"));
        lines.push(format!("          postgresql://127.0.0.1:{}/acme.orders", spec.sql_port));
    }
    lines.push(String::new());
    lines.push("  namespaces  acme/orders     replicated everywhere".to_owned());
    lines.push(format!(
        "              {FAILOVER_NAMESPACE}   the same; what is acknowledged in one region counts in all"
    ));
    lines.push("              globex/events   at most 100 messages/s".to_owned());
    lines.push("              public/default  for every role with a token".to_owned());
    for role in ROLES {
        lines.push(format!("  token       {role:<7} {}", token_file(data, role).display()));
    }
    lines.push("              to sign in to a console, paste the admin token".to_owned());
    lines.push(
        "              MQTT, AMQP and Kafka: the user name is a namespace, and the password token:TOKEN".to_owned(),
    );
    lines.push("              PostgreSQL: the password is a token".to_owned());
    if !no_load {
        lines.push(format!("  load        numbered messages from every region on {LOAD_TOPIC}"));
    }
    lines.push(String::new());
    lines.push(bold("Try, in another terminal:"));
    lines.extend(suggestions(world, data, control));
    let steps = tutorial(world, data, control);
    if !steps.is_empty() {
        lines.push(String::new());
        lines.push(bold("Lose a region and get it back, in five minutes:"));
        lines.extend(steps);
    }
    lines.extend(automatic_failover(world, data, control));
    lines.push(String::new());
    lines
}

/// Commands that show an automatic failover, if there is a witness.
fn automatic_failover(world: &World, data: &Path, control: SocketAddr) -> Vec<String> {
    let Some(first) = world.specs().next().filter(|_| world.specs_of(WITNESS).next().is_some()) else {
        return Vec::new();
    };
    let others: String = world.specs().skip(1).map(|spec| format!(",127.0.0.1:{}", spec.pulsar_port)).collect();
    let client =
        format!("--service-url {}{others} --auth-token {}", first.pulsar_url(), token_file(data, "acme").display());
    let primary = &first.region;
    let port = control_flag(control);
    vec![
        String::new(),
        paint("1", &format!("Cut off the primary of {NAMESPACE}, and watch it fail over by itself:")),
        format!("  1. meridian consume {NAMESPACE}/ticks -s me --from earliest {client}"),
        format!("  2. meridian produce {NAMESPACE}/ticks -n 300 --rate 5 -m 'tick {{{{n}}}}' {client}"),
        format!(
            "  3. meridian playground cut {primary} all --both{port}   … later …   meridian playground heal {primary} all --both{port}"
        ),
    ]
}

/// The `--control` flag, if the port is not the default.
fn control_flag(control: SocketAddr) -> String {
    if control.port() == super::CONTROL_PORT { String::new() } else { format!(" --control http://{control}") }
}

/// Copy-and-paste commands for a failover and failback.
fn tutorial(world: &World, data: &Path, control: SocketAddr) -> Vec<String> {
    let regions = world.regions();
    let [lost, other, ..] = regions.as_slice() else { return Vec::new() };
    let (Some(here), Some(there)) = (world.specs_of(lost).next(), world.specs_of(other).next()) else {
        return Vec::new();
    };
    let port = control_flag(control);
    let trust = match here.tls_ports {
        Some(_) => format!(" --tls-trust-certs {}", trust_file(data).display()),
        None => String::new(),
    };
    let auth_flags = |role: &str| format!("--auth-token {}{trust}", token_file(data, role).display());
    let user = auth_flags("acme");
    let admin = format!("--admin-url {} {}", there.admin_url(), auth_flags("admin"));
    let topic = format!("{FAILOVER_NAMESPACE}/new");
    let read = |count: u8, url: String| {
        format!("meridian consume {topic} -s till --from earliest -n {count} --service-url {url} {user}")
    };
    let steps = [
        (
            "five payments in one region",
            format!("meridian produce {topic} -n 5 -m 'payment {{{{n}}}}' --service-url {} {user}", here.client_url()),
        ),
        ("two of them are done", read(2, here.client_url())),
        ("the region is gone", format!("meridian playground kill {lost}{port}")),
        (
            "the other one takes over",
            format!("meridian geo failover --to {other} --namespace {FAILOVER_NAMESPACE} {admin}"),
        ),
        ("consuming resumes with the third", read(3, there.client_url())),
        ("the region is back", format!("meridian playground start {lost}{port}")),
        (
            "it catches up, is verified, and becomes the primary again",
            format!("meridian geo failback --to {lost} --namespace {FAILOVER_NAMESPACE} {admin}"),
        ),
    ];
    let lines = steps
        .iter()
        .enumerate()
        .flat_map(|(at, (reason, command))| [format!("  {}. {reason}", at + 1), format!("     {command}")]);
    lines.collect()
}

fn suggestions(world: &World, data: &Path, control: SocketAddr) -> Vec<String> {
    let mut lines = Vec::new();
    let port = control_flag(control);
    let specs: Vec<_> = world.specs().collect();
    let has_tls = specs.iter().any(|spec| spec.tls_ports.is_some());
    let trust = if has_tls { format!(" --tls-trust-certs {}", trust_file(data).display()) } else { String::new() };
    let auth_flags_of = |role: &str| format!("--auth-token {}{trust}", token_file(data, role).display());
    let auth_flags = auth_flags_of("acme");
    if let [first, .., last] = specs.as_slice() {
        let consume = format!("meridian consume acme/orders/hello -s me --service-url {}", last.client_url());
        let produce = format!("meridian produce acme/orders/hello -m hi --service-url {}", first.client_url());
        lines.push(format!("  1. {consume} {auth_flags}"));
        lines.push(format!("     {produce} {auth_flags}"));
        lines.push(format!(
            "  2. meridian playground cut {0} {1} --both{port}   … wait …   meridian playground heal {0} {1} --both{port}",
            first.region, last.region
        ));
        lines.push(format!(
            "  3. meridian playground kill {0}{port}   … then …   meridian playground start {0}{port}",
            last.id
        ));
        lines.push(format!(
            "  4. meridian geo status --admin-url {} {}   … and `geo verify`, which proves that nothing is missing",
            first.admin_url(),
            auth_flags_of("admin")
        ));
    } else if let [only] = specs.as_slice() {
        lines.push(format!(
            "  1. meridian produce acme/orders/hello -m hi --service-url {} {auth_flags}",
            only.client_url()
        ));
        lines.push(format!(
            "  2. meridian playground kill {0}{port}   … then …   meridian playground start {0}{port}",
            only.id
        ));
    }
    lines.push(format!(
        "  Everything at a glance: meridian playground status{port}   (or curl http://{control}/status)"
    ));
    lines
}

/// Updates the status line on a terminal. Otherwise only checks for exited children.
pub(super) async fn live(world: Arc<World>) {
    let mut seconds = tokio::time::interval(Duration::from_secs(1));
    loop {
        seconds.tick().await;
        let status = world.status();
        if term::is_terminal() {
            term::status_line(&summary(&status));
        }
    }
}

/// One line of at most a terminal's width.
pub(super) fn summary(status: &Status) -> String {
    let links = status.links.iter().filter(|link| link.from != WITNESS && link.to != WITNESS).map(|link| {
        let lag = if link.settings.cut { paint("31", "cut") } else { paint_lag(link.lag_ms) };
        format!("{}→{} {lag}", link.from, link.to)
    });
    let links: Vec<String> = links.take(4).collect();
    let totals = status.invariants;
    let bad = |count: u64, word: &str| paint(if count == 0 { "32" } else { "1;31" }, &format!("{count} {word}"));
    let protocols = status.receipts.iter().map(|(protocol, receipts)| {
        let (color, mark) = if receipts.is_waiting { ("31", '✗') } else { ("32", '✓') };
        paint(color, &format!(" {protocol:?}{mark}").to_lowercase())
    });
    let protocols: String = protocols.collect();
    let served = status.serving.as_ref().map_or_else(String::new, |serving| match serving.is_empty() {
        true => format!("{NAMESPACE} {}{protocols} │ ", paint("31", "fails over")),
        false => format!("{NAMESPACE} in {}{protocols} │ ", serving.join(",")),
    });
    format!(
        "{served}{} │ {} │ {} out {} in │ {} · {} · {}",
        node_states(status.nodes.iter().map(|node| (node.id.as_str(), node.state))),
        links.join(" "),
        totals.published,
        totals.delivered,
        bad(totals.missing, "missing"),
        bad(totals.duplicated, "duplicated"),
        bad(totals.reordered, "reordered"),
    )
}

fn paint_lag(lag_ms: u64) -> String {
    let text = if lag_ms < 10_000 { format!("{lag_ms} ms") } else { format!("{} s", lag_ms / 1000) };
    paint(if lag_ms < 1_000 { "32" } else { "33" }, &text)
}

/// `east up west up`, or with several nodes per region `east-0,1 up east-2 killed`. Neighbors in the same state share a label,
/// so that the line fits a terminal.
fn node_states<'a>(nodes: impl Iterator<Item = (&'a str, NodeState)>) -> String {
    let nodes: Vec<_> = nodes.filter_map(|(id, state)| Some((id.rsplit_once('-')?, state))).collect();
    let is_numbered = nodes.iter().any(|((_, number), _)| *number != "0");
    let groups = nodes.chunk_by(|((a, _), a_state), ((b, _), b_state)| (a, a_state) == (b, b_state));
    let labels = groups.filter_map(|group| {
        let ((region, _), state) = *group.first()?;
        let numbers: Vec<&str> = group.iter().map(|((_, number), _)| *number).collect();
        let name = if is_numbered { format!("{region}-{}", numbers.join(",")) } else { region.to_owned() };
        let state = match state {
            NodeState::Running => paint("32", "up"),
            NodeState::Frozen => paint("36", "frozen"),
            NodeState::Killed | NodeState::Stopped | NodeState::Crashed => paint("31", state.label()),
        };
        Some(format!("{name} {state}"))
    });
    labels.collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::NodeState::{Killed, Running};
    use super::*;

    #[test]
    fn nodes_are_numbered_if_a_region_has_several() {
        let up = paint("32", "up");
        let killed = paint("31", "killed");
        let single = [("east-0", Running), ("west-0", Killed)];
        assert_eq!(node_states(single.into_iter()), format!("east {up} west {killed}"));
        let several = [("east-0", Running), ("east-1", Running), ("west-0", Running), ("west-1", Killed)];
        assert_eq!(node_states(several.into_iter()), format!("east-0,1 {up} west-0 {up} west-1 {killed}"));
    }
}
