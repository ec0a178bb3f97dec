//! Reads the results and offsets that a new primary has while the former one is cut off.

use super::context::{Context, RESULTS};
use super::fetcher::Fetcher;
use super::readers::record_offsets;
use crate::history::apps::kafka::Takeover;
use crate::queue::{MS, Time};

pub(super) async fn audit(context: Context, name: String, groups: Vec<&'static str>) {
    let app = &context.app;
    let taken_over_by = || app.shared().taken_over_by;
    app.until(Time::MAX, || (taken_over_by().is_some() || app.is_healed()).then_some(())).await;
    let Some(by) = taken_over_by() else { return };
    let (mut client, mut fetcher) =
        (context.client_of(&name, by..by + 1, context.modern_release()), Fetcher::default());
    context.partitions(RESULTS).into_iter().for_each(|partition| fetcher.assign(partition, None));
    while taken_over_by().is_some() && !app.is_healed() {
        app.history().kafka.takeover = Some(Takeover { by, until: app.step() });
        fetcher.fetch(&mut client).await;
        if fetcher.take(usize::MAX).is_empty() {
            for group in &groups {
                record_offsets(&context, &mut client, group).await;
            }
            app.pause(100 * MS).await;
        }
    }
}
