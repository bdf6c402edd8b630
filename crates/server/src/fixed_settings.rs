//! A running node's record of fixed settings.

use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use app::config::Topology;
use app::exit::Failure;
use app::settings_file::SettingsFile;
use shard::SettingsRecord;
use wire::FixedSettings;

/// Checks the topology against the record in a data directory, and adds what is new.
pub(crate) fn open(
    data_dir: &Path,
    topology: &Topology,
) -> Result<Arc<dyn SettingsRecord>, Failure> {
    let mut file = SettingsFile::open(data_dir)?;
    file.record(&topology.fixed_settings(), &topology.accepted_changes())?;
    Ok(Arc::new(SharedFile(Mutex::new(file))))
}

struct SharedFile(Mutex<SettingsFile>);

impl SharedFile {
    fn lock(&self) -> MutexGuard<'_, SettingsFile> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl SettingsRecord for SharedFile {
    fn stored(&self) -> FixedSettings {
        self.lock().stored().clone()
    }

    fn record(&self, configured: &FixedSettings, accepted: &FixedSettings) -> Result<bool, String> {
        self.lock().record(configured, accepted).map_err(|why| why.message().to_owned())
    }
}
