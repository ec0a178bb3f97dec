//! Makes every host call, for sdks.py.

use meridian_function::{Context, Level, Output, Result, Window};

meridian_function::window_function!(probe);

fn probe(window: &Window, context: &mut Context) -> Result<Option<Output>> {
    for message in &window.messages {
        match message.key {
            Some("panic") => panic!("on purpose"),
            Some("oversized") => context.put("large", vec![0; 2 << 20])?,
            _ => {}
        }
        context.publish(Output {
            topic: Some(format!("{}-copy", message.topic)),
            key: message.key.map(Into::into),
            value: message.value.map(Into::into),
            properties: message.properties.iter().map(|&(name, value)| (name.into(), value.into())).collect(),
            event_time: message.event_time,
            deliver_at: message.publish_time,
        })?;
        context.ack(message.topic, message.id)?;
        if let Some(schema) = context.schema(message) {
            context.put("schema", schema)?;
        }
    }
    context.put("new", context.get("old").unwrap_or_default())?;
    context.delete("old");
    let sum = context.increment("count", -7)? + context.counter("count")?;
    context.metric("sum", sum as f64)?;
    context.log(Level::Warn, context.info());
    Ok(Some(Output::new(format!("{} {} {}", window.start, window.end, context.secret("word").unwrap_or_default()))))
}
