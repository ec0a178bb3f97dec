//! Partitions by the broker's time. It follows the log's order, so producers cannot scatter a commit over many files.

use crate::tables::columns::{PERIOD, TIME, metadata_id};
use crate::tables::error::{Result, text};
use crate::tables::settings::Period;
use arrow_array::cast::AsArray;
use arrow_array::types::Int32Type;
use arrow_array::{BooleanArray, RecordBatch};
use arrow_schema::DataType;
use arrow_select::filter::filter_record_batch;
use iceberg::spec::{Literal, PartitionSpec, Struct, Transform, UnboundPartitionSpec};
use iceberg::transform::create_transform_function;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub(crate) fn spec(period: Period) -> Result<UnboundPartitionSpec> {
    let transform = match period {
        Period::None => return Ok(UnboundPartitionSpec::builder().build()),
        Period::Hour => Transform::Hour,
        Period::Day => Transform::Day,
        Period::Month => Transform::Month,
    };
    Ok(UnboundPartitionSpec::builder().add_partition_field(metadata_id(TIME), PERIOD, transform).map_err(text)?.build())
}

/// The rows of each partition that has any.
pub(crate) fn split(spec: &PartitionSpec, mut batches: Vec<RecordBatch>) -> Result<Vec<(Struct, Vec<RecordBatch>)>> {
    batches.retain(|batch| batch.num_rows() > 0);
    let periods = [Transform::Hour, Transform::Day, Transform::Month, Transform::Year];
    let transform = match spec.fields() {
        _ if batches.is_empty() => return Ok(Vec::new()),
        [] => return Ok(vec![(Struct::empty(), batches)]),
        [field] if field.source_id == metadata_id(TIME) && periods.contains(&field.transform) => {
            create_transform_function(&field.transform).map_err(text)?
        }
        _ => {
            return Err(format!(
                "another program has changed the table's partitioning; partition it by a period of {TIME}"
            ));
        }
    };
    let mut parts = BTreeMap::<_, Vec<_>>::new();
    for batch in batches {
        let periods = functions::records::conform(
            &transform.transform(Arc::clone(&batch[TIME])).map_err(text)?,
            &DataType::Int32,
        )?;
        let periods = periods.as_primitive::<Int32Type>();
        for period in periods.iter().collect::<BTreeSet<_>>() {
            let selected = BooleanArray::from(periods.iter().map(|own| own == period).collect::<Vec<_>>());
            parts.entry(period).or_default().push(filter_record_batch(&batch, &selected).map_err(text)?);
        }
    }
    Ok(parts.into_iter().map(|(period, rows)| (Struct::from_iter([period.map(Literal::int)]), rows)).collect())
}
