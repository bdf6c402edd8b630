//! Verifies a backup: file checksums match, every record decodes, each group's books balance, and
//! the groups are consistent with each other.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use consensus::backup::Folder;
use ledger::{AccountKind, Books, Currency, Cut, Shards, Standing};
use serde::Serialize;
use sha2::{Digest, Sha256};
use storage::store::StoreError;

use super::manifest::{File, Group, LEFT_OUT_NAME, Manifest, Sum, group_folder};
use app::exit::Failure;

const READ_LEN: usize = 1 << 20;

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Problem {
    /// The path of the faulty file within the backup, or `.` for the backup as a whole.
    pub(crate) file: String,
    pub(crate) what: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Proof {
    pub(crate) problems: Vec<Problem>,
}

/// The verified contents of a folder that has no manifest yet.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Proven {
    groups: Vec<Group>,
    sums: Vec<Sum>,
}

/// Verifies the folders that were just written, and completes the backup with its manifest. Blocks.
pub(crate) fn complete(
    dir: &Path,
    shards: Shards,
    cluster: &str,
    cut_us: u64,
    settings: BTreeMap<String, String>,
    archive: Option<String>,
) -> Result<Manifest, Failure> {
    let Proven { groups, sums } = prove(dir, shards)?;
    let taken_at =
        jiff::Timestamp::from_microsecond(i64::try_from(cut_us).unwrap_or(0)).unwrap_or_default();
    let named = (cluster.to_owned(), taken_at.to_string());
    let manifest = Manifest {
        settings,
        archive,
        ..Manifest::new(named, (cut_us, shards.count()), (groups, sums))
    };
    super::manifest::write(dir, &manifest)?;
    Ok(manifest)
}

/// Verifies the folders that were just written. Blocks, and needs memory for the largest group.
///
/// # Errors
/// `BACKUP_DAMAGED`, with all problems found.
fn prove(dir: &Path, shards: Shards) -> Result<Proven, Failure> {
    let mut found = Found::new(dir, shards);
    let mut groups = Vec::new();
    for group in shards.groups() {
        groups.extend(found.group(group));
    }
    let sums = found.compare();
    if found.problems.is_empty() {
        return Ok(Proven { groups, sums });
    }
    let problems =
        found.problems.iter().map(|problem| format!("{}: {}", problem.file, problem.what));
    let problems: Vec<String> = problems.collect();
    Err(Failure::coded("BACKUP_DAMAGED", problems.join("; ")))
}

/// Checks a backup against its manifest. Blocks, and needs memory for the largest group.
///
/// # Errors
/// Only if the manifest's shard count is out of range. Other problems are in the result.
pub(crate) fn check(dir: &Path, manifest: &Manifest) -> Result<Proof, Failure> {
    let shards = shards_of(manifest)?;
    let mut found = Found::new(dir, shards);
    let is_whole = manifest.groups.iter().map(|group| group.group).eq(shards.groups());
    if !is_whole {
        found.problem("manifest.json", "it does not list every Raft group exactly once");
    }
    found.check_unlisted_files(manifest);
    for named in &manifest.groups {
        let before = found.problems.len();
        named.files.iter().for_each(|file| found.file(file));
        if found.problems.len() > before {
            continue;
        }
        if let Some(group) = found.group(named.group)
            && group != *named
        {
            found.problem(&named.folder, "its state does not match the manifest");
        }
    }
    Ok(found.conclude(manifest))
}

/// Checks the ledgers of a node that was restored from a backup against each other and the manifest.
pub(crate) fn audit(
    dir: &Path,
    manifest: &Manifest,
    standings: BTreeMap<u16, Standing>,
) -> Result<Proof, Failure> {
    let mut found = Found::new(dir, shards_of(manifest)?);
    for named in manifest.groups.iter().filter(|named| !standings.contains_key(&named.group)) {
        found.problem(&named.folder, "the restored node cannot load it");
    }
    Ok(Found { standings, ..found }.conclude(manifest))
}

