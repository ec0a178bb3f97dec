//! The lines of JSON on the standard input and output of a query's process.

use base::{TenantName, TopicName};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt};

/// The worker's first line. Each later one is the result of a [`Call`].
#[derive(Serialize, Deserialize)]
pub(super) struct Job {
    pub auth_token: Option<String>,
    pub role: String,
    pub body: String,
}

/// The methods of [`lake::sql::Directory`], and the outcome.
#[derive(Serialize, Deserialize)]
pub(super) enum Call {
    Admit(Option<TopicName>),
    Authorize(TopicName),
    Locate(TopicName),
    MirrorWarning(TopicName),
    List(Option<TenantName>),
    Fail(lake::sql::Error),
    /// The response's body follows.
    Finish {
        bytes: usize,
        warnings: Vec<String>,
    },
}

pub(super) fn line(message: &impl Serialize) -> Vec<u8> {
    let mut line = serde_json::to_vec(message).unwrap_or_default();
    line.push(b'\n');
    line
}

/// `None` if the child has exited, as for [`receive`].
pub(super) async fn send(pipe: &mut (impl AsyncWriteExt + Unpin), message: &impl Serialize) -> Option<()> {
    pipe.write_all(&line(message)).await.ok()
}

pub(super) async fn receive<T: DeserializeOwned>(pipe: &mut (impl AsyncBufReadExt + Unpin)) -> Option<T> {
    serde_json::from_str(&pipe.lines().next_line().await.ok()??).ok()
}
