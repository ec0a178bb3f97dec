//! Loading, reloading and renewing an identity.

use super::*;
use crate::identity::directory::{CaChange, pem, renew};
use std::fs;
use std::os::unix::fs::PermissionsExt;

fn region(name: &str) -> RegionName {
    RegionName::parse(name).unwrap()
}

fn leaf_of(identity: &Identity) -> CertificateDer<'static> {
    identity.certified_key().cert[0].clone()
}

fn now_s() -> u64 {
    UnixTime::now().as_secs()
}

fn load(dir: &Path) -> Identity {
    Identity::load_or_create(dir, &region("eu")).unwrap()
}

fn accepts(trust: &Trust, peer: &Identity, at_s: u64) -> bool {
    verify(trust, &region("eu"), &peer.certified_key().cert, at_s).is_ok()
}

fn trust_of(identity: &Identity) -> Trust {
    Trust::parse(&identity.ca_pem()).unwrap()
}

/// An identity whose CA and certificate have these dates.
fn write_identity(ca_validity: Validity, leaf_validity: Validity) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    let ca = Authority::generate(&region("eu"), ca_validity).unwrap();
    let authorities = [ca.certificate];
    let authority = Authority::find(&authorities, &ca.key.serialize_pem()).unwrap();
    let leaf = authority.issue(&region("eu"), leaf_validity).unwrap();
    fs::write(dir.path().join(CA), pem(&authorities)).unwrap();
    fs::write(dir.path().join(CA_KEY), ca.key.serialize_pem()).unwrap();
    fs::write(dir.path().join(CERT), pem(&[leaf.certificate])).unwrap();
    fs::write(dir.path().join(KEY), leaf.key.serialize_pem()).unwrap();
    dir
}

const EXPIRED: Validity = Validity { not_before_s: 1000, not_after_s: 2000 };

#[test]
fn an_identity_is_made_once_and_loaded_afterwards() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("geo");
    let generated = Identity::load_or_create(&path, &region("eu")).unwrap();
    let loaded = Identity::load_or_create(&path, &region("eu")).unwrap();
    assert_eq!(generated.fingerprint(), loaded.fingerprint());
    assert_eq!(generated.fingerprint().len(), 64);
    assert!(matches!(Trust::parse(&generated.ca_pem()), Ok(Trust::Pem(_))));
    for name in [CA_KEY, KEY] {
        let mode = fs::metadata(path.join(name)).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600, "{name}");
    }
}

#[test]
fn a_region_name_of_any_allowed_characters_and_length_gets_an_identity() {
    let dir = tempfile::tempdir().unwrap();
    for (index, name) in ["a_b:c=d.E", &"x".repeat(256)].into_iter().enumerate() {
        Identity::load_or_create(&dir.path().join(index.to_string()), &region(name)).unwrap();
    }
}

#[test]
fn the_identity_of_another_region_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    Identity::load_or_create(&dir.path().join("geo"), &region("eu")).unwrap();
    let error = Identity::load_or_create(&dir.path().join("geo"), &region("us")).unwrap_err();
    assert!(error.to_string().contains("is not a certificate of region us"), "{error}");
}

#[test]
fn all_clones_present_a_renewed_certificate() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("geo");
    let eu = region("eu");
    let identity = Identity::load_or_create(&path, &eu).unwrap();
    let held = identity.clone();
    let first = leaf_of(&identity);
    renew(&path, &eu, CaChange::Keep).unwrap();
    assert_eq!(leaf_of(&held), first);
    identity.reload(&path).unwrap();
    assert_ne!(leaf_of(&held), first, "Identity I1");
    assert_eq!(Identity::load_or_create(&path, &eu).unwrap().fingerprint(), identity.fingerprint());
}

#[test]
fn a_renewed_key_stays_readable_for_its_group() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("geo");
    Identity::load_or_create(&path, &region("eu")).unwrap();
    fs::set_permissions(path.join(KEY), fs::Permissions::from_mode(0o640)).unwrap();
    renew(&path, &region("eu"), CaChange::Keep).unwrap();
    assert_eq!(fs::metadata(path.join(KEY)).unwrap().permissions().mode() & 0o777, 0o640);
}

#[test]
fn files_that_cannot_be_used_change_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("geo");
    let other = dir.path().join("other");
    let identity = Identity::load_or_create(&path, &region("eu")).unwrap();
    Identity::load_or_create(&other, &region("eu")).unwrap();
    let shown = leaf_of(&identity);
    fs::copy(other.join(KEY), path.join(KEY)).unwrap();
    let error = identity.reload(&path).unwrap_err();
    assert!(error.to_string().contains("key.pem does not fit cert.pem"), "{error}");
    assert!(identity.reload(&other).is_err(), "Identity I2");
    fs::remove_file(path.join(CA_KEY)).unwrap();
    assert!(renew(&path, &region("eu"), CaChange::Keep).is_err());
    assert_eq!(leaf_of(&identity), shown);
}

