//! `meridian geo status`: replication lag and link health, summed over all nodes.

use super::{CommonArgs, auto_failover};
use base::{NamespaceName, RegionName};
use client::access::{ClientConfig, Security, WebUrl};
use client::admin::api::ensure_success;
use client::clock;
use client::exit::Failure;
use client::geo::auto_failover::{Verdicts, verdicts_of, voter_status_with_verdicts};
use client::geo::scope::Scope;
use client::geo::topology::Primaries;
use client::geo::{emptied, topology};
use client::http::HttpClient;
use client::runtime::block_on;
use parity::{
    GatewayStatus, GeoStatus, Lag, MoveBlocker, NodeAddress, RemoteStatus, Verdict, format_bytes, format_duration,
    pluralize,
};
use serde_json::json;
use std::time::Duration;
use tenancy::{PrimaryPhase, PrimaryRecord};
use term::paint;

const PATH: &str = "/admin/v2/meridian/geo/status";
/// How long topics may take to load, which the first survey triggers, and the pause between surveys.
const LOAD_TIMEOUT: Duration = Duration::from_secs(3);
const LOAD_POLL: Duration = Duration::from_millis(250);

#[derive(Debug, clap::Args)]
#[command(
    after_help = "Exit code 0: every link is healthy and every topic is accounted for; 1: otherwise, and what to do is printed.\n\nExamples:\n  \
meridian geo status\n  meridian geo status --namespace acme/orders --limit 50\n  \
meridian geo status --json | jq '.regions[].lag'"
)]
pub(crate) struct StatusArgs {
    #[command(flatten)]
    common: CommonArgs,
    /// Only topics of this tenant
    #[arg(long, value_name = "TENANT", conflicts_with_all = ["namespace", "topic"])]
    tenant: Option<String>,
    /// Only topics of this namespace
    #[arg(long, value_name = "TENANT/NAMESPACE", conflicts_with = "topic")]
    namespace: Option<String>,
    /// Only this topic, with its partitions
    #[arg(long, value_name = "TOPIC")]
    topic: Option<String>,
    /// Maximum rows each for tenants, namespaces and topics; the highest lag comes first
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u16).range(..=1000))]
    limit: u16,
    /// Page of the topic rows, from 1
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=10))]
    page: u16,
}

/// Runs the command.
pub(super) fn run(args: &StatusArgs) -> Result<(), Failure> {
    let scope = Scope::read(args.tenant.as_deref(), args.namespace.as_deref(), args.topic.as_deref())?;
    let access = args.common.api.access()?;
    let limit = usize::from(args.limit);
    let page = usize::from(args.page);
    let (mut survey, node_error, primaries, voter, emptied) = block_on(async {
        let deadline = clock::now() + LOAD_TIMEOUT;
        let (mut survey, mut node_error) = gather(&access, &scope, limit * page).await?;
        while survey.unknown.topics() > 0 && node_error.is_none() && clock::now() < deadline {
            tokio::time::sleep(LOAD_POLL).await;
            (survey, node_error) = gather(&access, &scope, limit * page).await?;
        }
        let http = HttpClient::new(access.web.clone(), access.caller.clone());
        // Omitted on error: older regions have no primary regions, and a tenant admin may not list them.
        let primaries = topology::primaries(&http).await.ok();
        let covered =
            |primaries: Primaries| primaries.into_iter().filter(|(name, _)| scope.covers(name)).collect::<Primaries>();
        let voter = voter_status_with_verdicts(&http).await;
        let emptied = emptied::list(&http).await.unwrap_or_default();
        Ok((survey, node_error, primaries.map(covered), voter, emptied))
    })?;
    let unserved = primaries.as_ref().and_then(|primaries| unserved_namespace(&survey, primaries, &emptied));
    let (witnesses, mut fenced, reported) =
        voter.map(|voter| (voter.witnesses, voter.fenced, voter.verdicts)).unwrap_or_default();
    let automatic = primaries.iter().flatten().filter(|(_, record)| record.auto_failover.is_some());
    let verdicts: Verdicts =
        automatic.map(|(name, record)| (name.clone(), verdicts_of(name, record, reported.as_ref()))).collect();
    fenced.retain(|name| scope.covers(name));
    for remote in survey.regions.values_mut() {
        remote.lagging_topics = remote.lagging_topics.split_off(remote.lagging_topics.len().min(limit * (page - 1)));
        remote.tenants.rows.truncate(limit);
        remote.namespaces.rows.truncate(limit);
    }
    let is_complete = survey.is_complete() && node_error.is_none();
    if args.common.output.is_json() {
        let mut value = json!(survey);
        let serves_all = fenced.is_empty() && unserved.is_none();
        value["isWell"] = json!(survey.is_healthy() && node_error.is_none() && serves_all);
        value["fenced"] = json!(fenced);
        value["onlyHere"]["isComplete"] = json!(is_complete);
        value["homes"] = json!(primaries);
        value["witnesses"] = json!(witnesses);
        value["verdicts"] = json!(verdicts);
        term::output(&serde_json::to_string_pretty(&value).unwrap_or_default())?;
    } else {
        let skipped = limit * (page - 1);
        lines(&survey, skipped, is_complete).iter().try_for_each(|line| term::output(line))?;
        witnesses.iter().try_for_each(|(name, link)| term::output(&auto_failover::describe_witness(name, link)))?;
        if let Some(primaries) = &primaries {
            primary_lines(primaries, &verdicts, skipped, limit, &survey)
                .iter()
                .try_for_each(|line| term::output(line))?;
        }
    }
    if let Some(reason) = unserved {
        return Err(Failure::refused(reason));
    }
    auto_failover::require_leases(&fenced)?;
    let unhealthy: Vec<&str> =
        survey.regions.iter().filter(|(_, remote)| !remote.is_well).map(|(name, _)| name.as_str()).collect();
    match (unhealthy.is_empty(), node_error) {
        (_, Some(node_error)) => Err(Failure::refused(format!("topics of one node are not counted: {node_error}"))),
        (true, None) => match survey.unknown.topics() {
            0 => Ok(()),
            unknown => Err(Failure::refused(format!("the lag of {} is not known", pluralize(unknown, "topic")))),
        },
        (false, None) => Err(Failure::refused(format!("replication to {} is unhealthy", unhealthy.join(", ")))),
    }
}

