//! The mapping between virtual hosts and namespaces, for both versions of AMQP, the management API and migrations.
//!
//! A name that a namespace can have is kept. In any other, `=` and two hexadecimal digits replace each byte but letters, digits, `-` and `_`.

use base::{NamespaceName, TenantName};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

const PUBLIC: &str = "public";
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_');

/// `None` leaves the choice to the login. The result is a valid name unless it is too long.
pub fn namespace_of(virtual_host: &str) -> Option<String> {
    let name = Some(virtual_host.strip_prefix('/').unwrap_or(virtual_host)).filter(|name| !name.is_empty())?;
    let parts = name.split_once('/').filter(|(tenant, local)| TenantName::parse(tenant).is_ok() && !local.is_empty());
    let (tenant, local) = parts.unwrap_or((PUBLIC, name));
    if NamespaceName::new(tenant, local).is_ok() {
        return Some(format!("{tenant}/{local}"));
    }
    Some(format!("{tenant}/{}", utf8_percent_encode(local, ESCAPED)).replace('%', "="))
}

/// The shortest virtual host that names a namespace.
pub fn virtual_host_of(namespace: &str) -> String {
    let (tenant, local) = namespace.split_once('/').unwrap_or_default();
    let plain = percent_decode_str(&local.replace('=', "%")).decode_utf8_lossy().into_owned();
    let mut names = [plain.clone(), format!("{tenant}/{plain}"), local.to_owned()].into_iter();
    names.find(|name| namespace_of(name).as_deref() == Some(namespace)).unwrap_or_else(|| namespace.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn valid_names_are_kept_and_others_are_escaped_reversibly() {
        for (name, namespace) in [
            ("shop", "public/shop"),
            ("a=41.b:c", "public/a=41.b:c"),
            ("acme/a=b", "acme/a=b"),
            ("my app", "public/my=20app"),
            ("my =20%", "public/my=20=3D20=25"),
            ("acme/eu/ü", "acme/eu=2F=C3=BC"),
            ("my app/eu", "public/my=20app=2Feu"),
            ("public/prod/eu", "public/prod=2Feu"),
            ("shop/", "public/shop=2F"),
            ("..", "public/=2E=2E"),
        ] {
            assert_eq!(namespace_of(name).as_deref(), Some(namespace));
            assert_eq!(namespace_of(&format!("/{name}")).as_deref(), Some(namespace));
            assert_eq!(virtual_host_of(&NamespaceName::parse(namespace).unwrap().to_string()), name);
        }
        assert_eq!(["", "/"].map(namespace_of), [None, None]);
    }
}
