//! Tests of key wrapping, entry encryption and secret redaction.

use crate::{
    Entropy, KeyError, KeyParams, KeyRecord, KeyVersion, LogKeys, MasterKey, MasterKeyError, Secret, TAG_BYTES,
    VERSIONS_MAX, hex,
};
use base::{EntryData, EntryId, LedgerId};
use bytes::Bytes;
use std::slice::from_ref;

const LOG: &str = "/ml/acme/orders/persistent/t";
const LEDGER: LedgerId = LedgerId(7);

fn secret(byte: u8) -> Secret {
    Secret::filled(|bytes| hex::decode(&format!("{byte:02x}").repeat(32), bytes).ok_or(())).unwrap()
}

fn master(byte: u8) -> MasterKey {
    MasterKey::new(secret(byte))
}

fn rotate(record: &KeyRecord, owner: &str, entropy: &Entropy) -> KeyRecord {
    record.rotated(owner, &[master(1)], &master(1), entropy, 5).unwrap()
}

fn keys(record: &KeyRecord, owner: &str) -> LogKeys {
    record.unwrapped(owner, &[master(1)], 9).unwrap()
}

fn plain() -> EntryData {
    EntryData::new(Bytes::from_static(b"the head"), Bytes::from_static(b"the body of an entry"))
}

#[test]
fn i2_an_entry_decrypts_only_at_its_own_position() {
    let entropy = Entropy::new(secret(2));
    let [acme, other] = ["acme", "other"].map(|owner| keys(&rotate(&KeyRecord::default(), owner, &entropy), owner));
    let mark = acme.current_params().unwrap();
    let cipher = acme.cipher(LOG, LEDGER, mark).unwrap();
    let stored = cipher.encrypt(EntryId(3), &plain());
    assert!(stored.is_intact() && stored.len() == plain().len() + TAG_BYTES);
    assert!(stored.head != plain().head && !stored.body.starts_with(b"the body"));
    assert_eq!(cipher.decrypt(EntryId(3), &stored), Ok(plain()));

    assert!(cipher.decrypt(EntryId(4), &stored).is_err(), "another entry");
    for (what, wrong) in [
        ("tenant", other.cipher(LOG, LEDGER, mark)),
        ("log", acme.cipher("/ml/acme/orders/persistent/u", LEDGER, mark)),
        ("ledger", acme.cipher(LOG, LedgerId(8), mark)),
        ("salt", acme.cipher(LOG, LEDGER, KeyParams { salt: 10, ..mark })),
    ] {
        assert!(wrong.unwrap().decrypt(EntryId(3), &stored).is_err(), "another {what}");
    }
}

#[test]
fn a_modified_truncated_or_resplit_entry_does_not_decrypt() {
    let keys = keys(&rotate(&KeyRecord::default(), "acme", &Entropy::new(secret(2))), "acme");
    let cipher = keys.cipher(LOG, LEDGER, keys.current_params().unwrap()).unwrap();
    let stored = cipher.encrypt(EntryId(0), &plain());
    let whole = [&stored.head[..], &stored.body].concat();
    let border = stored.head.len();
    let opens = |text: &[u8], border: usize| {
        let data = EntryData::new(text[..border].to_vec().into(), text[border..].to_vec().into());
        cipher.decrypt(EntryId(0), &data).is_ok()
    };
    for at in 0..whole.len() {
        let mut changed = whole.clone();
        changed[at] ^= 1;
        assert!(!opens(&changed, border) && !opens(&whole[..at], border.min(at)), "{at}");
        assert_eq!(opens(&whole, at), at == border);
    }
    let empty = cipher.encrypt(EntryId(1), &EntryData::default());
    assert_eq!(cipher.decrypt(EntryId(1), &empty), Ok(EntryData::default()));
}

#[test]
fn i1_ciphertext_differs_per_position_and_per_reuse_of_a_ledger_id() {
    let record = rotate(&KeyRecord::default(), "acme", &Entropy::new(secret(2)));
    let mut seen = std::collections::BTreeSet::new();
    for seed in [3, 4] {
        let keys = record.unwrapped("acme", &[master(1)], Entropy::new(secret(seed)).salt()).unwrap();
        for (ledger, entry) in [(1, 0), (1, 1), (1, 1 << 32), (2, 0)] {
            let cipher = keys.cipher(LOG, LedgerId(ledger), keys.current_params().unwrap()).unwrap();
            assert!(seen.insert(cipher.encrypt(EntryId(entry), &plain()).head));
        }
    }
}

