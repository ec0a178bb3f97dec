//! Converts text to upper case, and counts the messages.

use meridian_function::{Context, Message, Output, Result};

meridian_function::function!(process);

fn process(message: &Message, context: &mut Context) -> Result<Option<Output>> {
    context.increment("messages", 1)?;
    let text = message.text()?;
    if text.is_empty() {
        return Err("the message is empty".into());
    }
    let suffix = context.config("suffix").unwrap_or_default();
    Ok(Some(Output::new(text.to_uppercase() + &suffix)))
}
