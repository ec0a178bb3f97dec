//! Copies each message, without state.

use meridian_function::{Context, Message, Output, Result};

meridian_function::function!(process);

fn process(message: &Message, _: &mut Context) -> Result<Option<Output>> {
    Ok(Some(Output::new(message.bytes())))
}
