//! Adapts requests of Iceberg's REST clients to the admin API: their logins, their token endpoint and their error format.
//!
//! The token endpoint issues no credential of its own. It checks the client's, and returns it in the form of a bearer token, so
//! that expiry, revocation and a changed password apply as they do elsewhere.

use super::{BODY_BYTES_MAX, BODY_TIME_MAX, text_of};
use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};

const TOKEN_PATH: &str = "/iceberg/v1/oauth/tokens";
/// Starts a bearer token that holds basic credentials.
const BASIC_PREFIX: &str = "basic~";

pub(super) fn is_catalog_path(path: &str) -> bool {
    path == "/iceberg" || path.starts_with("/iceberg/")
}

pub(super) async fn adapt<F: Future<Output = Response>>(
    mut request: Request,
    respond: impl FnOnce(Request) -> F,
) -> Response {
    let is_head = request.method() == Method::HEAD;
    let is_login = request.method() == Method::POST && request.uri().path().replace("//", "/") == TOKEN_PATH;
    let mut token = text_of(request.headers(), "authorization").and_then(token_of_header);
    if is_login {
        let body = to_bytes(std::mem::take(request.body_mut()), super::HEAD_BYTES_MAX);
        let form = tokio::time::timeout(BODY_TIME_MAX, body).await.ok().and_then(Result::ok).unwrap_or_default();
        token = token_of_form(&String::from_utf8_lossy(&form)).or(token);
    }
    match token.as_deref().map(|token| HeaderValue::try_from(authorization(token))) {
        Some(Ok(value)) => drop(request.headers_mut().insert(header::AUTHORIZATION, value)),
        _ if is_login => {
            let reason = "send a token as client_secret, or a user and password as client_id and client_secret";
            let error = json_response(StatusCode::UNAUTHORIZED, &oauth_error(StatusCode::UNAUTHORIZED, reason));
            return ([(header::WWW_AUTHENTICATE, "Bearer")], error).into_response();
        }
        _ => (),
    }
    let response = respond(request).await;
    match response.status().as_u16() {
        400.. => convert_error(response, if is_login { oauth_error } else { catalog_error }).await,
        200 if is_login => {
            let kind = "urn:ietf:params:oauth:token-type:access_token";
            json_response(
                StatusCode::OK,
                &json!({ "access_token": token, "token_type": "bearer", "issued_token_type": kind }),
            )
        }
        200 if is_head => StatusCode::NO_CONTENT.into_response(),
        _ => response,
    }
}

fn json_response(status: StatusCode, body: &Value) -> Response {
    (status, [(header::CONTENT_TYPE, "application/json"), (header::CACHE_CONTROL, "no-store")], body.to_string())
        .into_response()
}

/// A password is a token if it has the form of a JWT or starts with `token:`, or if the user is `token` or empty.
fn token_of_login(user: &str, password: &str) -> String {
    let is_jwt = password.starts_with("eyJ") && password.split('.').count() == 3;
    match password.strip_prefix("token:") {
        Some(token) => token.trim().to_owned(),
        None if is_jwt || matches!(user, "" | "token") => password.trim().to_owned(),
        None => format!("{BASIC_PREFIX}{}", STANDARD.encode(format!("{user}:{password}"))),
    }
}

fn token_of_header(header: &str) -> Option<String> {
    let (scheme, credentials) = header.trim().split_once(' ')?;
    if !scheme.eq_ignore_ascii_case("basic") {
        return scheme.eq_ignore_ascii_case("bearer").then(|| credentials.trim().to_owned());
    }
    let login = String::from_utf8(STANDARD.decode(credentials.trim()).ok()?).ok()?;
    Some(
        login
            .split_once(':')
            .map_or_else(|| token_of_login("", &login), |(user, password)| token_of_login(user, password)),
    )
}

/// Clients log in with `client_secret`, and refresh with `subject_token`.
fn token_of_form(form: &str) -> Option<String> {
    let field = |name: &str| {
        let value = form.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='))?;
        Some(percent_decode_str(&value.replace('+', " ")).decode_utf8_lossy().into_owned())
    };
    let login = field("client_secret").map(|secret| token_of_login(&field("client_id").unwrap_or_default(), &secret));
    login.or_else(|| field("subject_token"))
}

fn authorization(token: &str) -> String {
    token.strip_prefix(BASIC_PREFIX).map_or_else(|| format!("Bearer {token}"), |login| format!("Basic {login}"))
}

/// An error that a worker has written in Iceberg's format passes unchanged.
async fn convert_error(response: Response, format: fn(StatusCode, &str) -> Value) -> Response {
    let (mut parts, body) = response.into_parts();
    let mut error: Value =
        serde_json::from_slice(&to_bytes(body, BODY_BYTES_MAX).await.unwrap_or_default()).unwrap_or_default();
    if error["error"].is_null() {
        error = format(parts.status, error["reason"].as_str().unwrap_or_default());
    }
    parts.headers.remove(header::CONTENT_LENGTH);
    Response::from_parts(parts, Body::from(error.to_string()))
}

fn oauth_error(status: StatusCode, reason: &str) -> Value {
    let code = if status == StatusCode::UNAUTHORIZED { "invalid_client" } else { "invalid_request" };
    json!({ "error": code, "error_description": reason })
}

fn catalog_error(status: StatusCode, reason: &str) -> Value {
    let kind = match status.as_u16() {
        401 => "NotAuthorizedException",
        403 => "ForbiddenException",
        404 => "NotFoundException",
        405 | 406 | 501 => "UnsupportedOperationException",
        429 | 503 => "ServiceUnavailableException",
        500.. => "ServiceFailureException",
        _ => "BadRequestException",
    };
    json!({ "error": { "message": reason, "type": kind, "code": status.as_u16() } })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_issued_token_stands_for_the_credentials_of_its_login() {
        let basic = format!("Basic {}", STANDARD.encode("ada:a b&c"));
        for (form, expected) in [
            ("client_secret=abc", "Bearer abc"),
            ("client_id=token&client_secret=abc%0D%0A", "Bearer abc"),
            ("client_id=spark&client_secret=eyJa.b.c", "Bearer eyJa.b.c"),
            ("subject_token_type=x&subject_token=abc", "Bearer abc"),
            ("client_id=ada&client_secret=a+b%26c", basic.as_str()),
        ] {
            let sent = format!("bearer {}", token_of_form(form).unwrap());
            assert_eq!(authorization(&token_of_header(&sent).unwrap()), expected);
        }
        assert_eq!(authorization(&token_of_header(&basic).unwrap()), basic);
    }
}
