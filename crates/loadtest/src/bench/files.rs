//! The layout of a run directory.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context;

use super::record::RunRecord;
use app::exit;

/// The default parent of run directories.
const RUNS: &str = "runs";

/// The name of the link to the newest run in [`RUNS`].
const LAST: &str = "last";

#[derive(Clone, Debug)]
pub(crate) struct Files {
    dir: PathBuf,
}

impl Files {
    /// Creates the directory of a new run: `out`, or one in `runs` named by time and workload.
    ///
    /// # Errors
    /// When it cannot be created, or is not empty.
    pub(super) fn create(out: Option<&Path>, workload: &str) -> Result<Self, exit::Failure> {
        let named = || {
            let now = jiff::Timestamp::now().strftime("%Y%m%dT%H%M%SZ");
            Path::new(RUNS).join(format!("{now}-{workload}"))
        };
        let dir = out.map_or_else(named, Path::to_owned);
        let failed = |why: &std::io::Error| exit::Failure::io(dir.display(), why);
        fs::create_dir_all(&dir).map_err(|why| failed(&why))?;
        if fs::read_dir(&dir).map_err(|why| failed(&why))?.next().is_some() {
            let used = exit::Failure::usage(format!("{} is not empty", dir.display()));
            return Err(used.with_hint("choose another directory with --out, or remove this one"));
        }
        let files = Self { dir };
        if out.is_none() {
            files.point_last();
        }
        Ok(files)
    }

    /// Creates the directory of a run inside this one.
    pub(super) fn within(&self, name: &str) -> Result<Self, exit::Failure> {
        Self::create(Some(&self.dir.join(name)), name)
    }

    /// Opens the directory of a finished run. `last` means the newest in `runs`.
    pub(crate) fn open(dir: &Path) -> Result<Self, exit::Failure> {
        let is_last = dir == Path::new(LAST) && !dir.exists();
        let dir = if is_last { Path::new(RUNS).join(LAST) } else { dir.to_owned() };
        let dir = fs::canonicalize(&dir).map_err(|why| exit::Failure::io(dir.display(), &why))?;
        Ok(Self { dir })
    }

    /// Errors are ignored, because only the `last` shorthand depends on the link.
    fn point_last(&self) {
        let link = Path::new(RUNS).join(LAST);
        if fs::symlink_metadata(&link).is_ok_and(|about| about.is_symlink()) {
            drop(fs::remove_file(&link));
        }
        if let Some(name) = self.dir.file_name() {
            drop(std::os::unix::fs::symlink(name, &link));
        }
    }

    pub(crate) fn dir(&self) -> &Path {
        &self.dir
    }

    /// The full history of calls and outcomes. Only small runs have it.
    pub(crate) fn history(&self) -> PathBuf {
        self.dir.join("history.jsonl")
    }

    /// The outcome of each request, for a large run.
    pub(crate) fn told(&self) -> PathBuf {
        self.dir.join("told.bin")
    }

    /// Every account's statement, for a large run.
    pub(crate) fn statements(&self) -> PathBuf {
        self.dir.join("statements.bin")
    }

    /// The share that each claim returned, for a large envelope run.
    pub(crate) fn shares(&self) -> PathBuf {
        self.dir.join("shares.bin")
    }

    /// All envelopes and final balances, for a large envelope run.
    pub(crate) fn envelopes(&self) -> PathBuf {
        self.dir.join("envelopes.bin")
    }

    /// Reads the parameters from which the run's requests were generated.
    pub(crate) fn record(&self) -> anyhow::Result<RunRecord> {
        let path = self.dir.join("run.json");
        let text = app::input::read_generated(&path)
            .with_context(|| format!("reading {}", path.display()))?;
        serde_json::from_str(&text)
            .with_context(|| format!("{} is not a bench run", path.display()))
    }

    pub(super) fn read_json<T: serde::de::DeserializeOwned>(
        &self,
        name: &str,
    ) -> Result<T, exit::Failure> {
        let path = self.dir.join(name);
        let text = app::input::read_generated(&path);
        text.and_then(|text| Ok(serde_json::from_str(&text)?)).map_err(|why| {
            exit::Failure::io(path.display(), &why)
                .with_hint("name a run that this release of paycore has finished")
        })
    }

    /// Creates the transcript of the run's output. The file stays open until the process exits.
    pub(super) fn console(&self) -> anyhow::Result<&'static fs::File> {
        let path = self.dir.join("console.log");
        let file =
            fs::File::create(&path).with_context(|| format!("writing {}", path.display()))?;
        Ok(Box::leak(Box::new(file)))
    }

    pub(super) fn write(&self, name: &str, bytes: &[u8]) -> anyhow::Result<()> {
        let path = self.dir.join(name);
        fs::write(&path, bytes).with_context(|| format!("writing {}", path.display()))
    }

    pub(super) fn write_json(
        &self,
        name: &str,
        document: &impl serde::Serialize,
    ) -> anyhow::Result<()> {
        let mut bytes = serde_json::to_vec_pretty(document)?;
        bytes.push(b'\n');
        self.write(name, &bytes)
    }
}
