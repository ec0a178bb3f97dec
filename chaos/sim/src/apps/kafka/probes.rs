//! Single requests at the end of a run, for which only one response is correct.

use super::apis::{Api, text};
use super::client::{Client, Route};
use super::context::{Context, EVENTS, log_name};
use super::producer::produce_request;
use super::records;
use crate::apps::runtime::Effect;
use crate::queue::{SECOND, Time};
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::ListOffsetsRequest;
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};

/// Asks for the first offset that is not in tiered storage, from version 8 of ListOffsets on.
const EARLIEST_LOCAL_TIMESTAMP: i64 = -4;
/// Longer than a standby region with a slow clock needs to miss the primary's announcements.
const PRIMARY_PAUSE: Time = 6 * SECOND;

/// Invalid requests get the same error codes as from Kafka.
pub(super) async fn send_invalid_requests(context: &Context) {
    let mut client = context.client("kafka-probe", context.any_cluster(), context.modern_release());
    let partition = context.any_partition(EVENTS);
    let leader = Route::Leader(partition.clone());

    let batch = records::encode(vec![records::plain_record("value".to_owned(), context.app.wall_ms().cast_signed())]);
    let request = produce_request(&partition, records::with_record_count(&batch, i32::MAX));
    expect_error(&mut client, &leader, &request, Code::InvalidRecord).await;

    let wanted =
        ListOffsetsPartition::default().with_partition_index(partition.index).with_timestamp(EARLIEST_LOCAL_TIMESTAMP);
    let topic = ListOffsetsTopic::default().with_name(text(EVENTS)).with_partitions(vec![wanted]);
    let request = ListOffsetsRequest::default().with_topics(vec![topic]);
    expect_error(&mut client, &leader, &request, Code::UnsupportedVersion).await;
}

async fn expect_error<R: Api>(client: &mut Client, route: &Route, request: &R, expected: Code) {
    let error = client.call(route, request, &[expected, Code::MessageTooLarge]).await.error;
    if error != Some(expected) {
        client.app.history().invalid.push(format!("an invalid {:?} got {error:?} instead of {expected:?}", R::API));
    }
}

/// While the primary region does not respond, a standby lists a node of its own, at which clients can learn of a failover.
pub(super) async fn bootstrap_at_standby(context: &Context) {
    let app = &context.app;
    // With one node, the pause of an owner is that of its whole region.
    let Some(primary) = app.primary().filter(|_| context.layout.nodes == 1) else { return };
    let standby = (primary + 1) % context.layout.regions;
    let own_host = format!("{}-1", context.app.name_of(standby));
    let new_client = || context.client_of("kafka-probe", standby..standby + 1, context.modern_release());
    let lists_itself = |client: &Client| client.metadata.brokers.values().any(|address| address.host == own_host);
    // A link that is still stalled would deliver old announcements during the pause.
    let lacks_announcements = async || {
        let mut client = new_client();
        let is_current = client.refresh_if_due().await.is_ok() && !lists_itself(&client);
        (!is_current).then(|| format!("{own_host} has no announcement of the primary"))
    };
    app.wait_for(lacks_announcements).await;
    let mut client = new_client();

    let topic = format!("persistent://{}", log_name(&context.any_partition(EVENTS)));
    let resumes_at = app.now() + PRIMARY_PAUSE;
    app.emit(Effect::PauseOwner { region: primary, topic, for_time: PRIMARY_PAUSE });
    // By then the last announcement has arrived, and the standby has restarted.
    app.sleep(SECOND).await;
    let outcome = client.refresh_if_due().await;
    if !lists_itself(&client) {
        let brokers = &client.metadata.brokers;
        app.history()
            .invalid
            .push(format!("{own_host} lists only {brokers:?} while the primary is paused: {outcome:?}"));
    }
    app.sleep(resumes_at.saturating_sub(app.now())).await;
}
