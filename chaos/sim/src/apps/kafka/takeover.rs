//! Reads the results and offsets that a new primary has while the former one is cut off.

use super::client::Route;
use super::context::{Context, RESULTS};
use super::fetcher::{Fetcher, list_offset};
use super::readers::record_offsets;
use crate::history::apps::kafka::{OffsetQuery, Takeover};
use crate::queue::{MS, Time};

pub(super) async fn audit(context: Context, name: String, groups: Vec<&'static str>) {
    let app = &context.app;
    let taken_over_by = || app.shared().taken_over_by;
    app.until(Time::MAX, || (taken_over_by().is_some() || app.is_healed()).then_some(())).await;
    let Some(by) = taken_over_by() else { return };
    let mut client = context.client_of(&name, by..by + 1, context.modern_release());
    let mut fetcher = Fetcher::default();
    context.partitions(RESULTS).into_iter().for_each(|partition| fetcher.assign(partition, None));
    let from = app.step();
    let mut unlisted = context.partitions(RESULTS);
    while taken_over_by().is_some() && !app.is_healed() {
        app.history().kafka.takeover = Some(Takeover { by, from, until: app.step() });
        if let Some(partition) = unlisted.last() {
            let listed =
                list_offset(&mut client, &Route::Leader(partition.clone()), partition, OffsetQuery::Latest).await;
            unlisted.pop_if(|_| listed.is_ok());
        }
        fetcher.fetch(&mut client).await;
        if fetcher.take(usize::MAX).is_empty() {
            for group in &groups {
                record_offsets(&context, &mut client, group).await;
            }
            app.pause(100 * MS).await;
        }
    }
}
