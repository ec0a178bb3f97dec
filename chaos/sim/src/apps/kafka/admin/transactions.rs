//! A transaction, as Kafka's admin client shows it.

use super::script::Script;
use crate::apps::connection::Failure;
use crate::apps::kafka::apis::text;
use crate::apps::kafka::client::Route;
use crate::apps::kafka::context::RESULTS;
use crate::apps::kafka::txn_producer::TxnProducer;
use kafka_protocol::messages::describe_producers_request::TopicRequest;
use kafka_protocol::messages::{DescribeProducersRequest, DescribeTransactionsRequest, ListTransactionsRequest};

const TIMEOUT_MS: i32 = 10_000;

pub(super) async fn life_cycle(script: &mut Script) -> Result<(), Failure> {
    let id = script.name.clone();
    let partition = script.context.any_partition(RESULTS);
    let mut producer = TxnProducer::initialize(script.client.successor(), TIMEOUT_MS).await;
    let txn = producer.begin();
    let producer_id = producer.producer.identity().id;
    producer.send(txn, &partition, &[None, None]).await.map_err(|code| code.to_string())?;

    let request = DescribeTransactionsRequest::default().with_transactional_ids(vec![text(&id)]);
    let described = script.describe(&Route::TxnCoordinator(id.clone()), &request).await?;
    let topic = TopicRequest::default().with_name(text(RESULTS)).with_partition_indexes(vec![partition.index]);
    let request = DescribeProducersRequest::default().with_topics(vec![topic]);
    let producers = script.describe(&Route::Leader(partition.clone()), &request).await?;
    // The commit proves that the transaction was open during these requests.
    producer.end(txn, true).await.map_err(|code| code.to_string())?;

    let described = &described.transaction_states[0];
    script.expect("the state", described.transaction_state.as_str(), "Ongoing")?;
    let indexes = Vec::from_iter(described.topics.iter().flat_map(|topic| &topic.partitions));
    script.expect("the list of partitions", indexes, vec![&partition.index])?;
    let state = producers.topics[0].partitions[0].active_producers.iter().find(|one| one.producer_id.0 == producer_id);
    script.expect("the last sequence number", state.map(|state| state.last_sequence), Some(1))?;

    let request = ListTransactionsRequest::default().with_producer_id_filters(vec![producer_id.into()]);
    script
        .wait_for(vec![id], async |client| {
            let responses = client.call_every_broker(&request).await?;
            let listed = responses.iter().flat_map(|response| &response.transaction_states);
            Ok(listed.map(|one| one.transactional_id.to_string()).collect())
        })
        .await
}
