//! Remembers a request whose idempotency key the CLI invented, until it has a final answer.
//!
//! Running such a command again could be a retry or a second payment, so it is refused, with the key that resumes it.
//!
//! A record is an empty file named `DIGEST.KEY`. It is made before the request is sent, so it outlives a kill. Its command locks it
//! while running, which lets equal commands run in parallel.
//!
//! A payment has two records. The digest of its request catches other words, such as `15` for `15.00`. That of its words catches
//! another request, such as one to an alias that has moved. The records of a partly paid transfer stay.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use rustix::fs::Access;
use wire::catalogue::{self, Kind};

use crate::exit::{Failure, INTERNAL, UNKNOWN};

/// Each write lists the records. Beyond this many, the oldest are dropped.
const RECORDS_MAX: usize = 20_000;

/// The records of one command.
#[derive(Debug)]
pub struct Unanswered {
    /// Equal for commands of one context and tenant.
    scope: u64,
    words: Record,
    request: OnceLock<Record>,
    /// The value of `--idempotency-key`.
    given_key: Option<String>,
    has_posted: AtomicBool,
}

#[derive(Debug)]
struct Record {
    /// Equal for commands that ask for the same thing.
    digest: u64,
    own: OnceLock<(PathBuf, File)>,
}

impl Unanswered {
    pub(crate) const fn new(scope: u64, words: u64, given_key: Option<String>) -> Self {
        Self {
            scope,
            words: Record::new(words),
            request: OnceLock::new(),
            given_key,
            has_posted: AtomicBool::new(false),
        }
    }

    /// Records an invented key before its request is sent. A disk that takes no record stops no payment.
    ///
    /// # Errors
    /// When an earlier run of this command ended without an answer, or was partly paid.
    pub fn begin(&self, key: &str) -> Result<(), Failure> {
        let earlier = folder().and_then(|folder| self.words.begin(&folder, key));
        earlier.map_or(Ok(()), |earlier| Err(Self::refusal(&earlier)))
    }

    /// Like [`Self::begin`] for the payment that is about to be sent, however it was typed. Returns the earlier run's key.
    pub fn begin_request(&self, fingerprint: u64, key: &str) -> Option<String> {
        self.begin_request_in(&folder()?, fingerprint, key)
    }

    /// The error of a command that repeats the one with the key `earlier`.
    pub fn refusal(earlier: &str) -> Failure {
        let what = "an earlier run of this command may have taken effect; this one sent nothing";
        Failure::coded("OUTCOME_UNKNOWN", what).with_key(earlier).with_hint(format!(
            "resume it with --idempotency-key {earlier}, which takes effect once; to do it a second time, pass a new key"
        ))
    }

    /// Notes that the request took effect, so that a later error of the command does not invite a second payment.
    pub fn posted(&self) {
        self.has_posted.store(true, Ordering::Relaxed);
    }

    /// Deletes the records that the command made or resumed, unless a rerun could still pay twice.
    pub fn end(&self, failure: Option<&Failure>) {
        if (self.records().any(|it| it.own.get().is_some()) || self.given_key.is_some())
            && let Some(folder) = folder()
        {
            self.end_in(&folder, failure);
        }
    }

    fn begin_request_in(&self, folder: &Path, fingerprint: u64, key: &str) -> Option<String> {
        let request = self.request.get_or_init(|| Record::new(self.scope ^ fingerprint));
        if self.given_key.is_some() {
            return None;
        }
        let earlier = request.begin(folder, key)?;
        self.delete_own();
        Some(earlier)
    }

    fn end_in(&self, folder: &Path, failure: Option<&Failure>) {
        let may_have_posted = self.given_key.is_some() || self.has_posted.load(Ordering::Relaxed);
        let is_settled = failure.is_none_or(|failure| {
            match failure.code().and_then(catalogue::find).map(|entry| &entry.kind) {
                Some(Kind::Rejection) => true,
                Some(Kind::PartlyPaid) => false,
                _ => !(may_have_posted || matches!(failure.exit(), UNKNOWN | INTERNAL)),
            }
        });
        if !is_settled {
            return;
        }
        self.delete_own();
        if let Some(key) = self.given_key.as_ref().filter(|key| !key.contains('/'))
            && self.records().any(|record| folder.join(record.name(key)).exists())
        {
            // The earlier run may have had other words.
            let suffix = format!(".{key}");
            for name in names(folder).iter().filter(|name| name.ends_with(&suffix)) {
                drop(fs::remove_file(folder.join(name)));
            }
        }
    }

    fn records(&self) -> impl Iterator<Item = &Record> {
        std::iter::once(&self.words).chain(self.request.get())
    }

    fn delete_own(&self) {
        for (path, _) in self.records().filter_map(|record| record.own.get()) {
            drop(fs::remove_file(path));
        }
    }
}

impl Record {
    const fn new(digest: u64) -> Self {
        Self { digest, own: OnceLock::new() }
    }

