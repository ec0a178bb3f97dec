//! Reloads the password file when it changes.
//!
//! **Tests**  `chaos/live/python/security/key_and_password_changes.py`.

use crate::shard_set::ShardSet;
use auth::BasicUsers;
use node::Input;
use std::path::{Path, PathBuf};
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// `loaded` is the text that the shards have started with.
pub(crate) async fn watch(path: PathBuf, loaded: String, shards: ShardSet) {
    let mut seen = Ok(loaded.clone());
    let mut handled = Ok(loaded);
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        // File access may block on a hung disk, which must not stall sockets.
        let file = path.clone();
        let Ok(current) = tokio::task::spawn_blocking(move || read(&file)).await else { return };
        // Tools rewrite the file in place, so a text counts only when two polls in a row have seen it.
        if std::mem::replace(&mut seen, current) != seen || seen == handled {
            continue;
        }
        handled.clone_from(&seen);
        match seen.clone().and_then(|text| BasicUsers::parse(&text).map_err(|error| error.to_string())) {
            Ok(users) => {
                let Ok(()) = shards.broadcast(Box::new(users), Input::Passwords).await else { return };
                tracing::info!("reloaded the password file {}", path.display());
            }
            Err(reason) => tracing::warn!(
                "cannot reload the password file {}, so its former users stay valid: {reason}",
                path.display()
            ),
        }
    }
}

fn read(path: &Path) -> Result<String, String> {
    let content = std::fs::read(path).map_err(|error| error.to_string())?;
    net::tls::plain_text(&content).ok_or_else(|| "it is not a text file".to_owned())
}
