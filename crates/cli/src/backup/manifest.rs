//! A backup's manifest: a JSON document whose last field is the checksum of the text before it.

use std::collections::BTreeMap;
use std::fs::{self, File as Disk, OpenOptions};
use std::io::{self, Write as _};
use std::path::Path;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use app::exit::Failure;

/// The manifest's file name, and its temporary name while the backup is being written.
const NAME: &str = "manifest.json";
const NAME_NEW: &str = "manifest.json.new";

/// The journals that a recovery from disks had to leave out.
pub(crate) const LEFT_OUT_NAME: &str = "left-out.csv";

/// The folder format. A release reads its own format and all earlier ones.
const FORMAT: u32 = 1;

/// The text before and after the checksum.
const SEAL: &str = ",\n  \"checksum\": \"";
const END: &str = "\"\n}\n";

/// The size limit for reading a manifest. 65 groups with 100 volumes each take about 1 MB.
const LEN_MAX: u64 = 64 << 20;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Manifest {
    pub(crate) format: u32,
    /// The release that took the backup.
    pub(crate) release: String,
    pub(crate) cluster: String,
    /// When the backup was taken, by the clock of the machine that took it.
    pub(crate) taken_at: String,
    /// The id of the state cut.
    pub(crate) cut: u64,
    /// The shard count. The meta group is numbered after the last shard.
    pub(crate) shards: u16,
    /// Totals over all shards, by currency.
    pub(crate) sums: Vec<Sum>,
    /// All groups, ordered by number.
    pub(crate) groups: Vec<Group>,
    /// The topology settings that the data depends on. Backups of the first release have none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) settings: BTreeMap<String, String>,
    /// Where the cluster's archive was. Releases before 0.5.0 did not record it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) archive: Option<String>,
}