    /// Makes the record, or returns the key of an abandoned one with the same digest.
    fn begin(&self, folder: &Path, key: &str) -> Option<String> {
        if self.own.get().is_some() {
            return None;
        }
        let (names, prefix) = (names(folder), self.name(""));
        let equal = names.iter().filter(|name| name.starts_with(&prefix));
        let mut abandoned = equal.filter(|name| is_abandoned(&folder.join(name)));
        if let Some(earlier) = abandoned.find_map(|name| name.strip_prefix(&prefix)) {
            return Some(earlier.to_owned());
        }
        for oldest in names.iter().rev().skip(RECORDS_MAX.saturating_sub(1)) {
            drop(fs::remove_file(folder.join(oldest)));
        }
        drop(self.create(folder, key));
        None
    }

    fn create(&self, folder: &Path, key: &str) -> io::Result<()> {
        // It is locked before it gets its name, or a parallel command could take it for abandoned.
        let (draft, path) = (folder.join(key), folder.join(self.name(key)));
        let file = File::create_new(&draft)?;
        file.lock()?;
        fs::rename(draft, &path)?;
        self.own.get_or_init(|| (path, file));
        File::open(folder)?.sync_all()
    }

    fn name(&self, key: &str) -> String {
        format!("{:016x}.{key}", self.digest)
    }
}

/// The names of all records, oldest first.
fn names(folder: &Path) -> Vec<String> {
    let entries = folder.read_dir().into_iter().flatten().flatten();
    let mut names: Vec<_> = entries.filter_map(|it| it.file_name().into_string().ok()).collect();
    // An invented key begins with its time.
    names.sort_by(|one, other| one.rsplit('.').next().cmp(&other.rsplit('.').next()));
    names
}

/// Whether a record's command has ended and left it. One that got its answer deletes the file before it unlocks it.
fn is_abandoned(record: &Path) -> bool {
    File::open(record).is_ok_and(|file| file.try_lock_shared().is_ok() && record.exists())
}

/// A folder beside the user's settings, or a temporary one if that cannot be written.
fn folder() -> Option<PathBuf> {
    let user = rustix::process::geteuid().as_raw();
    let usual = crate::config::config_home().map(|home| home.join("unanswered"));
    let spare = std::env::temp_dir().join(format!("paycore-unanswered-{user}"));
    usual.into_iter().chain([spare]).find(|folder| {
        drop(fs::DirBuilder::new().recursive(true).mode(0o700).create(folder));
        folder.symlink_metadata().is_ok_and(|about| about.is_dir() && about.uid() == user)
            && rustix::fs::access(folder.as_path(), Access::WRITE_OK).is_ok()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The key that a new run of the command is told to resume.
    fn refused_with(folder: &Path) -> Option<String> {
        let run = Unanswered::new(0, 1, None);
        let refusal = run.words.begin(folder, "new").map(|key| Unanswered::refusal(&key));
        run.end_in(folder, refusal.as_ref());
        let json: serde_json::Value = serde_json::from_str(&refusal?.json().unwrap()).unwrap();
        json["error"]["idempotency_key"].as_str().map(str::to_owned)
    }

    #[test]
    fn a_killed_command_blocks_only_its_equals_until_it_is_resumed_to_an_answer() {
        let home = tempfile::tempdir().unwrap();
        let (folder, first) = (home.path(), Unanswered::new(0, 1, None));
        assert_eq!(first.words.begin(folder, "k1"), None);
        assert_eq!(refused_with(folder), None, "it is still running");
        drop(first);
        assert_eq!(refused_with(folder).as_deref(), Some("k1"));
        assert_eq!(Unanswered::new(0, 2, None).words.begin(folder, "k2"), None);

        let resume = |key: &str, code: Option<&str>| {
            let failure = code.map(|code| Failure::coded(code, ""));
            Unanswered::new(0, 1, Some(key.to_owned())).end_in(folder, failure.as_ref());
            refused_with(folder).is_none()
        };
        assert!(!resume("other", None));
        assert!(!resume("k1", Some("NO_LEADER")));
        assert!(!resume("k1", Some("UNAUTHENTICATED")));
        assert!(resume("k1", Some("INSUFFICIENT")));
    }

    #[test]
    fn a_failed_command_stays_recorded_only_if_it_may_have_taken_effect() {
        for (code, has_posted, is_kept) in [
            ("OUTCOME_UNKNOWN", false, true),
            ("NO_LEADER", false, false),
            ("NO_LEADER", true, true),
            ("INVALID_FIELD", false, false),
            ("PAYMENT_DECLINED", true, false),
            ("PARTLY_PAID", false, true),
        ] {
            let (home, run) = (tempfile::tempdir().unwrap(), Unanswered::new(0, 1, None));
            assert_eq!(run.words.begin(home.path(), "k1"), None);
            if has_posted {
                run.posted();
            }
            run.end_in(home.path(), Some(&Failure::coded(code, "")));
            drop(run);
            assert_eq!(refused_with(home.path()).is_some(), is_kept, "{code}");
        }
    }

    #[test]
    fn a_folder_that_takes_no_record_stops_no_payment() {
        let home = tempfile::tempdir().unwrap();
        assert_eq!(Record::new(1).begin(&home.path().join("gone"), "k1"), None);
    }
}