/// The error for a namespace whose primary is this region, and whose data this region has lost. Its links show no lag.
fn unserved_namespace(survey: &GeoStatus, primaries: &Primaries, emptied: &[NamespaceName]) -> Option<String> {
    emptied.iter().find_map(|namespace| {
        let primary = primaries.get(namespace)?.home.clone().filter(|home| home.as_str() == survey.region.as_str())?;
        let blocker = MoveBlocker::PrimaryEmptied { primary };
        Some(format!("namespace {namespace}: {blocker}\n  what to do: {}", blocker.remedy()))
    })
}

/// Queries one node, then the others that it lists, and sums their surveys. If one of the others fails, its error is returned
/// with the rest.
async fn gather(access: &ClientConfig, scope: &Scope, topics: usize) -> Result<(GeoStatus, Option<Failure>), Failure> {
    let path = format!("{PATH}{}?topics={topics}", scope.path());
    let http = HttpClient::new(access.web.clone(), access.caller.clone());
    let mut survey = fetch_survey(&http, &path).await?;
    let mut node_error = None;
    for node in std::mem::take(&mut survey.other_nodes).into_iter().filter(|node| node.is_up) {
        let result = match address(&node, access.web.security) {
            Ok(url) => fetch_survey(&http.for_node(url), &path).await,
            Err(failure) => Err(failure),
        };
        match result {
            Ok(result) => survey.add(result, topics),
            Err(failure) => node_error = Some(failure),
        }
    }
    Ok((survey, node_error))
}

/// Another node's address; never plaintext if the first node was contacted over TLS.
fn address(node: &NodeAddress, security: Security) -> Result<WebUrl, Failure> {
    let url = if security == Security::Tls { node.https_url.as_ref() } else { Some(&node.http_url) };
    let url = url.filter(|url| !url.is_empty()).ok_or_else(|| {
        let port = if security == Security::Tls { "an HTTPS port" } else { "an HTTP port" };
        Failure::unreachable(format!(
            "node {} serves topics of this region but advertises no address with {port}",
            node.id
        ))
    })?;
    WebUrl::parse(url)
}

async fn fetch_survey(http: &HttpClient, path: &str) -> Result<GeoStatus, Failure> {
    let response = http.send("GET", path, None).await?;
    let response = ensure_success(response)?;
    serde_json::from_slice(&response.body)
        .map_err(|error| Failure::refused(format!("{path}: cannot parse the response ({error})")))
}

