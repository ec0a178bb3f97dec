//! An aggregate over a sliding frame that never subtracts a row.
//!
//! After a NaN, an infinity or a large float has left the frame, subtraction does not restore the sum. This is a queue
//! of two stacks instead, so each row is still aggregated only twice.

use datafusion::arrow::array::ArrayRef;
use datafusion::arrow::datatypes::DataType;
use datafusion::common::ScalarValue;
use datafusion::error::Result;
use datafusion::logical_expr::function::AccumulatorArgs;
use datafusion::logical_expr::{Accumulator, AggregateUDF, AggregateUDFImpl, Signature};
use datafusion::physical_expr::aggregate::{AggregateExprBuilder, AggregateFunctionExpr};
use std::sync::Arc;

pub(super) fn of(function: Arc<AggregateUDF>) -> Arc<AggregateUDF> {
    Arc::new(Sliding(function).into())
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct Sliding(Arc<AggregateUDF>);

impl AggregateUDFImpl for Sliding {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn signature(&self) -> &Signature {
        self.0.signature()
    }

    fn coerce_types(&self, arguments: &[DataType]) -> Result<Vec<DataType>> {
        self.0.coerce_types(arguments)
    }

    fn return_type(&self, arguments: &[DataType]) -> Result<DataType> {
        self.0.return_type(arguments)
    }

    fn default_value(&self, data_type: &DataType) -> Result<ScalarValue> {
        self.0.default_value(data_type)
    }

    fn accumulator(&self, call: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        let builder = AggregateExprBuilder::new(Arc::clone(&self.0), call.exprs.to_vec());
        let function = builder.schema(Arc::new(call.schema.clone())).alias(call.name).build()?;
        Ok(Box::new(Queue { function, older: Vec::new(), newer: Vec::new(), newer_state: None }))
    }
}

type State = Vec<ArrayRef>;

#[derive(Debug)]
struct Queue {
    function: AggregateFunctionExpr,
    /// For each older row, the state of it and the older rows after it. The oldest row is last.
    older: Vec<State>,
    /// The batches of the remaining rows.
    newer: Vec<Vec<ArrayRef>>,
    newer_state: Option<State>,
}

impl Queue {
    fn combine(
        &self,
        before: Option<&State>,
        rows: Option<&[ArrayRef]>,
        after: Option<&State>,
    ) -> Result<Box<dyn Accumulator>> {
        let mut accumulator = self.function.create_accumulator()?;
        before.map(|state| accumulator.merge_batch(state)).transpose()?;
        rows.map(|rows| accumulator.update_batch(rows)).transpose()?;
        after.map(|state| accumulator.merge_batch(state)).transpose()?;
        Ok(accumulator)
    }

    fn refill(&mut self) -> Result<()> {
        self.newer_state = None;
        while let Some(batch) = self.newer.pop() {
            for index in (0..batch[0].len()).rev() {
                let row: Vec<_> = batch.iter().map(|array| array.slice(index, 1)).collect();
                let state = state_of(self.combine(None, Some(&row), self.older.last())?)?;
                self.older.push(state);
            }
        }
        Ok(())
    }
}

fn state_of(mut accumulator: Box<dyn Accumulator>) -> Result<State> {
    accumulator.state()?.iter().map(ScalarValue::to_array).collect()
}

impl Accumulator for Queue {
    fn update_batch(&mut self, rows: &[ArrayRef]) -> Result<()> {
        self.newer_state = Some(state_of(self.combine(self.newer_state.as_ref(), Some(rows), None)?)?);
        self.newer.push(rows.to_vec());
        Ok(())
    }

    fn supports_retract_batch(&self) -> bool {
        true
    }

    fn retract_batch(&mut self, rows: &[ArrayRef]) -> Result<()> {
        for _ in 0..rows[0].len() {
            if self.older.is_empty() {
                self.refill()?;
            }
            self.older.pop();
        }
        Ok(())
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        self.combine(self.older.last(), None, self.newer_state.as_ref())?.evaluate()
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        self.combine(self.older.last(), None, self.newer_state.as_ref())?.state()
    }

    fn merge_batch(&mut self, _: &[ArrayRef]) -> Result<()> {
        datafusion::common::internal_err!("the frames of a window are not merged")
    }

    fn size(&self) -> usize {
        size_of_val(self) + (self.older.capacity() + self.newer.capacity()) * size_of::<State>()
    }
}
