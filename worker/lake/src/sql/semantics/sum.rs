//! The sum of 64-bit integers in 128 bits, without converting each of them first.

use super::decimal;
use datafusion::arrow::array::{Array, ArrayRef, AsArray, BooleanArray, Decimal128Array, Decimal256Array};
use datafusion::arrow::datatypes::{DataType, Decimal128Type, Field, FieldRef, Int64Type, i256};
use datafusion::common::ScalarValue;
use datafusion::error::Result;
use datafusion::logical_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion::logical_expr::{
    Accumulator, AggregateUDF, AggregateUDFImpl, EmitTo, GroupsAccumulator, Signature, Volatility,
};
use datafusion::physical_expr::NullState;
use std::sync::Arc;

const STATE: DataType = DataType::Decimal128(38, 0);

pub(super) fn of_integers() -> Arc<AggregateUDF> {
    Arc::new(IntegerSum(Signature::exact(vec![DataType::Int64], Volatility::Immutable)).into())
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct IntegerSum(Signature);

impl AggregateUDFImpl for IntegerSum {
    fn name(&self) -> &str {
        "integer_sum"
    }

    fn signature(&self) -> &Signature {
        &self.0
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(decimal::data_type(0, true))
    }

    fn state_fields(&self, call: StateFieldsArgs) -> Result<Vec<FieldRef>> {
        Ok(vec![Arc::new(Field::new(format!("{}[sum]", call.name), STATE, true))])
    }

    fn accumulator(&self, _: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        Ok(Box::new(Total(None)))
    }

    fn groups_accumulator_supported(&self, _: AccumulatorArgs) -> bool {
        true
    }

    fn create_groups_accumulator(&self, _: AccumulatorArgs) -> Result<Box<dyn GroupsAccumulator>> {
        Ok(Box::new(Totals { sums: Vec::new(), nulls: NullState::new() }))
    }
}

fn result(sums: &Decimal128Array) -> ArrayRef {
    let wide: Decimal256Array = sums.unary(i256::from_i128);
    Arc::new(wide.with_data_type(decimal::data_type(0, true)))
}

#[derive(Debug)]
struct Total(Option<i128>);

impl Accumulator for Total {
    fn update_batch(&mut self, arrays: &[ArrayRef]) -> Result<()> {
        let values = arrays[0].as_primitive::<Int64Type>();
        let add = |sum: i128, value: i64| sum.wrapping_add(value.into());
        self.0 = match values.null_count() {
            nulls if nulls == values.len() => self.0,
            0 => Some(values.values().iter().copied().fold(self.0.unwrap_or(0), add)),
            _ => Some(values.iter().flatten().fold(self.0.unwrap_or(0), add)),
        };
        Ok(())
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        self.0 = states[0].as_primitive::<Decimal128Type>().iter().flatten().chain(self.0).reduce(i128::wrapping_add);
        Ok(())
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        Ok(vec![ScalarValue::new_primitive::<Decimal128Type>(self.0, &STATE)?])
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        ScalarValue::try_from_array(&result(&vec![self.0].into()), 0)
    }

    fn size(&self) -> usize {
        size_of_val(self)
    }
}

struct Totals {
    sums: Vec<i128>,
    nulls: NullState,
}

impl Totals {
    fn emit(&mut self, groups: EmitTo) -> Decimal128Array {
        Decimal128Array::new(groups.take_needed(&mut self.sums).into(), self.nulls.build(groups)).with_data_type(STATE)
    }
}

impl GroupsAccumulator for Totals {
    fn update_batch(
        &mut self,
        arrays: &[ArrayRef],
        groups: &[usize],
        filter: Option<&BooleanArray>,
        count: usize,
    ) -> Result<()> {
        self.sums.resize(count, 0);
        let sums = self.sums.as_mut_slice();
        let add = |group: usize, value: i64| sums[group] = sums[group].wrapping_add(value.into());
        self.nulls.accumulate(groups, arrays[0].as_primitive::<Int64Type>(), filter, count, add);
        Ok(())
    }

    fn merge_batch(
        &mut self,
        states: &[ArrayRef],
        groups: &[usize],
        filter: Option<&BooleanArray>,
        count: usize,
    ) -> Result<()> {
        self.sums.resize(count, 0);
        let sums = self.sums.as_mut_slice();
        let add = |group: usize, value: i128| sums[group] = sums[group].wrapping_add(value);
        self.nulls.accumulate(groups, states[0].as_primitive::<Decimal128Type>(), filter, count, add);
        Ok(())
    }

    fn state(&mut self, groups: EmitTo) -> Result<Vec<ArrayRef>> {
        Ok(vec![Arc::new(self.emit(groups))])
    }

    fn evaluate(&mut self, groups: EmitTo) -> Result<ArrayRef> {
        Ok(result(&self.emit(groups)))
    }

    fn supports_convert_to_state(&self) -> bool {
        true
    }

    fn convert_to_state(&self, arrays: &[ArrayRef], filter: Option<&BooleanArray>) -> Result<Vec<ArrayRef>> {
        let mut sums: Decimal128Array = arrays[0].as_primitive::<Int64Type>().unary(i128::from);
        if let Some(filter) = filter {
            sums = sums.iter().zip(filter).map(|(sum, passes)| sum.filter(|_| passes == Some(true))).collect();
        }
        Ok(vec![Arc::new(sums.with_data_type(STATE))])
    }

    fn size(&self) -> usize {
        self.sums.capacity() * size_of::<i128>() + self.nulls.size()
    }
}