#[test]
fn a_rotation_writes_under_the_new_version_and_reads_the_old_under_any_master() {
    let entropy = Entropy::new(secret(2));
    let first = rotate(&KeyRecord::default(), "acme", &entropy);
    let old = keys(&first, "acme").current_params().unwrap();
    let stored = keys(&first, "acme").cipher(LOG, LEDGER, old).unwrap().encrypt(EntryId(0), &plain());
    let moved = rotate(&first, "acme", &entropy).rewrapped("acme", &[master(1)], &master(3), &entropy).unwrap();
    let moved: KeyRecord = serde_json::from_slice(&serde_json::to_vec(&moved).unwrap()).unwrap();
    assert_eq!(moved.unwrapped("acme", &[master(1)], 0).unwrap_err(), KeyError::NoMaster(master(3).id().clone()));

    let keys = moved.unwrapped("acme", &[master(3)], 9).unwrap();
    let new = keys.current_params().unwrap();
    assert_eq!((old.version, new.version), (KeyVersion(1), KeyVersion(2)));
    assert_eq!(keys.cipher(LOG, LEDGER, old).unwrap().decrypt(EntryId(0), &stored), Ok(plain()));
    assert!(keys.cipher(LOG, LEDGER, new).unwrap().decrypt(EntryId(0), &stored).is_err());
}

#[test]
fn i1_a_deleted_key_leaves_no_secret_and_its_versions_are_not_given_again() {
    let entropy = Entropy::new(secret(2));
    let record = rotate(&KeyRecord::default(), "acme", &entropy);
    let deleted = record.rewrapped("acme", &[master(1)], &master(3), &entropy).unwrap().with_keys_deleted(6);
    assert_eq!((deleted.master(), keys(&deleted, "acme").current_params()), (None, None));
    assert_eq!(deleted.deletion().unwrap().once_wrapped_by, [master(1).id().clone(), master(3).id().clone()].into());
    assert_eq!(deleted.with_keys_deleted(7), deleted);
    let again = keys(&rotate(&deleted, "acme", &entropy), "acme");
    assert!(!again.has(KeyVersion(1)) && again.has(KeyVersion(2)));
}

#[test]
fn i2_a_record_unwraps_neither_for_another_owner_nor_with_other_versions() {
    let record = rotate(&KeyRecord::default(), "acme", &Entropy::new(secret(2)));
    assert_eq!(record.unwrapped("other", &[master(1)], 0).unwrap_err(), KeyError::Damaged);
    let text = serde_json::to_string(&record).unwrap();
    for (from, to) in [(r#""version":1"#, r#""version":2"#), (r#""text":""#, r#""text":"00"#), ("wrapped", "other")] {
        let changed: KeyRecord = serde_json::from_str(&text.replace(from, to)).unwrap();
        assert_eq!(changed.unwrapped("acme", &[master(1)], 0).unwrap_err(), KeyError::Damaged, "{to}");
    }
}

#[test]
fn versions_are_bounded() {
    let versions = vec![r#"{"version":1,"createdMs":0}"#; VERSIONS_MAX].join(",");
    let record: KeyRecord = serde_json::from_str(&format!(r#"{{"versions":[{versions}]}}"#)).unwrap();
    let under = master(1);
    assert_eq!(record.rotated("acme", from_ref(&under), &under, &Entropy::new(secret(2)), 0), Err(KeyError::Full));
}

#[test]
fn master_key_parsing_tolerates_only_whitespace_case_and_comments() {
    let key = master(0xab);
    let digits = "ab".repeat(32);
    for text in [key.text().to_string(), key.text().replace('\n', "\r\n"), format!("\n {}", digits.to_uppercase())] {
        assert_eq!(MasterKey::parse(&text).unwrap().id(), key.id());
    }
    for text in ["", "# nothing", &digits[2..], &format!("{digits}\n{digits}"), &"ä".repeat(32), &"+b".repeat(32)] {
        assert_eq!(MasterKey::parse(text).unwrap_err(), MasterKeyError);
    }
}

#[test]
fn nothing_prints_a_key() {
    let keys = LogKeys::new(vec![(KeyVersion(1), secret(0xab))], 0);
    let cipher = keys.cipher(LOG, LEDGER, keys.current_params().unwrap());
    let printed = format!("{:?} {:?} {keys:?} {cipher:?}", master(0xab), Entropy::new(secret(0xab)));
    assert!(!printed.contains("abab") && !printed.contains("171,"), "{printed}");
}
