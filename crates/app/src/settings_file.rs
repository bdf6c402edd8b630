//! A node's record of [`FixedSettings`]: a JSON object in its data directory.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use wire::{ChangedSetting, FixedSettings};

use crate::exit::Failure;

const NAME: &str = "SETTINGS.json";

/// Five times the size with the maximum number of banks.
const BYTES_MAX: u64 = 1 << 20;

/// The record of one data directory. Only the process that holds the directory may change it.
#[derive(Debug)]
pub struct SettingsFile {
    dir: PathBuf,
    stored: FixedSettings,
}

impl SettingsFile {
    /// Reads the record. A directory without one has an empty record.
    pub fn open(data_dir: &Path) -> Result<Self, Failure> {
        let path = data_dir.join(NAME);
        let stored: BTreeMap<String, String> = match File::open(&path) {
            Ok(file) => serde_json::from_reader(io::BufReader::new(file.take(BYTES_MAX))).map_err(
                |why| {
                    Failure::internal(format!("{} is damaged: {why}", path.display()))
                        .with_hint("copy it from another node")
                },
            )?,
            Err(why) if why.kind() == io::ErrorKind::NotFound => BTreeMap::new(),
            Err(why) => return Err(Failure::io(path.display(), &why)),
        };
        Ok(Self { dir: data_dir.to_owned(), stored: stored.into_iter().collect() })
    }

    #[must_use]
    pub const fn stored(&self) -> &FixedSettings {
        &self.stored
    }

    /// Stores [`FixedSettings::merged`], and returns whether the record changed.
    ///
    /// # Errors
    /// When a setting was changed without being accepted, or the file cannot be written.
    pub fn record(
        &mut self,
        configured: &FixedSettings,
        accepted: &FixedSettings,
    ) -> Result<bool, Failure> {
        let merged = self.stored.merged(configured, accepted)?;
        if merged == self.stored {
            return Ok(false);
        }
        let json = serde_json::Value::from_iter(merged.clone());
        let (path, text) = (self.dir.join(NAME), format!("{json:#}\n"));
        if text.len() as u64 > BYTES_MAX {
            return Err(Failure::config(format!(
                "{} would exceed {BYTES_MAX} bytes",
                path.display()
            )));
        }
        crate::replace_file::write(&path, &text)?;
        self.stored = merged;
        Ok(true)
    }
}

impl From<ChangedSetting> for Failure {
    fn from(changed: ChangedSetting) -> Self {
        Self::config(changed.to_string()).with_hint(changed.advice())
    }
}
