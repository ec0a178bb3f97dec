//! Joins the values of a window with commas.

use meridian_function::{Context, Message, Output, Result, Window};

meridian_function::window_function!(process);

fn process(window: &Window, _: &mut Context) -> Result<Option<Output>> {
    Ok(Some(Output::new(window.messages.iter().map(Message::bytes).collect::<Vec<_>>().join(&b','))))
}
