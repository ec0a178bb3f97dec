//! Turns a closure over arrays, or over the values of a row, into an expression.

use super::decimal::{self, Decimal};
use super::interval::Interval;
use super::operand::{Kind, Operand, expressions, standard};
use datafusion::arrow::array::{
    Array, ArrayRef, AsArray, BinaryArray, BooleanArray, Decimal256Array, Float64Array, Int64Array,
    IntervalMonthDayNanoArray, ListBuilder, StringArray, StringBuilder,
};
use datafusion::arrow::compute::{CastOptions, cast_with_options};
use datafusion::arrow::datatypes::{DataType, Decimal128Type, i256};
use datafusion::common::ScalarValue;
use datafusion::error::Result;
use datafusion::logical_expr::interval_arithmetic::Interval as Bounds;
use datafusion::logical_expr::{
    ColumnarValue, Expr, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
};
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

type Body = Box<dyn Fn(&[ArrayRef]) -> Result<ArrayRef> + Send + Sync>;

/// A constant argument has one row. The optimizer takes calls with equal names, types and arguments as equal.
pub(super) fn per_batch(
    name: &str,
    arguments: Vec<Operand>,
    returns: &DataType,
    body: impl Fn(&[ArrayRef]) -> Result<ArrayRef> + Send + Sync + 'static,
) -> Operand {
    let signature = Signature::variadic_any(Volatility::Immutable);
    let kernel = Kernel { name: name.to_owned(), returns: returns.clone(), signature, body: Box::new(body) };
    Operand { expr: ScalarUDF::from(kernel).call(expressions(arguments)), data_type: returns.clone() }
}

/// The result is null, without a call, if an argument is null.
pub(super) fn per_row(
    name: &str,
    arguments: Vec<Operand>,
    returns: &DataType,
    body: impl Fn(&Row) -> Result<Value> + Send + Sync + 'static,
) -> Operand {
    let data_type = returns.clone();
    per_batch(name, arguments, returns, move |arrays| map_rows(arrays, &data_type, &body))
}

/// Hides an expression, and that it cannot be null, from the optimizer.
pub(super) fn opaque(operand: Operand) -> Operand {
    let returns = operand.data_type.clone();
    per_batch("identity", vec![operand], &returns, |arrays| Ok(Arc::clone(&arrays[0])))
}

pub(super) fn row_count(arrays: &[ArrayRef]) -> usize {
    arrays.iter().map(|array| array.len()).find(|length| *length != 1).unwrap_or(1)
}

/// The index of a row in an argument, which may be a constant.
pub(super) fn at(length: usize, row: usize) -> usize {
    if length == 1 { 0 } else { row }
}

pub(super) fn checked_cast(array: &dyn Array, to: &DataType) -> Result<ArrayRef> {
    Ok(cast_with_options(array, to, &CastOptions { safe: false, ..CastOptions::default() })?)
}

struct Kernel {
    name: String,
    returns: DataType,
    signature: Signature,
    body: Body,
}

impl fmt::Debug for Kernel {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.name)
    }
}

impl PartialEq for Kernel {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name && self.returns == other.returns
    }
}

impl Eq for Kernel {}

impl Hash for Kernel {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

impl ScalarUDFImpl for Kernel {
    fn name(&self) -> &str {
        &self.name
    }

    /// Casts have no part in a name, so calls that differ only by a cast need the type in theirs.
    fn schema_name(&self, arguments: &[Expr]) -> Result<String> {
        let names: Vec<_> = arguments.iter().map(|argument| argument.schema_name().to_string()).collect();
        Ok(format!("{}({})::{}", self.name, names.join(","), self.returns))
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(self.returns.clone())
    }

    /// The default has no type, so the order by a comparison with a kernel could not be derived.
    fn evaluate_bounds(&self, _: &[&Bounds]) -> Result<Bounds> {
        Bounds::make_unbounded(&self.returns)
    }