/// Totals over all shards in one currency, in minor units.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Sum {
    pub(crate) currency: String,
    pub(crate) customers: i64,
    /// Money in transit between shards.
    pub(crate) under_way: i64,
    pub(crate) suspense: i64,
    /// Money in orders, such as envelopes and unclaimed funds.
    #[serde(default)]
    pub(crate) orders: i64,
    /// The net amount that banks have paid out for customers.
    #[serde(default)]
    pub(crate) banks: i64,
    #[serde(default)]
    pub(crate) fees: i64,
    /// Credit funding and income, less receivables and write-offs. Absent if that is zero.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) credit: Option<i64>,
    pub(crate) opening: i64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Group {
    pub(crate) group: u16,
    pub(crate) folder: String,
    /// The index at which the cut was taken.
    pub(crate) index: u64,
    /// Log time at the cut, in milliseconds since 1970.
    pub(crate) log_time_ms: u64,
    pub(crate) digest: String,
    /// The number of accounts and active holds, plus one.
    pub(crate) records: u64,
    /// The number of immutable records, such as outcomes and postings.
    pub(crate) cold_records: u64,
    pub(crate) files: Vec<File>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct File {
    /// The path within the backup.
    pub(crate) name: String,
    pub(crate) bytes: u64,
    /// In hex, as `sha256sum` prints it.
    pub(crate) sha256: String,
}

impl Manifest {
    pub(crate) fn new(
        (cluster, taken_at): (String, String),
        (cut, shards): (u64, u16),
        (groups, sums): (Vec<Group>, Vec<Sum>),
    ) -> Self {
        let release = env!("CARGO_PKG_VERSION").to_owned();
        Self {
            format: FORMAT,
            release,
            cluster,
            taken_at,
            cut,
            shards,
            sums,
            groups,
            settings: BTreeMap::new(),
            archive: None,
        }
    }

    pub(crate) fn bytes(&self) -> u64 {
        let files = self.groups.iter().flat_map(|group| &group.files);
        files.map(|file| file.bytes).fold(0, u64::saturating_add)
    }
}

pub(crate) fn group_folder(group: u16, shards: u16) -> String {
    if group == shards { "meta".to_owned() } else { format!("shard-{group:02}") }
}

/// Starts a backup in a folder that is missing or empty. An unfinished backup there is removed.
pub(crate) fn begin(dir: &Path) -> Result<(), Failure> {
    fs::create_dir_all(dir).map_err(|why| Failure::io(dir.display(), &why))?;
    let list = |path: &Path| fs::read_dir(path)?.collect::<io::Result<Vec<_>>>();
    let entries = list(dir).map_err(|why| Failure::io(dir.display(), &why))?;
    let has = |name: &str| entries.iter().any(|entry| entry.file_name() == *name);
    let is_begun = has(NAME_NEW) && !has(NAME);
    let is_ours = |name: &str| {
        name == NAME_NEW
            || name == LEFT_OUT_NAME
            || name == "meta"
            || name.starts_with("shard-")
            || name.starts_with(consensus::backup::WORK_PREFIX)
    };
    let all_ours = entries.iter().all(|entry| entry.file_name().to_str().is_some_and(is_ours));
    let is_free = entries.is_empty() || (is_begun && all_ours);
    if !is_free {
        let what = format!("{} is not empty", dir.display());
        return Err(Failure::coded("DIRECTORY_NOT_EMPTY", what));
    }
    for entry in entries.iter().filter(|entry| entry.file_name() != *NAME_NEW) {
        let path = entry.path();
        let removed =
            if path.is_dir() { fs::remove_dir_all(&path) } else { fs::remove_file(&path) };
        removed.map_err(|why| Failure::io(path.display(), &why))?;
    }
    let path = dir.join(NAME_NEW);
    let made = Disk::create(&path).and_then(|file| file.sync_all());
    made.and_then(|()| sync_dir(dir)).map_err(|why| Failure::io(path.display(), &why))
}

/// Writes the manifest and renames it into place, which completes the backup.
pub(crate) fn write(dir: &Path, manifest: &Manifest) -> Result<(), Failure> {
    let (path, new) = (dir.join(NAME), dir.join(NAME_NEW));
    let text = seal(manifest)?;
    let write = || {
        let mut file = OpenOptions::new().write(true).create(true).truncate(true).open(&new)?;
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        // Make the group folders durable before the manifest that lists them.
        sync_dir(dir)?;
        fs::rename(&new, &path)?;
        sync_dir(dir)?;
        dir.parent().filter(|above| !above.as_os_str().is_empty()).map_or(Ok(()), sync_dir)
    };
    write().map_err(|why| Failure::io(path.display(), &why))
}

/// Reads a folder's manifest.
///
/// # Errors
/// `BACKUP_UNFINISHED` if it is missing, `BACKUP_DAMAGED` if it is corrupt.
pub(crate) fn read(dir: &Path) -> Result<Manifest, Failure> {
    let path = dir.join(NAME);
    let damaged =
        |what: &str| Failure::coded("BACKUP_DAMAGED", format!("{}: {what}", path.display()));
    match fs::metadata(&path) {
        Err(why) if why.kind() == io::ErrorKind::NotFound => {
            let what = format!("{} has no {NAME}", dir.display());
            return Err(Failure::coded("BACKUP_UNFINISHED", what));
        }
        Err(why) => return Err(Failure::io(path.display(), &why)),
        Ok(about) if about.len() > LEN_MAX => return Err(damaged("it is too long")),
        Ok(_) => {}
    }
    let bytes = fs::read(&path).map_err(|why| Failure::io(path.display(), &why))?;
    let text = String::from_utf8(bytes).map_err(|_| damaged("it is not UTF-8 text"))?;
    let (covered, _) = text.rsplit_once(SEAL).ok_or_else(|| damaged("it has no checksum"))?;
    if text != sealed(covered) {
        return Err(damaged("its checksum differs"));
    }
    let manifest: Manifest =
        serde_json::from_str(&text).map_err(|why| damaged(&why.to_string()))?;
    if manifest.format > FORMAT {
        return Err(damaged("it was made by a later release"));
    }
    Ok(manifest)
}

fn seal(manifest: &Manifest) -> Result<String, Failure> {
    let text = serde_json::to_string_pretty(manifest)
        .map_err(|why| Failure::internal(format!("the manifest is not valid JSON: {why}")))?;
    let covered = text.strip_suffix("\n}");
    covered.map(sealed).ok_or_else(|| Failure::internal("the manifest is not a JSON object"))
}

fn sealed(covered: &str) -> String {
    format!("{covered}{SEAL}{}{END}", hex::encode(Sha256::digest(covered)))
}

/// Formats a log time as RFC 3339.
pub(crate) fn time_text(ms: u64) -> String {
    let time = jiff::Timestamp::from_millisecond(i64::try_from(ms).unwrap_or(i64::MAX));
    format!("{:.3}", time.unwrap_or(jiff::Timestamp::MAX))
}

fn sync_dir(dir: &Path) -> io::Result<()> {
    Disk::open(dir)?.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn manifest() -> Manifest {
        let file = File { name: "meta/pages".to_owned(), bytes: 7, sha256: hex::encode([7; 32]) };
        let group = Group {
            group: 1,
            folder: group_folder(1, 1),
            index: 9,
            log_time_ms: 1,
            digest: hex::encode([3; 16]),
            records: 1,
            cold_records: 0,
            files: vec![file],
        };
        let named = ("dev".to_owned(), "2026-01-01T00:00:00Z".to_owned());
        Manifest::new(named, (5, 1), (vec![group], Vec::new()))
    }

    #[test]
    fn the_manifest_is_written_last_and_any_changed_byte_is_detected() {
        let home = tempfile::tempdir().unwrap();
        let dir = home.path().join("b");
        assert_eq!(read(&dir).unwrap_err().code(), Some("BACKUP_UNFINISHED"));
        begin(&dir).unwrap();
        assert_eq!(read(&dir).unwrap_err().code(), Some("BACKUP_UNFINISHED"));
        fs::create_dir(dir.join("shard-00")).unwrap();
        begin(&dir).unwrap();
        assert!(!dir.join("shard-00").exists(), "an unfinished backup is removed");
        write(&dir, &manifest()).unwrap();
        assert_eq!(read(&dir).unwrap(), manifest());
        assert_eq!(begin(&dir).unwrap_err().code(), Some("DIRECTORY_NOT_EMPTY"));

        let path = dir.join(NAME);
        let good = fs::read(&path).unwrap();
        for at in 0..good.len() {
            let mut bad = good.clone();
            bad[at] ^= 1;
            fs::write(&path, &bad).unwrap();
            let found = read(&dir).unwrap_err();
            assert_eq!(found.code(), Some("BACKUP_DAMAGED"), "byte {at}");
            assert!(found.message().contains(NAME));
        }
        fs::write(&path, &good[..good.len() - 1]).unwrap();
        assert!(read(&dir).is_err());
    }

    #[test]
    fn unrelated_files_are_not_touched() {
        let home = tempfile::tempdir().unwrap();
        fs::write(home.path().join("letter.txt"), "dear").unwrap();
        assert_eq!(begin(home.path()).unwrap_err().code(), Some("DIRECTORY_NOT_EMPTY"));
        fs::write(home.path().join(NAME_NEW), "").unwrap();
        assert_eq!(begin(home.path()).unwrap_err().code(), Some("DIRECTORY_NOT_EMPTY"));
        assert!(home.path().join("letter.txt").exists());
    }
}
