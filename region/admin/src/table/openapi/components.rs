//! The parts of the OpenAPI document that operations share: security schemes, error bodies and placeholders.

use serde_json::{Value, json};

/// The usual ways to authenticate, and further ones.
pub(super) fn security(more: &[Value]) -> Value {
    ["token", "password", "certificate"].map(|scheme| json!({ scheme: [] })).into_iter().chain(more.to_vec()).collect()
}

pub(super) fn response(name: &str) -> Value {
    json!({ "$ref": format!("#/components/responses/{name}") })
}

/// The schema registry and the Iceberg catalog use their clients' formats.
pub(super) fn error_of(pattern: &str) -> Value {
    response(match pattern.split('/').next() {
        Some("schema-registry") => "RegistryError",
        Some("iceberg") if pattern.ends_with("/oauth/tokens") => "OAuthError",
        Some("iceberg") => "CatalogError",
        _ => "Error",
    })
}

/// An object with these required fields.
fn object(properties: &Value) -> Value {
    let required: Vec<&String> = properties.as_object().into_iter().flat_map(|fields| fields.keys()).collect();
    json!({ "type": "object", "required": required, "properties": properties })
}

pub(super) fn all() -> Value {
    let text = json!({ "type": "string" });
    let number = json!({ "type": "integer" });
    let error = |media_type: &str, properties: Value| {
        let description = "An error, such as 401 unauthenticated, 403 permission denied, 404 not found, 409 conflict, \
                           412 invalid name or value, or 429 and 503 retry later.";
        json!({ "description": description, "content": { media_type: { "schema": object(&properties) } } })
    };
    let catalog_error = object(&json!({ "message": text, "type": text, "code": number }));
    json!({
        "securitySchemes": {
            "token": { "type": "http", "scheme": "bearer", "description": "A JWT, or the secret of a user." },
            "password": { "type": "http", "scheme": "basic", "description": "A role and its password or secret." },
            "certificate": { "type": "mutualTLS", "description": "A client certificate, whose common name is the role." },
            "tokenInQuery": { "type": "apiKey", "in": "query", "name": "token", "description": "A token, for browsers." },
        },
        "requestBodies": {
            "Undescribed": {
                "description": "This document does not say whether the operation takes a body, or in which form.",
                "content": { "application/json": {}, "*/*": {} },
            },
        },
        "responses": {
            "Undescribed": { "description": "Success. This document does not describe the body, which may be empty." },
            "Error": error("application/json", json!({ "reason": text })),
            "RegistryError": error("application/vnd.schemaregistry.v1+json", json!({ "error_code": number, "message": text })),
            "CatalogError": error("application/json", json!({ "error": catalog_error })),
            "OAuthError": error("application/json", json!({ "error": text, "error_description": text })),
        },
    })
}
