//! Does what each message says. Commands are separated by semicolons, and the last result is the output.

use meridian_function::{Context, Level, Message, Output, Result};
use std::hint::black_box;

meridian_function::function!(process);

fn process(message: &Message, context: &mut Context) -> Result<Option<Output>> {
    let mut result = None;
    for command in message.text()?.split(';') {
        result = execute(command, message, context)?.or(result);
    }
    Ok(result.map(Output::new))
}

fn execute(command: &str, message: &Message, context: &mut Context) -> Result<Option<String>> {
    match command.split(' ').collect::<Vec<_>>()[..] {
        ["count", key] => return Ok(Some(context.increment(key, 1)?.to_string())),
        ["get", key] => return Ok(Some(String::from_utf8(context.get(key).unwrap_or_default())?)),
        ["config", name] => return Ok(context.config(name)),
        ["secret", name] => return Ok(context.secret(name)),
        ["schema"] => return Ok(context.schema(message)),
        ["repeat", count] => return Ok(Some("x".repeat(count.parse()?))),
        ["size", text] => return Ok(Some(text.len().to_string())),
        ["put", key, value] => context.put(key, value)?,
        ["delete", key] => context.delete(key),
        ["publish", topic, value] => context.publish(Output::new(value).topic(topic))?,
        ["log", text] => context.log(Level::Warn, text),
        ["metric", name] => context.metric(name, 2.5)?,
        ["ack"] => context.ack(message.topic, message.id)?,
        ["fail"] if context.config("fixed").is_none() => return Err("failed on request".into()),
        ["trap"] => panic!("trapped on request"),
        ["loop"] => while black_box(true) {},
        ["leak"] => std::mem::forget(black_box(vec![1u8; 40 << 20])),
        _ => return Ok(Some(command.to_owned())),
    }
    Ok(None)
}
