//! Schemas of type PROTOBUF_NATIVE: a JSON object around the descriptors of a message. The descriptors are never decoded.

use crate::json::Json;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

/// The full name of the message that such a schema describes.
pub(crate) fn root_message(data: &[u8]) -> Result<String, String> {
    let value = Json::parse(data)?;
    let text = |name: &str| value.text(name).filter(|text| !text.is_empty());
    let set = text("fileDescriptorSet").ok_or("it has no \"fileDescriptorSet\"")?;
    let bytes = STANDARD.decode(set).map_err(|_| "its \"fileDescriptorSet\" is not Base64")?;
    if bytes.is_empty() {
        return Err("its \"fileDescriptorSet\" is empty".to_owned());
    }
    let name = text("rootMessageTypeName").ok_or("it has no \"rootMessageTypeName\"")?;
    Ok(name.to_owned())
}
