//! Damages a node's files. It hits only bytes that the node still needs, because other damage
//! cannot be detected.

use std::fmt;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use storage::log::{Finding, RealDisk, inspect};
use storage::store::{Checkpoint, VolumeFacts, named};

use crate::support::sample::Dice;

/// A file of a data directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Which {
    Identity,
    Roster,
    /// A log segment other than the newest.
    OldSegment,
    /// A frame of the newest segment, other than the last.
    EarlyFrame,
    /// The last frame of the log.
    LastFrame,
    Current,
    NewGeneration,
    OldGeneration,
    BothGenerations,
    /// A volume that the newest checkpoint needs.
    Volume,
    /// The whole directory of a shard.
    Shard,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Damage {
    Flip,
    Cut,
    Gone,
    /// It is replaced by an old copy.
    Old,
}

pub(crate) struct Struck {
    pub(crate) file: PathBuf,
    pub(crate) at: u64,
    /// The file's name in the node's log output.
    pub(crate) name: String,
}

impl fmt::Display for Struck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}+{}", self.name, self.at)
    }
}

impl Struck {
    /// Whether the shard's checkpoints still need the file. Any file but a volume is read at every
    /// start.
    pub(crate) fn is_needed(&self, shard: &Path) -> bool {
        let name = self.file.file_name().unwrap().to_string_lossy();
        let mut volumes = named(shard).into_iter().flatten().flat_map(|at| at.volumes);
        !name.starts_with("vol-") || volumes.any(|volume| volume.file_name() == name)
    }
}

/// Damages a file of a stopped node. `None` if the node needs no such file, since a kill may leave
/// unreferenced ones.
pub(crate) fn strike(
    data: &Path,
    which: Which,
    damage: Damage,
    old: &Path,
    dice: &mut Dice,
) -> Option<Struck> {
    let shard = data.join("shard-00");
    if which == Which::Shard {
        std::fs::remove_dir_all(&shard).unwrap();
        if damage == Damage::Old {
            copy(old, &shard);
        }
        return Some(Struck { file: shard, at: 0, name: "shard-00".to_owned() });
    }
    let named = checkpoints(&shard);
    let generation = |at: &Checkpoint| shard.join(at.dir_name());
    let both: &[Checkpoint] = if named.len() == 2 { &named } else { &[] };
    let targets: Vec<(PathBuf, std::ops::Range<u64>)> = match which {
        Which::Identity => vec![whole(&data.join("log/identity"))],
        Which::Roster => vec![whole(&data.join("ROSTER"))],
        Which::OldSegment | Which::EarlyFrame | Which::LastFrame => {
            frame(data, which, dice).into_iter().collect()
        }
        Which::Current => vec![whole(&shard.join("CURRENT"))],
        Which::NewGeneration => {
            both.iter().skip(1).map(|at| file_of(&generation(at), dice)).collect()
        }
        Which::OldGeneration => {
            both.iter().take(1).map(|at| file_of(&generation(at), dice)).collect()
        }
        Which::BothGenerations => both.iter().map(|at| file_of(&generation(at), dice)).collect(),
        Which::Volume => {
            let volumes = named.last().map(|newest| newest.volumes.as_slice()).unwrap_or_default();
            let volume = dice.one_of(volumes).as_ref().map(VolumeFacts::file_name);
            volume.map(|name| whole(&shard.join(name))).into_iter().collect()
        }
        Which::Shard => unreachable!("see above"),
    };
    let mut struck = Vec::new();
    for (file, live) in targets {
        let at = live.start + dice.below(live.end - live.start);
        match damage {
            Damage::Flip => flip(&file, at),
            Damage::Cut => {
                std::fs::File::options().write(true).open(&file).unwrap().set_len(at).unwrap();
            }
            Damage::Gone => std::fs::remove_file(&file).unwrap(),
            Damage::Old => unreachable!("only of a whole shard"),
        }
        // Files of the log are named without their directory.
        let inside = file.strip_prefix(&shard).ok().or(file.file_name().map(Path::new)).unwrap();
        struck.push(Struck { at, name: inside.display().to_string(), file });
    }
    // If both generations are hit, it is enough that the node reports the older one.
    struck.into_iter().next()
}

/// A shard's checkpoints, oldest first.
pub(crate) fn checkpoints(shard: &Path) -> Vec<Checkpoint> {
    named(shard).unwrap()
}

/// A log frame's file and byte range.
fn frame(data: &Path, which: Which, dice: &mut Dice) -> Option<(PathBuf, std::ops::Range<u64>)> {
    let log = data.join("log");
    let mut frames = Vec::new();
    inspect(&RealDisk::look(&log).unwrap(), &mut |finding| {
        if let Finding::Frame { file, offset, bytes, .. } = finding {
            frames.push((file, offset..offset + bytes));
        }
    })
    .unwrap();
    let last = frames.pop()?;
    let (newest, first) = (last.0.clone(), frames.first()?.0.clone());
    let of_newest = |(file, _): &(String, _)| *file == newest;
    let chosen = if which == Which::LastFrame {
        vec![last]
    } else if which == Which::OldSegment {
        // Pick a middle segment, because a missing first one looks purged.
        frames.into_iter().filter(|frame| !of_newest(frame) && frame.0 != first).collect()
    } else {
        let early: Vec<_> = frames.iter().filter(|frame| of_newest(frame)).cloned().collect();
        if early.is_empty() { frames } else { early }
    };
    dice.one_of(&chosen).map(|(file, live)| (log.join(file), live))
}

fn whole(file: &Path) -> (PathBuf, std::ops::Range<u64>) {
    (file.to_owned(), 0..std::fs::metadata(file).unwrap().len())
}

/// A random non-empty file of a generation.
fn file_of(generation: &Path, dice: &mut Dice) -> (PathBuf, std::ops::Range<u64>) {
    let mut files = Vec::new();
    let mut waiting = vec![generation.to_owned()];
    while let Some(dir) = waiting.pop() {
        for path in entries(&dir, "") {
            if path.is_dir() {
                waiting.push(path);
            } else if std::fs::metadata(&path).unwrap().len() > 0 {
                files.push(path);
            }
        }
    }
    whole(&dice.one_of(&files).unwrap())
}

/// A directory's entries with this prefix, sorted.
pub(crate) fn entries(dir: &Path, prefix: &str) -> Vec<PathBuf> {
    let mut found: Vec<PathBuf> =
        std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()).collect();
    found.retain(|path| path.file_name().unwrap().to_str().unwrap().starts_with(prefix));
    found.sort();
    found
}

pub(crate) fn flip(file: &Path, at: u64) {
    let file = std::fs::File::options().read(true).write(true).open(file).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, at).unwrap();
    file.write_all_at(&[byte[0] ^ 0x40], at).unwrap();
    file.sync_all().unwrap();
}

pub(crate) fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for path in entries(from, "") {
        let target = to.join(path.file_name().unwrap());
        if path.is_dir() {
            copy(&path, &target);
        } else {
            std::fs::copy(&path, target).unwrap();
        }
    }
}
