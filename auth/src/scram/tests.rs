//! The example exchange of RFC 7677, and variations of it.

use super::*;
use crate::BasicUsers;

const FIRST: &str = "n,,n=user,r=rOprNGfwEbeRWgbNEkqO";
const NONCE: &str = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
const FINAL: &str =
    "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";

fn users(password: &str) -> BasicUsers {
    let salt = STANDARD.decode("W22ZaJ0SNY7soEsUEjb6gQ==").unwrap().try_into().unwrap();
    BasicUsers::parse(&BasicUsers::line("user", password, [salt, [7; 16]]).unwrap()).unwrap()
}

fn start(users: &BasicUsers, message: &str, nonce: &str) -> Result<ScramExchange, &'static str> {
    let first = ScramFirst::parse(message)?;
    let hash = ScramHash::Sha256;
    let verifiers = users.scram_verifiers(&first.name, hash).or_else(|| users.scram_decoy(&first.name, hash));
    Ok(first.challenge(verifiers.ok_or("no users")?, nonce))
}

fn accepts(users: &BasicUsers, user: &str, password: &str) -> bool {
    users.verify(format!("{user}:{password}").as_bytes(), "10.0.0.1:9", 1 << 40).is_ok()
}

#[test]
fn a_correct_proof_stands_in_for_the_password() {
    let users = users("pencil");
    let proof = start(&users, FIRST, NONCE).unwrap().finish(FINAL).unwrap();
    assert_eq!(proof.server_final, "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
    assert!(accepts(&users, "user", &proof.password) && accepts(&users, "user", "pencil"));
    assert!(!accepts(&users, "user", "pen") && !accepts(&users, "other", &proof.password));
}

#[test]
fn a_wrong_password_a_replay_and_the_stored_key_are_refused() {
    let other = users("pen");
    assert!(!accepts(&other, "user", &start(&other, FIRST, NONCE).unwrap().finish(FINAL).unwrap().password));
    let users = users("pencil");
    let exchange = start(&users, FIRST, "fresh").unwrap();
    assert!(exchange.finish(FINAL).is_err());
    assert!(!accepts(&users, "user", &exchange.finish(&FINAL.replace(NONCE, "fresh")).unwrap().password));
    assert!(
        !accepts(&users, "user", &format!("{KEY_PREFIX}{}", STANDARD.encode(&exchange.verifiers.0[0].stored_key))),
        "C2"
    );
}

#[test]
fn an_unknown_user_gets_a_stable_challenge_of_its_own() {
    let users = users("pencil");
    let challenge = |name| start(&users, &FIRST.replace("user", name), NONCE).unwrap().challenge;
    assert_eq!(challenge("ann"), challenge("ann"));
    assert_ne!(challenge("ann"), challenge("bob"));
    assert_eq!(challenge("ann").len(), challenge("user").len());
}

#[test]
fn malformed_messages_are_refused() {
    let users = users("pencil");
    for first in ["", "n,,n=user", "p=tls-unique,,n=user,r=x", "n,a=admin,n=user,r=x", "n,,m=x,n=user,r=x"] {
        assert!(start(&users, first, NONCE).is_err(), "{first}");
    }
    let exchange = start(&users, FIRST, NONCE).unwrap();
    assert!((0..FINAL.len()).all(|end| exchange.finish(&FINAL[..end]).is_err()));
    assert!(start(&BasicUsers::default(), FIRST, NONCE).is_err());
}