/// The text output.
fn lines(survey: &GeoStatus, skipped: usize, is_complete: bool) -> Vec<String> {
    let mut lines = Vec::new();
    if survey.regions.is_empty() {
        lines.push(format!("region {} has no other region registered: see `meridian geo connect`", survey.region));
    }
    for (name, remote) in &survey.regions {
        lines.extend(of_region(&survey.region, name, remote, survey.taken_at, skipped));
        lines.extend(gateways(&remote.connection.gateways));
        lines.push(String::new());
    }
    let region = &survey.region;
    let only_here = survey.only_here.lag;
    lines.push(match (only_here.messages, is_complete) {
        (0, true) => format!("If region {region} failed now, no replicated message would be lost."),
        (0, false) => format!("It is not known whether messages would be lost with region {region}."),
        _ => {
            format!("If region {region} failed now, {} would be lost: no other region has them.", amount(only_here))
        }
    });
    lines.extend(survey.unknown.first.iter().map(|first| {
        format!(
            "Lag unknown: {} not loaded, first {first}. Loading has started, so run this again; if a topic does not load, \
             `meridian admin topics stats` shows why.",
            pluralize(survey.unknown.topics(), "topic")
        )
    }));
    if survey.only_here.unreplicated_topics > 0 {
        let topics = pluralize(survey.only_here.unreplicated_topics, "topic");
        lines.push(format!("Not counted: {topics} kept in this region by a topic policy."));
    }
    match survey.only_here.unreplicated_namespaces {
        0 => (),
        alone => lines.push(format!("Not counted: {} without replication.", pluralize(alone, "namespace"))),
    }
    lines
}

/// The primary region of each namespace that has one.
fn primary_lines(
    primaries: &Primaries,
    verdicts: &Verdicts,
    skipped: usize,
    limit: usize,
    survey: &GeoStatus,
) -> Vec<String> {
    let now_ms = survey.taken_at;
    let verdicts_in = |name: &NamespaceName| verdicts.get(name).map_or(&[][..], Vec::as_slice);
    let mut primaries: Vec<_> =
        primaries.iter().filter_map(|(name, record)| Some((name, record.home.as_ref()?, record))).collect();
    // Those without a standby that may be elected come first.
    primaries.sort_by_key(|(name, _, record)| {
        record.running_failover().is_none() || verdicts_in(name).iter().any(Verdict::can_take_over)
    });
    if primaries.is_empty() {
        return vec!["No namespace has a primary region: every region serves all of its clients.".to_owned()];
    }
    let width = primaries
        .iter()
        .skip(skipped)
        .take(limit)
        .map(|(name, _, _)| name.to_string().chars().count())
        .max()
        .unwrap_or(0);
    let line = |(name, primary, record): &(&NamespaceName, &RegionName, &PrimaryRecord)| {
        let name = name.to_string();
        let since = record
            .changed_ms
            .map(|at| format!(", since {}", format_duration(now_ms.saturating_sub(at))))
            .unwrap_or_default();
        match (&record.phase, &record.to) {
            (PrimaryPhase::Leaving, Some(to)) => format!("  {name:<width$}  {primary}, moving to {to}{since}"),
            _ => format!("  {name:<width$}  {primary}{since}"),
        }
    };
    let mut lines = vec!["Primary regions of namespaces; all others are served in every region:".to_owned()];
    for one in primaries.iter().skip(skipped).take(limit) {
        let details =
            one.2.auto_failover.iter().flat_map(|auto| auto_failover::describe(auto, verdicts_in(one.0), now_ms));
        let is_silent = survey.regions.get(one.1.as_str()).is_some_and(|primary| !primary.connection.is_up);
        let details = details.chain((is_silent && one.2.running_failover().is_some()).then(|| {
            format!("these states may be out of date: {} is not connected, and may have barred a standby since", one.1)
        }));
        lines.extend([line(one)].into_iter().chain(details.map(|detail| format!("    {detail}"))));
    }
    let more = primaries.len().saturating_sub(skipped + limit);
    if more > 0 {
        lines.push(format!("  … and {more} more: see --limit and --page"));
    }
    lines
}

fn amount(lag: Lag) -> String {
    format!(
        "{} ({}, the oldest {} old)",
        pluralize(lag.messages, "message"),
        format_bytes(lag.bytes),
        format_duration(lag.age_ms)
    )
}

