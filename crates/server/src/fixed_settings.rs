//! A running node's record of fixed settings.

use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use app::config::Topology;
use app::exit::Failure;
use app::settings_file::SettingsFile;
use shard::SettingsRecord;
use wire::FixedSettings;

/// Adopts the topology's day offset, unless the data has another. This must precede loading the data.
pub(crate) fn adopt_day_offset(data_dir: &Path, topology: &Topology) -> Result<(), Failure> {
    if consensus::has_roster(data_dir) {
        SettingsFile::open(data_dir)?.stored().check_day_offset(topology.day_offset())?;
    }
    topology.day_offset().adopt();
    Ok(())
}

/// Checks the topology against the record in a data directory, and adds what is new.
pub(crate) fn open(
    data_dir: &Path,
    topology: &Topology,
) -> Result<Arc<dyn SettingsRecord>, Failure> {
    let mut file = SettingsFile::open(data_dir)?;
    let settings = topology.fixed_settings().with_day_offset(topology.day_offset());
    file.record(&settings, &topology.accepted_changes())?;
    file.stored().check_day_offset(topology.day_offset())?;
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