    fn invoke_with_args(&self, call: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let arrays = call.args.iter().map(|argument| match argument {
            ColumnarValue::Scalar(ScalarValue::List(list)) => Ok(Arc::clone(list) as ArrayRef),
            other => other.to_array(1),
        });
        let mut result = (self.body)(&arrays.collect::<Result<Vec<_>>>()?)?;
        if *result.data_type() != self.returns {
            result = checked_cast(&result, &self.returns)?;
        }
        if call.args.iter().all(|argument| matches!(argument, ColumnarValue::Scalar(_))) {
            return ScalarValue::try_from_array(&result, 0).map(ColumnarValue::Scalar);
        }
        Ok(ColumnarValue::Array(result))
    }
}

/// Dates are integers of days, and times are integers of microseconds.
pub(super) enum Value {
    Null,
    Bool(bool),
    Int(i64),
    Float(f64),
    Numeric(Decimal),
    Text(String),
    Bytes(Vec<u8>),
    Interval(Interval),
    Texts(Vec<Option<String>>),
}

enum Column {
    Int(Int64Array),
    Float(Float64Array),
    Numeric(Decimal256Array, i32),
    Text(StringArray),
    Bytes(BinaryArray),
    Interval(IntervalMonthDayNanoArray),
}

impl Column {
    fn new(array: &ArrayRef) -> Result<Self> {
        let scale = decimal::scale(array.data_type());
        let array = checked_cast(array, &standard(array.data_type()))?;
        Ok(match Kind::of(array.data_type()) {
            Kind::Float => Self::Float(checked_cast(&array, &DataType::Float64)?.as_primitive().clone()),
            Kind::Numeric => match array.as_primitive_opt::<Decimal128Type>() {
                Some(narrow) => Self::Numeric(narrow.unary(i256::from_i128), scale),
                None => Self::Numeric(array.as_primitive().clone(), scale),
            },
            Kind::Text => Self::Text(checked_cast(&array, &DataType::Utf8)?.as_string().clone()),
            Kind::Bytes => Self::Bytes(checked_cast(&array, &DataType::Binary)?.as_binary().clone()),
            Kind::Interval => Self::Interval(array.as_primitive().clone()),
            _ => Self::Int(checked_cast(&array, &DataType::Int64)?.as_primitive().clone()),
        })
    }
}

/// The arguments of one call. The caller of [`per_row`] has checked their kinds.
pub(super) struct Row<'a> {
    columns: &'a [Column],
    index: usize,
}

impl Row<'_> {
    pub(super) fn has(&self, argument: usize) -> bool {
        argument < self.columns.len()
    }

    pub(super) fn int(&self, argument: usize) -> i64 {
        let Column::Int(array) = &self.columns[argument] else { unreachable!("not an integer") };
        array.value(at(array.len(), self.index))
    }

    pub(super) fn float(&self, argument: usize) -> f64 {
        match &self.columns[argument] {
            Column::Float(array) => array.value(at(array.len(), self.index)),
            _ => self.numeric(argument).to_float(),
        }
    }

    pub(super) fn numeric(&self, argument: usize) -> Decimal {
        match &self.columns[argument] {
            Column::Numeric(array, scale) => Decimal { units: array.value(at(array.len(), self.index)), scale: *scale },
            _ => Decimal::new(self.int(argument).into(), 0),
        }
    }

    pub(super) fn text(&self, argument: usize) -> &str {
        let Column::Text(array) = &self.columns[argument] else { unreachable!("not text") };
        array.value(at(array.len(), self.index))
    }

    pub(super) fn bytes(&self, argument: usize) -> &[u8] {
        match &self.columns[argument] {
            Column::Bytes(array) => array.value(at(array.len(), self.index)),
            _ => self.text(argument).as_bytes(),
        }
    }

    pub(super) fn interval(&self, argument: usize) -> Interval {
        let Column::Interval(array) = &self.columns[argument] else { unreachable!("not an interval") };
        array.value(at(array.len(), self.index)).into()
    }
}

pub(super) fn map_rows(
    arrays: &[ArrayRef],
    returns: &DataType,
    body: &dyn Fn(&Row) -> Result<Value>,
) -> Result<ArrayRef> {
    let columns = arrays.iter().map(Column::new).collect::<Result<Vec<_>>>()?;
    let nulls: Vec<_> = arrays.iter().filter_map(|array| array.logical_nulls()).collect();
    let values = (0..row_count(arrays)).map(|index| {
        let has_null = nulls.iter().any(|nulls| nulls.is_null(at(nulls.len(), index)));
        if has_null { Ok(Value::Null) } else { body(&Row { columns: &columns, index }) }
    });
    macro_rules! collect {
        ($variant:ident($value:ident) => $item:expr, $array:ty) => {
            values
                .map(|value| Ok(if let Value::$variant($value) = value? { Some($item) } else { None }))
                .collect::<Result<$array>>()?
        };
    }
    let array: ArrayRef = match Kind::of(returns) {
        Kind::Bool => Arc::new(collect!(Bool(value) => value, BooleanArray)),
        Kind::Float => Arc::new(collect!(Float(value) => value, Float64Array)),
        Kind::Text => Arc::new(collect!(Text(value) => value, StringArray)),
        Kind::Bytes => Arc::new(collect!(Bytes(value) => value, BinaryArray)),
        Kind::Interval => Arc::new(collect!(Interval(value) => value.to_arrow()?, IntervalMonthDayNanoArray)),
        Kind::Numeric => {
            let wide = collect!(Numeric(value) => value.fit(returns)?.units, Decimal256Array);
            if matches!(returns, DataType::Decimal256(..)) {
                Arc::new(wide.with_data_type(returns.clone()))
            } else {
                Arc::new(wide.unary::<_, Decimal128Type>(|units| units.as_i128()).with_data_type(returns.clone()))
            }
        }
        Kind::List => {
            let mut lists = ListBuilder::new(StringBuilder::new());
            lists.extend(collect!(Texts(value) => value, Vec<_>));
            Arc::new(lists.finish())
        }
        _ => Arc::new(collect!(Int(value) => value, Int64Array)),
    };
    checked_cast(&array, returns)
}
