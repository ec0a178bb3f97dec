//! An aggregate over a sliding frame that never subtracts a row.
//!
//! After a NaN, an infinity or a large float has left the frame, subtraction does not restore the sum, and DataFusion
//! also keeps old rows after an empty frame. This is a queue of two stacks, so each row is still aggregated only twice.

use datafusion::arrow::array::ArrayRef;
use datafusion::arrow::datatypes::{DataType, Field, FieldRef, Schema};
use datafusion::common::ScalarValue;
use datafusion::error::Result;
use datafusion::logical_expr::function::{PartitionEvaluatorArgs, WindowUDFFieldArgs};
use datafusion::logical_expr::{Accumulator, AggregateUDF, PartitionEvaluator, Signature, WindowUDF, WindowUDFImpl};
use datafusion::physical_expr::PhysicalExpr;
use datafusion::physical_expr::aggregate::{AggregateExprBuilder, AggregateFunctionExpr};
use datafusion::physical_expr::expressions::{Column, Literal};
use std::ops::Range;
use std::sync::Arc;

/// Up to this size, it is faster to aggregate the whole frame again.
const DIRECT_ROWS_MAX: usize = 128;

pub(super) fn of(function: Arc<AggregateUDF>) -> Arc<WindowUDF> {
    Arc::new(WindowUDF::new_from_impl(Sliding(function)))
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct Sliding(Arc<AggregateUDF>);

impl WindowUDFImpl for Sliding {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn signature(&self) -> &Signature {
        self.0.signature()
    }

    fn coerce_types(&self, arguments: &[DataType]) -> Result<Vec<DataType>> {
        self.0.coerce_types(arguments)
    }

    fn field(&self, call: WindowUDFFieldArgs) -> Result<FieldRef> {
        Ok(Arc::new(Field::new(call.name(), self.0.return_field(call.input_fields())?.data_type().clone(), true)))
    }

    fn partition_evaluator(&self, call: PartitionEvaluatorArgs) -> Result<Box<dyn PartitionEvaluator>> {
        let mut arguments: Vec<Arc<dyn PhysicalExpr>> = call.input_exprs().to_vec();
        for (index, argument) in arguments.iter_mut().enumerate() {
            if argument.downcast_ref::<Literal>().is_none() {
                *argument = Arc::new(Column::new(call.input_fields()[index].name(), index));
            }
        }
        let arity = arguments.len();
        let schema = Arc::new(Schema::new(call.input_fields().to_vec()));
        let function =
            AggregateExprBuilder::new(Arc::clone(&self.0), arguments).schema(schema).alias(self.0.name()).build()?;
        Ok(Box::new(Queue { function, arity, older: Vec::new(), newer: 0..0, newer_state: None }))
    }
}

type State = Vec<ArrayRef>;

#[derive(Debug)]
struct Queue {
    function: AggregateFunctionExpr,
    arity: usize,
    /// The states of the last one, two, three and more rows before `newer`.
    older: Vec<State>,
    newer: Range<usize>,
    newer_state: Option<State>,
}

impl Queue {
    fn combine(
        &self,
        before: Option<&State>,
        columns: &[ArrayRef],
        rows: Range<usize>,
        after: Option<&State>,
    ) -> Result<Box<dyn Accumulator>> {
        let mut accumulator = self.function.create_accumulator()?;
        before.map(|state| accumulator.merge_batch(state)).transpose()?;
        if !rows.is_empty() {
            let slices: Vec<_> =
                columns[..self.arity].iter().map(|column| column.slice(rows.start, rows.len())).collect();
            accumulator.update_batch(&slices)?;
        }
        after.map(|state| accumulator.merge_batch(state)).transpose()?;
        Ok(accumulator)
    }
}

fn state_of(mut accumulator: Box<dyn Accumulator>) -> Result<State> {
    accumulator.state()?.iter().map(ScalarValue::to_array).collect()
}

impl PartitionEvaluator for Queue {
    fn uses_window_frame(&self) -> bool {
        true
    }

    /// The bounds of the frame never move back.
    fn evaluate(&mut self, columns: &[ArrayRef], frame: &Range<usize>) -> Result<ScalarValue> {
        if frame.len() <= DIRECT_ROWS_MAX {
            return self.combine(None, columns, frame.clone(), None)?.evaluate();
        }
        if frame.start > self.newer.start {
            self.older = Vec::new();
            self.newer = frame.end..frame.end;
            self.newer_state = None;
            for row in frame.clone().rev() {
                let state = state_of(self.combine(None, columns, row..row + 1, self.older.last())?)?;
                self.older.push(state);
            }
        }
        self.older.truncate(self.newer.start - frame.start);
        if frame.end > self.newer.end {
            self.newer_state =
                Some(state_of(self.combine(self.newer_state.as_ref(), columns, self.newer.end..frame.end, None)?)?);
            self.newer.end = frame.end;
        }
        self.combine(self.older.last(), columns, 0..0, self.newer_state.as_ref())?.evaluate()
    }
}
