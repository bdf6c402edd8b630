//! The roster file, which persists the nodes and disk ids that memberships have listed.
//!
//! A checkpoint has only its own group's newest membership. This file adds the disk ids of nodes
//! that have left, and the groups that this node has left. It is replaced atomically: write a new
//! file, sync, rename, and sync the directory. If a crash leaves the old file, the missing updates
//! are replayed from the log or requested again.
//!
//! - **Invariant:** the file exists before anything is logged. A non-empty log without it is
//!   refused, because the node would have forgotten which groups it left.
//! - A checksum covers every byte, so that a flipped bit cannot yield a wrong disk id.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use crate::failpoint::Operation;
use crate::peers::roster::{Known, Roster};
use crate::raft::codec;
use storage::store::{Files, StoreError, seal, unseal};

pub(crate) const NAME: &str = "ROSTER";
const NAME_NEW: &str = "ROSTER.new";
const MAGIC: [u8; 7] = *b"PAYROST";

/// The format of feature level 3, which adds the shards' epochs. It is used once there are any.
const MAGIC_WITH_EPOCHS: [u8; 7] = *b"PAYEPOC";

/// The maximum file size. 128 nodes and 64 groups take at most 50 kB.
const LEN_MAX: u64 = 1 << 20;

pub(crate) struct Register {
    dir: PathBuf,
    files: Arc<dyn Files>,
    /// The last state written. Locked during a write, so that an older state never replaces a newer
    /// one.
    written: Mutex<Known>,
}

impl Register {
    /// Opens and reads a data directory's roster file. If it is missing and the log is empty, an
    /// empty one is created.
    pub(crate) fn open(
        dir: &Path,
        files: Arc<dyn Files>,
        is_log_empty: bool,
    ) -> Result<(Self, Known), StoreError> {
        files.create_dir(dir)?;
        let entries = files.list(dir)?;
        let has = |name: &str| entries.iter().any(|entry| entry.name == name);
        let is_there = has(NAME);
        if has(NAME_NEW) {
            // A crash left this file before its rename. Remove it, because `create` refuses an
            // existing file.
            files.remove(&dir.join(NAME_NEW))?;
        }
        let known = if is_there { read(&dir.join(NAME), &*files)? } else { Known::default() };
        if !is_there && !is_log_empty {
            let what = "it is missing, but the log is not empty";
            return Err(StoreError::Corrupt { path: dir.join(NAME), offset: 0, what });
        }
        let written = Mutex::new(known.clone());
        let register = Self { dir: dir.to_owned(), files, written };
        if !is_there {
            // The initial write skips the failpoints, which are meant for roster changes.
            register.write(&known, |_step| ())?;
        }
        Ok((register, known))
    }

    /// Writes the roster if it has changed. Blocks.
    pub(crate) fn keep(&self, roster: &Roster) -> Result<(), StoreError> {
        let mut written = self.written.lock().unwrap_or_else(PoisonError::into_inner);
        let known = roster.known();
        if *written == known {
            return Ok(());
        }
        self.write(&known, Operation::reached)?;
        *written = known;
        Ok(())
    }

    fn write(&self, known: &Known, pass: impl Fn(Operation)) -> Result<(), StoreError> {
        let (name, new) = (self.dir.join(NAME), self.dir.join(NAME_NEW));
        let mut file = self.files.create(&new)?;
        file.write(&if known.epochs.is_empty() {
            seal(MAGIC, known)
        } else {
            seal(MAGIC_WITH_EPOCHS, &(known, &known.epochs))
        })?;
        file.sync()?;
        drop(file);
        pass(Operation::RosterWritten);
        self.files.rename(&new, &name)?;
        pass(Operation::RosterNamed);
        self.files.sync_dir(&self.dir)
    }
}

