//! The SDK for Meridian functions. Write a handler, and export it with [`function!`] or [`window_function!`].

mod abi;
mod context;
mod message;

pub use context::{Context, Level};
pub use message::{Message, MessageId, Output, Window};

pub type Error = Box<dyn std::error::Error>;
pub type Result<T> = std::result::Result<T, Error>;

/// Exports a `fn(&Message, &mut Context) -> Result<Option<Output>>`. An error discards the invocation's outputs and state changes.
#[macro_export]
macro_rules! function {
    ($handler:expr) => {
        $crate::window_function!(|window, context| {
            for message in &window.messages {
                let result: $crate::Result<Option<$crate::Output>> = $handler(message, &mut *context);
                if let Some(output) = result? {
                    context.publish(output)?;
                }
            }
            Ok(None)
        });
    };
}

/// Exports a `fn(&Window, &mut Context) -> Result<Option<Output>>`.
#[macro_export]
macro_rules! window_function {
    ($handler:expr) => {
        #[unsafe(no_mangle)]
        unsafe extern "C" fn meridian_process(length: usize) {
            // SAFETY: only the host calls this, with the length of the input.
            unsafe { $crate::invoke(length, $handler) }
        }
    };
}

/// # Safety
/// `length` is the argument of `meridian_process`, and there has been no host call since.
#[doc(hidden)]
pub unsafe fn invoke(length: usize, handler: impl FnOnce(&Window, &mut Context) -> Result<Option<Output>>) {
    static PANIC_HOOK: std::sync::Once = std::sync::Once::new();
    PANIC_HOOK.call_once(|| std::panic::set_hook(Box::new(|panic| abi::report(&panic.to_string()))));
    // SAFETY: guaranteed by the caller.
    let input = unsafe { abi::response(length) };
    let mut context = Context(());
    let result = handler(&abi::Reader(&input).window(), &mut context);
    if let Err(error) = result.and_then(|output| output.map_or(Ok(()), |output| context.publish(output))) {
        abi::report(&error.to_string());
    }
}
