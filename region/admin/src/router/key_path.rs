//! Key lookups, which follow the conventions of the HTTP API under `/topics`: a plus in a name is a plus, and a token may be in
//! the query. The key is not a path segment: it can contain slashes and any bytes.

use crate::HttpRequest;
use crate::handler::call::query;

/// Splits the path of a key lookup into the route and the key, which stays percent-encoded.
pub(crate) fn split(path: &str) -> Option<(&str, &str)> {
    let mut end = 0;
    let ends = path.split('/').map(|segment| {
        end += segment.len() + 1;
        (segment, end)
    });
    let mut segments = ends.filter(|(segment, _)| !segment.is_empty());
    segments.next().filter(|(first, _)| *first == "topics")?;
    let (_, end) = segments.nth(4).filter(|(sixth, _)| *sixth == "keys")?;
    Some((&path[..end - 1], path.get(end..).unwrap_or_default()))
}

/// Takes the parameter `token` as the credentials of a key lookup that has no Authorization header.
pub(crate) fn adopt_token(request: &mut HttpRequest) {
    if request.authorization.is_none() && split(&request.path).is_some() {
        let bearer = |token: &String| format!("Bearer {}", token.strip_prefix("Bearer ").unwrap_or(token));
        request.authorization = query(&request.query).get("token").map(bearer);
    }
}

#[cfg(test)]
mod tests {
    use super::split;

    #[test]
    fn the_key_is_the_unchanged_rest_of_the_path() {
        let route = "/topics//persistent/a/b/keys/keys";
        for (rest, key) in [("", ""), ("/", ""), ("/k", "k"), ("//a//keys/%FF/", "/a//keys/%FF/")] {
            assert_eq!(split(&format!("{route}{rest}")), Some((route, key)));
        }
        assert_eq!(split("/admin/persistent/a/b/t/keys/k"), None);
        assert_eq!(split("/topics/persistent/a/b/keys"), None);
    }
}
