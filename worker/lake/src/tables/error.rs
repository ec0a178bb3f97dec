//! Errors are texts for a table's status. The response to each is to open the table again.

pub(crate) type Result<T> = std::result::Result<T, String>;

pub(crate) fn text(error: impl ToString) -> String {
    error.to_string()
}