pub(crate) fn shards_of(manifest: &Manifest) -> Result<Shards, Failure> {
    Shards::new(manifest.shards)
        .ok_or_else(|| Failure::coded("BACKUP_DAMAGED", "its shard count is out of range"))
}

/// Collects problems and each group's standing during verification.
struct Found<'a> {
    dir: &'a Path,
    shards: Shards,
    standings: BTreeMap<u16, Standing>,
    problems: Vec<Problem>,
}

impl<'a> Found<'a> {
    fn new(dir: &'a Path, shards: Shards) -> Self {
        Self { dir, shards, standings: BTreeMap::new(), problems: Vec::new() }
    }

    fn problem(&mut self, file: impl Into<String>, what: impl Into<String>) {
        self.problems.push(Problem { file: file.into(), what: what.into() });
    }

    fn group(&mut self, group: u16) -> Option<Group> {
        let folder = group_folder(group, self.shards.count());
        match self.read_group(group, &folder) {
            Ok(group) => Some(group),
            Err(Wrong { path, what }) => {
                let path = path.as_deref().and_then(|path| path.strip_prefix(self.dir).ok());
                let file = path.map_or(folder, |path| path.display().to_string());
                self.problem(file, what);
                None
            }
        }
    }

    fn read_group(&mut self, group: u16, folder: &str) -> Result<Group, Wrong> {
        let opened = Folder::open(&self.dir.join(folder))?;
        let ledger = opened.read(Books { shard: group, shards: self.shards })?;
        self.standings.insert(group, ledger.standing());
        let log_time_ms = ledger.now().0;
        drop(ledger);
        let mut files = Vec::new();
        for file in opened.files()? {
            let name = format!("{folder}/{}", file.name);
            let (bytes, sha256) = digest(&self.dir.join(&name))?;
            files.push(File { name, bytes, sha256 });
        }
        Ok(Group {
            group,
            folder: folder.to_owned(),
            index: opened.index(),
            log_time_ms,
            digest: hex::encode(opened.digest().to_be_bytes()),
            records: opened.records(),
            cold_records: opened.cold_records(),
            files,
        })
    }

    /// Checks a file's length and checksum against the manifest.
    fn file(&mut self, file: &File) {
        match digest(&self.dir.join(&file.name)) {
            Ok((bytes, _)) if bytes != file.bytes => {
                let what = format!("it has {bytes} bytes instead of {}", file.bytes);
                self.problem(&file.name, what);
            }
            Ok((_, sha256)) if sha256 != file.sha256 => {
                self.problem(&file.name, "its checksum differs");
            }
            Ok(_) => {}
            Err(Wrong { what, .. }) => self.problem(&file.name, what),
        }
    }

    fn check_unlisted_files(&mut self, manifest: &Manifest) {
        let files = manifest.groups.iter().flat_map(|group| &group.files);
        let mut named: BTreeSet<PathBuf> = files.map(|file| self.dir.join(&file.name)).collect();
        named.extend(["manifest.json", LEFT_OUT_NAME].map(|name| self.dir.join(name)));
        match all_files(self.dir) {
            Ok(there) => {
                for path in there.difference(&named) {
                    let path = path.strip_prefix(self.dir).unwrap_or(path);
                    self.problem(path.display().to_string(), "it is not part of the backup");
                }
            }
            Err(why) => self.problem(".", why.to_string()),
        }
    }

    fn conclude(mut self, manifest: &Manifest) -> Proof {
        if self.problems.is_empty() && self.compare() != manifest.sums {
            self.problem("manifest.json", "its totals do not match the ledger");
        }
        Proof { problems: self.problems }
    }

    /// Checks the groups against each other, and totals their books.
    fn compare(&mut self) -> Vec<Sum> {
        let parts = ledger::parts(&self.standings);
        let apart = ledger::disagreements(&self.standings);
        let apart: Vec<String> = apart.iter().map(ToString::to_string).collect();
        let off: Vec<String> = ledger::compare(&parts).iter().map(ToString::to_string).collect();
        for what in apart.into_iter().chain(off) {
            self.problem(".", what);
        }
        sums(&parts)
    }
}