fn ago(at: Option<u64>, now_ms: u64) -> String {
    at.map_or_else(|| "-".to_owned(), |at| format!("{} ago", format_duration(now_ms.saturating_sub(at))))
}

/// The line for topics whose producers wait for a region because of geoDurability.
fn held(region: &str, topics: u64, first: &str) -> String {
    format!(
        "  publishing to {} waits for {region}, {first} first: `meridian admin topics stats` shows why; to continue \
         without {region}, set-geo-durability --mode async",
        pluralize(topics, "topic")
    )
}

/// The line that lists the gateway of each lane.
fn gateways(lanes: &[GatewayStatus]) -> Option<String> {
    let nodes =
        lanes.iter().map(|lane| format!("node {}{}", lane.node, if lane.is_up { "" } else { " (not connected)" }));
    (!lanes.is_empty()).then(|| format!("  gateways: {}", nodes.collect::<Vec<_>>().join(", ")))
}

fn of_region(own: &str, name: &str, remote: &RemoteStatus, now_ms: u64, skipped: usize) -> Vec<String> {
    let colour = if remote.is_well { "32" } else { "31" };
    let mut lines = vec![format!("{own} -> {name}: {}", paint(colour, &remote.state))];
    lines.extend(remote.advice.iter().map(|advice| format!("  what to do: {advice}")));
    // Without a connection, every topic has the same problem.
    let troubled = remote.lagging_topics.iter().filter(|_| remote.connection.is_up);
    let troubles = troubled.filter_map(|topic| Some(format!("{}: {}", topic.row.name, topic.trouble.as_ref()?)));
    lines.extend(troubles.filter(|text| Some(text) != remote.advice.as_ref()).map(|text| format!("  also: {text}")));
    lines.extend(remote.first_held.iter().map(|topic| held(name, remote.held, topic)));
    let progress = ago(remote.last_progress_at, now_ms);
    if remote.lag.is_zero() {
        if remote.topics > 0 {
            lines.push(format!("  no lag in {}, last progress {progress}", pluralize(remote.topics, "topic")));
        }
        return lines;
    }
    let lagging = remote.lagging;
    let topics = remote.topics;
    let topics = pluralize(topics, "topic");
    lines.push(format!("  behind by {} in {lagging} of {topics}, last progress {progress}", amount(remote.lag)));
    let mut table = vec![["", "messages", "size", "age", "last progress"].map(str::to_owned)];
    let cells = |name: &str, lag: Lag, progress: String| {
        [name.to_owned(), lag.messages.to_string(), format_bytes(lag.bytes), format_duration(lag.age_ms), progress]
    };
    for (what, ranking) in [("tenant", &remote.tenants), ("namespace", &remote.namespaces)] {
        table.extend(ranking.rows.iter().map(|row| cells(&format!("{what} {}", row.name), row.lag, String::new())));
        let more = ranking.count.saturating_sub(ranking.rows.len() as u64);
        if more > 0 {
            table.push([format!("… and {more} more"), String::new(), String::new(), String::new(), String::new()]);
        }
    }
    let topics = remote.lagging_topics.iter();
    table.extend(topics.map(|topic| cells(&topic.row.name, topic.row.lag, ago(topic.last_progress_at, now_ms))));
    lines.extend(aligned(&table));
    let more = lagging.saturating_sub((remote.lagging_topics.len() + skipped) as u64);
    if more > 0 {
        lines.push(format!("  … and {}: see --limit and --page", pluralize(more, "more topic")));
    }
    lines
}