#[test]
fn a_directory_with_a_part_of_an_identity_is_not_overwritten() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("geo");
    Identity::load_or_create(&path, &region("eu")).unwrap();
    fs::remove_file(path.join(KEY)).unwrap();
    assert!(matches!(Identity::load_or_create(&path, &region("eu")), Err(IdentityError::File { .. })));
    assert!(path.join(CA_KEY).exists());
}

#[test]
fn a_node_with_the_ca_key_renews_in_the_last_third_and_writes_nothing() {
    let start_s = now_s();
    let validity = Validity { not_before_s: start_s, not_after_s: start_s + 3000 };
    let dir = write_identity(validity, validity);
    let before = read(dir.path(), CERT).unwrap();
    let identity = load(dir.path());
    assert_eq!((identity.renew_if_due(start_s + 1999), identity.validity()), (Ok(false), validity));
    assert!(!accepts(&trust_of(&identity), &identity, start_s + 3001));

    assert_eq!(identity.renew_if_due(start_s + 2000), Ok(true));
    assert_eq!(identity.renew_if_due(start_s + 3001), Ok(false));
    for at_s in [start_s, start_s + LIFETIME_S] {
        assert!(accepts(&trust_of(&identity), &identity, at_s));
    }
    assert_eq!(read(dir.path(), CERT).unwrap(), before);
}

#[test]
fn an_expired_certificate_stops_only_a_node_without_the_ca_key() {
    let dir = write_identity(EXPIRED, EXPIRED);
    let identity = load(dir.path());
    assert!(accepts(&Trust::parse(&identity.fingerprint()).unwrap(), &identity, now_s()));
    assert!(Identity::load_or_create(dir.path(), &region("us")).is_err());

    fs::remove_file(dir.path().join(CA_KEY)).unwrap();
    let error = Identity::load_or_create(dir.path(), &region("eu")).unwrap_err();
    assert!(error.to_string().contains("cert.pem has expired: let the server read ca-key.pem"), "{error}");
}

#[test]
fn the_expiry_of_a_trusted_ca_has_no_effect_and_that_of_a_needed_intermediate_is_reported() {
    let lasting = validity_from(now_s());
    let dir = write_identity(EXPIRED, lasting);
    assert_eq!(load(dir.path()).validity(), lasting);

    let root =
        Authority::find(&certificates(&read(dir.path(), CA).unwrap()).unwrap(), &read(dir.path(), CA_KEY).unwrap());
    let short = Validity { not_after_s: now_s() + 3000, ..lasting };
    let (next, intermediate) = root.unwrap().successor(&region("eu"), short).unwrap();
    let issuer = Authority::find(&[next.certificate], &next.key.serialize_pem()).unwrap();
    let leaf = issuer.issue(&region("eu"), lasting).unwrap();
    fs::write(dir.path().join(CERT), pem(&[leaf.certificate, intermediate])).unwrap();
    fs::write(dir.path().join(KEY), leaf.key.serialize_pem()).unwrap();
    fs::remove_file(dir.path().join(CA_KEY)).unwrap();
    assert_eq!(load(dir.path()).validity(), short);
}

#[test]
fn i2_the_files_before_and_after_each_change_of_the_ca_trust_each_other() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("geo");
    let running = load(&path);
    let first = load(&path);
    for change in [CaChange::Replace, CaChange::Keep, CaChange::DropFormer, CaChange::Replace, CaChange::Replace] {
        let before = load(&path);
        renew(&path, &region("eu"), change).unwrap();
        running.reload(&path).unwrap();
        assert!(accepts(&trust_of(&before), &running, now_s()), "{change:?}");
        assert!(accepts(&trust_of(&running), &before, now_s()), "{change:?}");
        // A region that was disconnected all the time.
        for trust in [trust_of(&first), Trust::parse(&first.fingerprint()).unwrap()] {
            assert!(accepts(&trust, &running, now_s()), "{change:?}");
        }
    }
    assert!(!accepts(&trust_of(&running), &first, now_s()), "the first CA was dropped");
}

#[test]
fn a_renewal_for_another_region_changes_nothing() {
    let dir = write_identity(EXPIRED, EXPIRED);
    let before = read(dir.path(), CERT).unwrap();
    let error = renew(dir.path(), &region("us"), CaChange::Keep).unwrap_err();
    assert!(error.to_string().contains("is not a certificate of region us"), "{error}");
    assert_eq!(read(dir.path(), CERT).unwrap(), before);
}
