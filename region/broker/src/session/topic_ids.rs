//! Finds a topic by its name or id in the local view of the metadata.

use crate::session::env::SessionEnv;
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::io::ConnId;
use api::topic_id::{FoundTopic, Replicas, TopicInfo, TopicQuery};
use base::TopicName;
use tenancy::Operation;

pub(crate) fn handle(conn: ConnId, request_id: u64, query: TopicQuery, env: &mut SessionEnv<'_>) {
    let event = match find(conn, query, env) {
        Ok((name, info)) => {
            let core = &env.router.core;
            let factor = core.directory.kafka_log(&name).map_or(1, |kafka| kafka.replicas);
            let replicas = Replicas::new(factor.into(), core.nodes, core.bookies.len());
            ClientEvent::FoundTopic(Box::new(FoundTopic { request_id, name, info, replicas }))
        }
        Err((code, text)) => ClientEvent::Rejected { request_id, code, text },
    };
    env.router.out.emit(conn, event);
}

fn find(conn: ConnId, query: TopicQuery, env: &mut SessionEnv<'_>) -> Result<(TopicName, TopicInfo), BrokerError> {
    let missing = || (ErrorCode::TopicNotFound, "the topic does not exist; refresh the metadata".to_owned());
    let name = match query {
        TopicQuery::Name(name) => name,
        TopicQuery::Id(namespace, id) => env.router.core.directory.topic_by_id(&namespace, id).ok_or_else(missing)?,
    };
    // The usual text would reveal the name.
    let denied = |(code, _)| (code, "the role may neither produce to this topic nor consume from it".to_owned());
    env.authorize_topic(conn, &name.to_string(), Operation::Lookup).map_err(denied)?;
    let info = env.router.core.directory.topic_info(&name).ok_or_else(missing)?;
    Ok((name, info))
}