/// Aligns columns, with numbers to the right.
fn aligned(table: &[[String; 5]]) -> Vec<String> {
    let width = |column: usize| table.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
    let widths: Vec<usize> = (0..5).map(width).collect();
    let line = |row: &[String; 5]| {
        let cells = row.iter().zip(&widths).enumerate().map(|(column, (cell, width))| {
            if column == 0 { format!("{cell:<width$}") } else { format!("{cell:>width$}") }
        });
        format!("  {}", cells.collect::<Vec<_>>().join("  ").trim_end())
    };
    table.iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::TopicName;
    use parity::{RegionConnection, StatusBuilder, TopicLink};

    fn survey(messages: u64, is_up: bool) -> GeoStatus {
        let west = RegionName::parse("west").unwrap();
        let mut surveyor = StatusBuilder::new(100_000, 10);
        let address = Some("quic://west:6660".to_owned());
        let connection =
            RegionConnection { is_up, since_ms: Some(88_000), address, is_needed: true, ..RegionConnection::default() };
        surveyor.add_region(&west, connection);
        let lag = Lag { messages, bytes: messages * 1024, age_ms: messages * 1000 };
        let blocks_publishing = messages > 10;
        let link = TopicLink {
            region: west,
            lag,
            error: None,
            progress_ms: Some(97_000),
            is_deleted_there: false,
            is_diverged: false,
            blocks_publishing,
        };
        surveyor.add_topic(&TopicName::parse("acme/orders/t").unwrap(), vec![link]);
        surveyor.finish(&RegionName::parse("east").unwrap(), 2, Vec::new())
    }

    #[test]
    fn output_shows_lag_potential_loss_and_remedy() {
        let lines = lines(&survey(12, false), 0, true);
        assert_eq!(lines[0], "east -> west: not connected for 12 s");
        assert!(lines[1].starts_with("  what to do: check that region west is running"), "{}", lines[1]);
        let behind = "  behind by 12 messages (12.0 KiB, the oldest 12 s old) in 1 of 1 topic, last progress 3.0 s ago";
        assert!(
            lines[2].contains("publishing to 1 topic waits for west, persistent://acme/orders/t first"),
            "{}",
            lines[2]
        );
        assert_eq!(lines[3], behind);
        assert_eq!(lines[4], "                              messages      size   age  last progress");
        assert_eq!(lines[5], "  tenant acme                       12  12.0 KiB  12 s");
        assert_eq!(lines[7], "  persistent://acme/orders/t        12  12.0 KiB  12 s      3.0 s ago");
        assert!(lines[9].contains("12 messages (12.0 KiB, the oldest 12 s old) would be lost"), "{}", lines[9]);
        assert_eq!(lines[10], "Not counted: 2 namespaces without replication.");
    }

    #[test]
    fn output_is_short_without_lag() {
        let lines = lines(&survey(0, true), 0, true);
        assert_eq!(lines[0], "east -> west: connected, nothing waits");
        assert_eq!(lines[1], "  no lag in 1 topic, last progress 3.0 s ago");
        assert_eq!(lines[3], "If region east failed now, no replicated message would be lost.");
    }

    #[test]
    fn an_incomplete_survey_does_not_claim_that_nothing_would_be_lost() {
        let mut survey = survey(0, true);
        survey.unknown.unloaded = 2;
        survey.unknown.first = Some("persistent://acme/orders/u".to_owned());
        let lines = lines(&survey, 0, survey.is_complete());
        assert_eq!(lines[3], "It is not known whether messages would be lost with region east.");
        assert!(lines[4].contains("2 topics not loaded, first persistent://acme/orders/u"), "{}", lines[4]);
    }

    #[test]
    fn primary_regions_and_switchovers_are_listed() {
        let region = |name| Some(RegionName::parse(name).unwrap());
        let settled = PrimaryRecord { home: region("east"), changed_ms: Some(40_000), ..PrimaryRecord::default() };
        let leaving = PrimaryRecord { phase: PrimaryPhase::Leaving, to: region("west"), ..settled.clone() };
        let name = |name| NamespaceName::parse(name).unwrap();
        let primaries = [
            (name("acme/bills"), settled),
            (name("acme/orders"), leaving),
            (name("acme/z"), PrimaryRecord { home: region("west"), ..PrimaryRecord::default() }),
        ];
        let lines = primary_lines(
            &primaries.into(),
            &Verdicts::new(),
            0,
            2,
            &GeoStatus { taken_at: 100_000, ..GeoStatus::default() },
        );
        assert_eq!(lines[1], "  acme/bills   east, since 60 s");
        assert_eq!(lines[2], "  acme/orders  east, moving to west, since 60 s");
        assert_eq!(lines[3], "  … and 1 more: see --limit and --page");
        assert!(
            primary_lines(&Primaries::new(), &Verdicts::new(), 0, 9, &GeoStatus::default())[0]
                .contains("every region serves")
        );
    }

    #[test]
    fn other_nodes_are_never_contacted_in_plaintext_after_tls() {
        let node = NodeAddress { id: 2, is_up: true, http_url: "http://b:8080".to_owned(), https_url: None };
        assert_eq!(address(&node, Security::Plaintext).unwrap().scheme(), "http");
        assert!(address(&node, Security::Tls).unwrap_err().reason().contains("node 2"));
    }
}
