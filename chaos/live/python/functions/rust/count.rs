//! Counts all messages and those of each key, and outputs each value with the count of its key and the previous value.

use meridian_function::{Context, Message, Output, Result};

meridian_function::function!(process);

fn process(message: &Message, context: &mut Context) -> Result<Option<Output>> {
    let key = message.key.ok_or("no key")?;
    let value = message.text()?;
    context.increment("total", 1)?;
    let count = context.increment(key, 1)?;
    let previous = String::from_utf8(context.get(&format!("last {key}")).unwrap_or_else(|| "0".into()))?;
    context.put(&format!("last {key}"), value)?;
    Ok(Some(Output::new(format!("{value} {count} {previous}"))))
}
