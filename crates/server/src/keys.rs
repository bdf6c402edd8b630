//! Reloads the keyring when its file changes.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use access::Keyring;
use tokio::sync::watch;
use tokio::time::Instant;

use app::exit::Failure;
use app::key_file::{Invalid, load, reload};
use app::stamp::Stamp;

/// The polling interval, which bounds how long a removed key stays valid.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// How long the file may be invalid before its keys are refused. The edit may have deleted one, but may also be unfinished.
const BROKEN_MAX: Duration = Duration::from_secs(if cfg!(test) { 2 } else { 60 });

/// Loads a key file, and reloads it on each change while a receiver exists. Must be called in a
/// tokio runtime.
///
/// # Errors
/// If the first load fails. A later failure is logged, and the previous keys stay in use for [`BROKEN_MAX`].
pub(crate) fn follow(path: &Path) -> Result<watch::Receiver<Arc<Keyring>>, Failure> {
    let seen = Stamp::of(path);
    let keyring = load(path).map_err(|wrong| Failure::of_problems(&[wrong]))?;
    tracing::info!(file = %path.display(), keys = keyring.len(), "keys read");
    let (sender, receiver) = watch::channel(Arc::new(keyring));
    tokio::spawn(look(path.to_path_buf(), seen, sender));
    Ok(receiver)
}

async fn look(path: PathBuf, mut seen: Option<Stamp>, keyring: watch::Sender<Arc<Keyring>>) {
    let mut turns = tokio::time::interval(LOOK_EVERY);
    let mut broken_since: Option<Instant> = None;
    loop {
        tokio::select! {
            _ = turns.tick() => {}
            () = keyring.closed() => return,
        }
        let (file, is_broken) = (path.clone(), broken_since.is_some());
        let before = Arc::clone(&keyring.borrow());
        // The disk may be slow, and this thread may also serve calls.
        let looked = tokio::task::spawn_blocking(move || {
            let stamp = Stamp::of(&file);
            (stamp, (stamp != seen || is_broken).then(|| reload(&file, Some(&before))))
        });
        let Ok((stamp, read)) = looked.await else { continue };
        let has_changed = std::mem::replace(&mut seen, stamp) != stamp;
        match read {
            None => {}
            Some(Ok(new)) => {
                tracing::info!(file = %path.display(), keys = new.len(), "keys read again");
                keyring.send_modify(|now| *now = Arc::new(new.after(now)));
                broken_since = None;
            }
            Some(Err(Invalid { problem: wrong, is_deletion })) => {
                let is_overdue =
                    broken_since.get_or_insert_with(Instant::now).elapsed() >= BROKEN_MAX;
                if (is_overdue || is_deletion) && !keyring.borrow().is_file_broken() {
                    tracing::error!(%wrong, "the key file cannot be used; refusing its keys");
                    keyring.send_modify(|now| *now = Arc::new(now.with_broken_file()));
                } else if has_changed && !keyring.borrow().is_file_broken() {
                    tracing::error!(%wrong, "the key file cannot be used; its keys work for at most a minute");
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use access::keyring::Scope;

    use super::*;
    use app::key_file::{NewKey, add};

    /// Generous, for a busy machine.
    const PATIENCE: Duration = Duration::from_secs(60);

    async fn until(keys: &mut watch::Receiver<Arc<Keyring>>, len: usize) {
        let seen = tokio::time::timeout(PATIENCE, keys.wait_for(|keys| keys.len() == len));
        seen.await.expect("in time").expect("the file is still polled");
    }

    #[tokio::test]
    async fn a_change_is_noticed_and_so_is_a_file_that_stays_broken() {
        let home = tempfile::tempdir().unwrap();
        let path = home.path().join("keys.toml");
        let new = |name: &str| {
            let name = name.to_owned();
            NewKey { name, tenant: 7, scope: Scope::Read, expires: None, rate: None }
        };
        assert_eq!(follow(&path).unwrap_err().exit(), 78, "a missing file");
        add(&path, new("one")).unwrap();
        let mut keys = follow(&path).unwrap();
        add(&path, new("two")).unwrap();
        until(&mut keys, 2).await;

        let good = std::fs::read_to_string(&path).unwrap();
        std::fs::write(&path, "broken").unwrap();
        let broken = tokio::time::timeout(PATIENCE, keys.wait_for(|keys| keys.is_file_broken()));
        assert_eq!(broken.await.unwrap().unwrap().len(), 2);
        std::fs::remove_file(&path).unwrap();
        std::fs::write(&path, good).unwrap();
        add(&path, new("three")).unwrap();
        until(&mut keys, 3).await;
        assert!(!keys.borrow().is_file_broken());
    }
}
