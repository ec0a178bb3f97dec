//! Hot reload of certificate files.

use super::{TestDir, load, options, self_signed};
use crate::tls::{ReloadOutcome, ServerTls};
use std::path::Path;

/// The expiry date of the current certificate.
fn expiry_date(tls: &ServerTls) -> String {
    crate::tls::date(tls.validity().not_after_s)
}

fn replace(dir: &TestDir, (certificate, key): (String, String)) {
    dir.write("tls.crt", certificate);
    dir.write("tls.key", key);
}

fn started(dir: &TestDir) -> ServerTls {
    replace(dir, self_signed("first", 2020..2900));
    load(options(&dir.0.path().join("tls.crt"), &dir.0.path().join("tls.key"))).unwrap().0
}

#[test]
fn new_files_are_used_once_they_fit_each_other() {
    let dir = TestDir::new();
    let tls = started(&dir);
    let before = tls.config();
    assert_eq!(tls.reload_if_changed(), ReloadOutcome::Unchanged);
    let (certificate, key) = self_signed("second", 2020..2901);
    dir.write("tls.crt", certificate);
    assert_eq!(tls.reload_if_changed(), ReloadOutcome::Unchanged, "the key is still on its way");
    assert_eq!(expiry_date(&tls), "2900-01-01");
    dir.write("tls.key", key);
    assert!(matches!(tls.reload_if_changed(), ReloadOutcome::Changed(renewed) if renewed.warnings.is_empty()));
    assert_eq!(expiry_date(&tls), "2901-01-01");
    assert!(!std::sync::Arc::ptr_eq(&before, &tls.config()));
    assert_eq!(tls.reload_if_changed(), ReloadOutcome::Unchanged);
}

#[test]
fn files_that_cannot_be_used_are_named_once_and_change_nothing() {
    let dir = TestDir::new();
    let tls = started(&dir);
    dir.write("tls.crt", "nonsense");
    assert_eq!(tls.reload_if_changed(), ReloadOutcome::Unchanged);
    let ReloadOutcome::Failed(error) = tls.reload_if_changed() else { panic!("it is silent") };
    let expected = "tls.crt: it is neither PEM nor DER: name a file with -----BEGIN …----- blocks";
    assert_eq!(dir.strip_path(&error.to_string()), expected);
    assert_eq!((tls.reload_if_changed(), expiry_date(&tls).as_str()), (ReloadOutcome::Unchanged, "2900-01-01"));
    std::fs::remove_file(dir.0.path().join("tls.crt")).unwrap();
    assert_eq!(tls.reload_if_changed(), ReloadOutcome::Unchanged);
    let ReloadOutcome::Failed(error) = tls.reload_if_changed() else { panic!("it is silent") };
    assert_eq!(dir.strip_path(&error.to_string()), "tls.crt: there is no such file");
    replace(&dir, self_signed("third", 2020..2902));
    assert!(matches!(tls.reload_if_changed(), ReloadOutcome::Changed(_)));
    assert_eq!(expiry_date(&tls), "2902-01-01");
}

#[test]
fn a_certificate_that_clients_refuse_does_not_replace_one_that_they_take() {
    let dir = TestDir::new();
    let tls = started(&dir);
    replace(&dir, self_signed("late", 2001..2002));
    assert_eq!(tls.reload_if_changed(), ReloadOutcome::Unchanged);
    let ReloadOutcome::Failed(error) = tls.reload_if_changed() else { panic!("ServerTls I1") };
    let expected = "tls.crt: the certificate is valid from 2001-01-01 to 2002-01-01 only";
    assert_eq!(dir.strip_path(&error.to_string()), expected);
    assert_eq!(expiry_date(&tls), "2900-01-01");
}

#[test]
fn a_repointed_symlink_is_a_change() {
    let dir = TestDir::new();
    let version = |name: &str, years| {
        let inner = dir.0.path().join(name);
        std::fs::create_dir(&inner).unwrap();
        let (certificate, key) = self_signed(name, years);
        std::fs::write(inner.join("tls.crt"), certificate).unwrap();
        std::fs::write(inner.join("tls.key"), key).unwrap();
    };
    let point = |to: &str| {
        let next = dir.0.path().join("..data_tmp");
        std::os::unix::fs::symlink(to, &next).unwrap();
        std::fs::rename(next, dir.0.path().join("..data")).unwrap();
    };
    version("v1", 2020..2900);
    version("v2", 2020..2901);
    point("v1");
    for name in ["tls.crt", "tls.key"] {
        std::os::unix::fs::symlink(Path::new("..data").join(name), dir.0.path().join(name)).unwrap();
    }
    let (tls, _) = load(options(&dir.0.path().join("tls.crt"), &dir.0.path().join("tls.key"))).unwrap();
    point("v2");
    assert!(matches!(tls.reload_if_changed(), ReloadOutcome::Changed(_)));
    assert_eq!(expiry_date(&tls), "2901-01-01");
}
