//! The hosts and directories that the operator allows a tenant to use.

use crate::framework::error::Error;
use rustix::fs::{Mode, OFlags};
use std::net::IpAddr;
use std::os::fd::OwnedFd;
use std::path::{Component, Path, PathBuf};
use std::str::FromStr;

/// `HOST:PORT`. The host may be `*` or start with `*.`, and the port may be `*`. Names are compared, and not resolved.
#[derive(Clone, Debug)]
pub struct HostGrant {
    host: String,
    port: Option<u16>,
}

impl FromStr for HostGrant {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parse = |(host, port): (&str, &str)| {
            let host = match host.strip_prefix("*.") {
                Some(domain) => format!("*.{}", canonical(domain)?),
                None if host == "*" => host.to_owned(),
                None => canonical(host)?,
            };
            Some(Self { host, port: if port == "*" { None } else { Some(port.parse().ok()?) } })
        };
        let grant = text.trim().rsplit_once(':').and_then(parse);
        grant.ok_or("use HOST:PORT, such as db.example.com:5432, *.example.com:443 or 10.0.0.7:*")
    }
}

impl HostGrant {
    fn covers(&self, host: &str, port: u16) -> bool {
        self.port.is_none_or(|granted| granted == port)
            && self.host.strip_prefix('*').map_or(self.host == host, |suffix| host.ends_with(suffix))
    }
}

/// `None` unless it is an IP address or a host name.
fn canonical(host: &str) -> Option<String> {
    if let Ok(address) = host.trim_matches(['[', ']']).parse::<IpAddr>() {
        return Some(address.to_string());
    }
    let is_name =
        (1..=254).contains(&host.len()) && host.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c));
    is_name.then(|| host.to_ascii_lowercase())
}

#[derive(Clone, Debug)]
pub struct Grants {
    pub tenant: String,
    pub hosts: Vec<HostGrant>,
    pub directories: Vec<PathBuf>,
}

impl Grants {
    pub fn check_host(&self, host: &str, port: u16) -> Result<(), Error> {
        let name = canonical(host)
            .ok_or_else(|| Error::new("a host must be a name or an IP address, without a scheme or a port"))?;
        if self.hosts.iter().any(|grant| grant.covers(&name, port)) {
            return Ok(());
        }
        Err(self
            .refusal("net", &if name.contains(':') { format!("[{name}]:{port}") } else { format!("{name}:{port}") }))
    }

    /// Below a granted directory it follows no link, because the tenant may have created it.
    pub fn open_directory(&self, text: &str) -> Result<OwnedFd, Error> {
        let path = Path::new(text);
        if !path.is_absolute() || path.components().any(|part| part == Component::ParentDir) {
            return Err(format!("directory '{text}' must be an absolute path without '..'").into());
        }
        let granted = self.directories.iter().filter_map(|granted| std::path::absolute(granted).ok());
        let root = granted.filter(|root| path.starts_with(root)).max().ok_or_else(|| self.refusal("dir", text))?;
        let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC;
        let mut opened = rustix::fs::open(&root, flags, Mode::empty());
        for part in path.iter().skip(root.iter().count()) {
            opened =
                opened.and_then(|parent| rustix::fs::openat(parent, part, flags | OFlags::NOFOLLOW, Mode::empty()));
        }
        opened.map_err(|error| {
            format!("cannot open {text}: {error}; it must be a directory on every worker, and not a link").into()
        })
    }

    pub fn refusal(&self, kind: &str, what: &str) -> Error {
        let tenant = &self.tenant;
        format!("tenant {tenant} may not use {what}: the operator allows it with the worker's --allow-{kind} {tenant}={what}").into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_is_allowed_by_its_name_and_port() {
        let hosts = ["DB.example:5432", "*.hooks.example:443", "[::1]:*"].map(|text| text.parse().unwrap()).into();
        let grants = Grants { tenant: "acme".into(), hosts, directories: Vec::new() };
        for (host, port) in [("db.EXAMPLE", 5432), ("a.b.hooks.example", 443), ("0::1", 7)] {
            grants.check_host(host, port).unwrap();
        }
        for host in ["db.example", "hooks.example", "myhooks.example", "other/.hooks.example", ""] {
            assert!(grants.check_host(host, 443).is_err(), "{host}");
        }
        assert!(["db", "http://db:80", "a*:1"].iter().all(|text| text.parse::<HostGrant>().is_err()));
    }

    #[test]
    fn only_real_directories_below_a_grant_open() {
        let root = tempfile::tempdir().unwrap();
        let at = |path: &str| root.path().join(path);
        ["in/sub", "in2"].iter().for_each(|path| std::fs::create_dir_all(at(path)).unwrap());
        std::os::unix::fs::symlink(at("in2"), at("in/link")).unwrap();
        let grants = Grants { tenant: "acme".into(), hosts: Vec::new(), directories: vec![at("in")] };
        let opens = |path| grants.open_directory(at(path).to_str().unwrap()).is_ok();
        assert_eq!(["in/", "in/./sub", "in2", "in/../in2", "in/link"].map(opens), [true, true, false, false, false]);
    }
}