fn read(path: &Path, files: &dyn Files) -> Result<Known, StoreError> {
    let file = files.open(path)?;
    let len = file.file_len()?;
    let len = usize::try_from(len.min(LEN_MAX)).unwrap_or_default();
    let mut bytes = vec![0; len];
    file.read_at(&mut bytes, 0)?;
    if bytes.first() == Some(&codec::FORMAT) {
        // The older format, without a checksum. No single bit flip turns one format into the other.
        return codec::decode(&bytes).map_err(|error| {
            tracing::error!(%error, file = %path.display(), "cannot decode the roster file");
            StoreError::Corrupt { path: path.to_owned(), offset: 0, what: "it does not decode" }
        });
    }
    if bytes.starts_with(&MAGIC_WITH_EPOCHS) {
        let (mut known, epochs): (Known, _) = unseal(MAGIC_WITH_EPOCHS, &bytes, path)?;
        known.epochs = epochs;
        return Ok(known);
    }
    unseal(MAGIC, &bytes, path)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use ledger::{GroupId, Shards};

    use super::*;
    use storage::store::RealFiles;

    #[test]
    fn what_was_kept_is_read_again() {
        let dir = tempfile::tempdir().unwrap();
        let open = || Register::open(dir.path(), Arc::new(RealFiles), true).unwrap();
        let (register, known) = open();
        assert_eq!(known, Known::default());
        let configured = || (Shards::new(4).unwrap(), BTreeMap::new());
        let roster = Roster::new(1, [1; 16], configured(), known);
        roster.set_left(GroupId::single(3), true);
        roster.settle();
        register.keep(&roster).unwrap();
        let again = Roster::new(1, [1; 16], configured(), open().1);
        assert_eq!(again.known(), roster.known());
        assert!(
            again.has_left(GroupId::single(3))
                && !again.has_left(GroupId::single(2))
                && again.is_settled()
        );

        // A crash during a write leaves a partial new file.
        std::fs::write(dir.path().join(NAME_NEW), b"\x01half").unwrap();
        let (register, known) = open();
        assert_eq!(known, roster.known());
        roster.set_left(GroupId::single(2), true);
        register.keep(&roster).unwrap();
        assert!(Roster::new(1, [1; 16], configured(), open().1).has_left(GroupId::single(2)));

        std::fs::write(dir.path().join(NAME), b"\x01nonsense").unwrap();
        assert!(
            Register::open(dir.path(), Arc::new(RealFiles), true).is_err(),
            "a damaged file is refused"
        );
    }

    #[test]
    fn no_flip_and_no_loss_is_taken_for_a_roster() {
        let dir = tempfile::tempdir().unwrap();
        let open = |is_log_empty| Register::open(dir.path(), Arc::new(RealFiles), is_log_empty);
        let (register, known) = open(true).unwrap();
        let (name, configured) =
            (dir.path().join(NAME), (Shards::new(4).unwrap(), BTreeMap::new()));
        assert!(name.exists(), "the file exists before anything is logged");
        let roster = Roster::new(1, [1; 16], configured, known);
        roster.set_left(GroupId::single(3), true);
        register.keep(&roster).unwrap();

        let whole = std::fs::read(&name).unwrap();
        for at in 0..whole.len() {
            for bit in 0..8 {
                let mut flipped = whole.clone();
                flipped[at] ^= 1 << bit;
                std::fs::write(&name, &flipped).unwrap();
                let error = open(false).map(|(_, known)| known).unwrap_err();
                assert_eq!(error.path(), Some(name.as_path()), "byte {at}, bit {bit}: {error}");
            }
            std::fs::write(&name, &whole[..at]).unwrap();
            assert!(open(false).is_err(), "cut at {at}");
        }
        std::fs::remove_file(&name).unwrap();
        let error = open(false).map(|(_, known)| known).unwrap_err();
        assert_eq!(error.path(), Some(name.as_path()), "{error}");
        // The older format, without a checksum.
        std::fs::write(&name, codec::encode(&roster.known())).unwrap();
        assert_eq!(open(false).unwrap().1, roster.known());
    }
}