/// Totals the shards' parts of a cut, by currency.
fn sums(parts: &BTreeMap<u16, Cut>) -> Vec<Sum> {
    let totals = || parts.values().flat_map(|part| &part.totals);
    let currencies: BTreeSet<Currency> = totals().map(|((currency, _), _)| *currency).collect();
    let sum = |currency: Currency| {
        let of = |wanted: fn(AccountKind) -> bool| {
            let its = totals().filter(|((of, kind), _)| *of == currency && wanted(*kind));
            minor(its.map(|(_, total)| *total))
        };
        let under_way = parts.values().flat_map(|part| part.arriving.iter().chain(&part.returning));
        let under_way = under_way.filter(|((_, of), _)| *of == currency).map(|(_, sum)| *sum);
        let credit = minor(parts.values().map(|part| ledger::credit_net(&part.totals, currency)));
        Sum {
            currency: currency.code().to_owned(),
            customers: of(|kind| !kind.is_system()),
            under_way: minor(under_way),
            suspense: of(|kind| kind == AccountKind::Suspense)
                .saturating_sub(of(|kind| kind == AccountKind::Late)),
            orders: of(|kind| kind.control().is_some()),
            banks: of(|kind| matches!(kind, AccountKind::BankOut(_))).saturating_sub(of(|kind| {
                matches!(
                    kind,
                    AccountKind::BankIn(_) | AccountKind::Reserve(_) | AccountKind::FundingReserve
                )
            })),
            fees: of(|kind| kind == AccountKind::Fees)
                .saturating_sub(of(|kind| kind == AccountKind::IncomePaid)),
            credit: (credit != 0).then_some(credit),
            opening: of(|kind| kind == AccountKind::Opening),
        }
    };
    currencies.into_iter().map(sum).collect()
}

fn minor(sums: impl Iterator<Item = i128>) -> i64 {
    i64::try_from(sums.fold(0_i128, i128::saturating_add)).unwrap_or(i64::MAX)
}

struct Wrong {
    path: Option<PathBuf>,
    what: String,
}

impl From<StoreError> for Wrong {
    fn from(error: StoreError) -> Self {
        let path = match &error {
            StoreError::Io { path, .. }
            | StoreError::Corrupt { path, .. }
            | StoreError::Version { path, .. }
            | StoreError::Backend { path, .. }
            | StoreError::StillOpen { path }
            | StoreError::Unsorted { path } => Some(path.clone()),
            _ => None,
        };
        Self { path, what: error.to_string() }
    }
}

/// A file's length and its SHA-256.
fn digest(path: &Path) -> Result<(u64, String), Wrong> {
    let read = || {
        let mut file = fs::File::open(path)?;
        let (mut hash, mut bytes) = (Sha256::new(), 0_u64);
        let mut buffer = vec![0; READ_LEN];
        loop {
            let read = file.read(&mut buffer)?;
            if read == 0 {
                return io::Result::Ok((bytes, hex::encode(hash.finalize())));
            }
            hash.update(buffer.get(..read).unwrap_or_default());
            bytes = bytes.saturating_add(read as u64);
        }
    };
    read().map_err(|why| Wrong { path: Some(path.to_path_buf()), what: why.to_string() })
}

fn all_files(dir: &Path) -> io::Result<BTreeSet<PathBuf>> {
    let mut found = BTreeSet::new();
    let mut waiting = vec![dir.to_path_buf()];
    while let Some(dir) = waiting.pop() {
        for entry in fs::read_dir(dir)? {
            let entry = entry?;
            if entry.file_type()?.is_dir() {
                waiting.push(entry.path());
            } else {
                found.insert(entry.path());
            }
        }
    }
    Ok(found)
}
