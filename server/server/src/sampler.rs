//! The timer of the samples behind the console's charts (`admin::console::history`).

use crate::node_handle::{NodeHandle, ShardInput};
use node::Input;

/// `node` is the first shard, whose admin API reads the topics of all.
pub(crate) async fn sample(node: NodeHandle) {
    while node.send(ShardInput::Node(Input::SampleTraffic)).await.is_ok() {
        tokio::time::sleep(admin::SAMPLE_INTERVAL).await;
    }
}
