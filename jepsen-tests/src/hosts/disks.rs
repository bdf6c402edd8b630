//! Disks that can lose power, fail and fill up. Each node's data is on its own ext4 image, mounted
//! through a loop device.
//!
//! - A power cut uses `EXT4_IOC_SHUTDOWN`. The file system drops unsynced data and rejects all
//!   further IO, so a node that keeps running sees a failed disk.
//! - A sync failure shrinks the loop device, so that nearly all of the file system lies beyond its
//!   end. Writes are still accepted, but no sync succeeds.
//! - Recovery mounts a copy of the image, because the kernel may still cache the old file system.
//!
//! A partial copy is never used. If a copy fails, the run reports a failure of the test bed.
//!
//! **Invariant:** nothing outlives the tester, however it exits. An image is unlinked as soon as it
//! is mounted, its loop device is released with the mount, and the tester has its own mount
//! namespace.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs::File;
use std::os::fd::AsRawFd as _;
use std::path::{Path, PathBuf};

use anyhow::Context;

use super::TestBedFailed;
use super::shell::{run, text, works};

/// The size of each image. A run fills only a small part, and the file is sparse.
const DISK_BYTES: u64 = 384 << 20;

/// A node refuses writes when less than this is free.
pub(crate) const FREE_BYTES_MIN: u64 = 8 << 20;

/// The space left on a nearly full disk. It is below [`FREE_BYTES_MIN`], but enough for log writes
/// in flight. Checkpoints wait for more space.
pub(crate) const NEARLY_FULL_BYTES: u64 = 4 << 20;

/// Free space that the file system needs for itself.
const OWN_BYTES: u64 = 1 << 20;

/// The files that fill a disk.
const BALLAST: [&str; 2] = ["ballast-rest", "ballast"];

/// The size of the witness file, which is written without a sync just before a power cut.
const WITNESS_BYTES: u64 = 64 << 10;

/// Writes the witness files, then shuts down each file system without flushing. One process does it
/// all, so that the cuts are nearly simultaneous.
const CUT: &str = "import fcntl,os,struct,sys\n\
                   fds=[os.open(at,os.O_RDONLY) for at in sys.argv[2:]]\n\
                   for at in sys.argv[2:]:\n \
                   with open(at+'/witness','wb') as file: file.write(b'w'*int(sys.argv[1]))\n\
                   for fd in fds: fcntl.ioctl(fd,0x8004587d,struct.pack('I',2))\n";

/// Truncates a file system's loop device after its first blocks (`LOOP_SET_STATUS64`,
/// `lo_sizelimit`).
const SHRINK: &str = "import fcntl,os,struct,sys\n\
                      at='/dev/loop%d'%os.minor(os.stat(sys.argv[1]).st_dev)\n\
                      fd,status=os.open(at,os.O_RDWR),bytearray(232)\n\
                      fcntl.ioctl(fd,0x4c05,status)\n\
                      struct.pack_into('Q',status,32,65536)\n\
                      fcntl.ioctl(fd,0x4c04,status)\n";

#[derive(Debug)]
pub(crate) struct Disks {
    at: PathBuf,
    /// Each node's open image file.
    files: RefCell<BTreeMap<u64, File>>,
}

impl Disks {
    /// Prepares the directory in which the disks are mounted. Needs permission to mount.
    pub(crate) fn create(at: PathBuf) -> anyhow::Result<Self> {
        std::fs::create_dir_all(&at)?;
        let disks = Self { at, files: RefCell::default() };
        let at = text(&disks.at);
        // Nodes have their own mount namespaces, so an unmount must propagate to them.
        run(&["mount", "--bind", &at, &at])?;
        run(&["mount", "--make-shared", &at])?;
        Ok(disks)
    }

    /// Gives a node a new, empty disk, unless it has one.
    pub(crate) fn give(&self, node: u64) -> anyhow::Result<()> {
        if self.files.borrow().contains_key(&node) {
            return Ok(());
        }
        let image = self.image(node);
        File::create(&image)?.set_len(DISK_BYTES)?;
        run(&["mkfs.ext4", "-q", "-m", "0", &text(&image)])?;
        std::fs::create_dir_all(self.disk(node))?;
        self.mount(node)
    }

    pub(crate) fn data(&self, node: u64) -> PathBuf {
        self.disk(node).join("data")
    }

    /// Cuts the power of these nodes' disks at once. Returns the size of the unsynced witness on
    /// each.
    pub(crate) fn cut_power(&self, nodes: &[u64]) -> anyhow::Result<u64> {
        let bytes = WITNESS_BYTES.to_string();
        let disks: Vec<String> = nodes.iter().map(|node| text(&self.disk(*node))).collect();
        let mut words = vec!["python3", "-c", CUT, &bytes];
        words.extend(disks.iter().map(String::as_str));
        run(&words).context("cutting the power")?;
        Ok(WITNESS_BYTES)
    }

    /// Makes a node's disk accept writes but fail every sync.
    pub(crate) fn fail_syncs(&self, node: u64) -> anyhow::Result<()> {
        run(&["python3", "-c", SHRINK, &text(&self.disk(node))]).context("making syncs fail")?;
        Ok(())
    }

    /// Restores a disk after a power cut or a failure, and returns how many bytes of the witness
    /// survived. The disk must not be in use.
    pub(crate) fn come_back(&self, node: u64) -> anyhow::Result<u64> {
        let image = self.image(node);
        {
            let files = self.files.borrow();
            let file = files.get(&node).context("the node has no disk")?;
            let nameless = format!("/proc/{}/fd/{}", std::process::id(), file.as_raw_fd());
            copy_image(Path::new(&nameless), &image)?;
        }
        run(&["umount", "--lazy", &text(&self.disk(node))])?;
        self.mount(node)?;
        // An earlier removal of the ballast may not have been durable.
        self.make_room(node)?;
        let witness = self.disk(node).join("witness");
        let left = std::fs::read(&witness).unwrap_or_default();
        // The witness may not have survived.
        let _ = std::fs::remove_file(&witness);
        Ok(u64::try_from(left.iter().filter(|byte| **byte == b'w').count())?)
    }

    /// Fills a node's disk until `leave` bytes are free, and returns the actual free space.
    pub(crate) fn fill(&self, node: u64, leave: u64) -> anyhow::Result<u64> {
        let taken = self.free(node)?.saturating_sub(leave.max(OWN_BYTES));
        let [rest, ballast] = BALLAST.map(|name| self.disk(node).join(name));
        run(&["fallocate", "--length", &taken.to_string(), &text(&ballast)])?;
        if leave == 0 {
            let rest = File::create(rest)?;
            let full = std::io::copy(&mut std::io::repeat(7), &mut &rest);
            anyhow::ensure!(full.is_err(), "the disk did not fill up");
            // Force the allocation of the buffered data. The sync is expected to fail for lack of
            // space.
            drop(rest.sync_all());
        }
        self.free(node)
    }

    /// Removes the ballast.
    pub(crate) fn make_room(&self, node: u64) -> anyhow::Result<()> {
        for ballast in BALLAST {
            let ballast = self.disk(node).join(ballast);
            if ballast.exists() {
                std::fs::remove_file(ballast).context("removing the ballast")?;
            }
        }
        Ok(())
    }

    /// Copies all nodes' data to `to`, so that it outlives the disks.
    pub(crate) fn keep(&self, to: &Path) -> anyhow::Result<()> {
        for node in self.files.borrow().keys() {
            let data = self.data(*node);
            if data.exists() {
                run(&["cp", "-a", &text(&data), &text(&to.join(format!("n{node}")))])?;
            }
        }
        Ok(())
    }

    fn free(&self, node: u64) -> anyhow::Result<u64> {
        free(&self.disk(node))
    }

    /// Mounts a node's image, and unlinks it.
    fn mount(&self, node: u64) -> anyhow::Result<()> {
        let image = self.image(node);
        // The sparse image grows as it is written. If the host ran out of space, that would be an
        // unplanned disk fault.
        let room = free(&self.at)?;
        anyhow::ensure!(room >= DISK_BYTES, "{room} bytes are left for a disk of {DISK_BYTES}");
        let file = File::open(&image)?;
        run(&["mount", "-o", "loop", &text(&image), &text(&self.disk(node))])?;
        std::fs::remove_file(&image)?;
        self.files.borrow_mut().insert(node, file);
        Ok(())
    }

    fn image(&self, node: u64) -> PathBuf {
        self.at.join(format!("n{node}.img"))
    }

    fn disk(&self, node: u64) -> PathBuf {
        self.at.join(format!("n{node}"))
    }
}

impl Drop for Disks {
    fn drop(&mut self) {
        for node in self.files.borrow().keys() {
            // A mount that cannot be removed here disappears with the tester's mount namespace.
            let _ = works(&["umount", "--lazy", &text(&self.disk(*node))]);
        }
        let _ = works(&["umount", "--lazy", &text(&self.at)]);
        let _ = std::fs::remove_dir_all(&self.at);
    }
}

/// The free bytes of the file system that contains `at`.
fn free(at: &Path) -> anyhow::Result<u64> {
    let stat = rustix::fs::statvfs(at).context("reading the free space")?;
    Ok(stat.f_bavail.saturating_mul(stat.f_frsize))
}

/// Copies an image atomically.
fn copy_image(from: &Path, to: &Path) -> anyhow::Result<()> {
    let len = |file: &Path| std::fs::metadata(file).map(|about| about.len());
    copy(&["cp", "--sparse=always"], from, to, |part| {
        let copied = len(part)?;
        anyhow::ensure!(copied == DISK_BYTES, "{copied} bytes of {DISK_BYTES} were copied");
        Ok(())
    })
}

/// Copies a directory atomically. An error is a failure of the test bed.
pub(crate) fn copy_dir(from: &Path, to: &Path) -> anyhow::Result<()> {
    copy(&["cp", "-aT"], from, to, |_| Ok(()))
}

/// Copies with `command` to a temporary name and then renames it, so that a partial copy is never
/// taken for a disk.
fn copy(
    command: &[&str],
    from: &Path,
    to: &Path,
    is_whole: impl FnOnce(&Path) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let part = to.with_extension("part");
    let copied = run(&[command, &[&text(from), &text(&part)]].concat())
        .and_then(|_| is_whole(&part))
        .and_then(|()| std::fs::rename(&part, to).context("renaming a copy"));
    if copied.is_err() {
        // The partial copy may not exist.
        let _ = works(&["rm", "-rf", &text(&part)]);
    }
    copied.with_context(|| format!("copying {}", from.display())).context(TestBedFailed)
}

/// Why disk faults are unavailable, or `None` if they work. `dir` is used for a trial.
pub(crate) fn unavailable(dir: &Path) -> Option<String> {
    let tools = ["mkfs.ext4", "mount", "umount", "fallocate", "python3"];
    let missing: Vec<&str> = tools.into_iter().filter(|tool| !works(&["which", tool])).collect();
    if !missing.is_empty() {
        return Some(format!("missing tools: {}", missing.join(", ")));
    }
    if !rustix::process::geteuid().is_root() {
        return Some("only root may mount disks".to_owned());
    }
    let tried = || {
        let disks = Disks::create(dir.join("disks"))?;
        disks.give(0)?;
        disks.cut_power(&[0])?;
        disks.come_back(0)
    };
    tried().err().map(|why| format!("cannot create a disk: {why:#}"))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::FileExt as _;

    use super::*;

    /// A write is accepted and its sync fails. Data that was synced earlier survives.
    #[test]
    #[ignore = "needs root, mkfs.ext4 and loop devices; run by `make ignored`"]
    fn a_disk_takes_writes_that_it_cannot_sync() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(unavailable(dir.path()), None);
        let disks = Disks::create(dir.path().join("disks")).unwrap();
        disks.give(1).unwrap();
        let path = disks.disk(1).join("file");
        std::fs::write(&path, [7; 8_192]).unwrap();
        let file = File::options().write(true).open(&path).unwrap();
        file.sync_all().unwrap();
        disks.fail_syncs(1).unwrap();
        file.write_all_at(b"late", 5_000).unwrap();
        assert!(file.sync_data().is_err(), "it cannot be synced");
        disks.come_back(1).unwrap();
        assert_eq!(std::fs::read(&path).unwrap(), [7; 8_192]);
    }

    /// A power cut just after the ballast is removed brings the ballast back, so recovery must
    /// remove it again.
    #[test]
    #[ignore = "needs root, mkfs.ext4 and loop devices; run by `make ignored`"]
    fn a_power_cut_does_not_bring_the_ballast_back() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(unavailable(dir.path()), None);
        let disks = Disks::create(dir.path().join("disks")).unwrap();
        disks.give(1).unwrap();
        disks.fill(1, NEARLY_FULL_BYTES).unwrap();
        run(&["sync", "--file-system", &text(&disks.disk(1))]).unwrap();
        disks.make_room(1).unwrap();
        disks.cut_power(&[1]).unwrap();
        disks.come_back(1).unwrap();
        assert!(disks.free(1).unwrap() > DISK_BYTES / 2, "{:?}", disks.free(1));
    }

    /// A truncated image is refused, and a failed copy leaves no file.
    #[test]
    fn an_incomplete_copy_is_a_failure_of_the_test_bed() {
        let dir = tempfile::tempdir().unwrap();
        let (short, image) = (dir.path().join("short"), dir.path().join("n1.img"));
        std::fs::write(&short, [1; 4_096]).unwrap();
        let why = copy_image(&short, &image).unwrap_err();
        assert!(why.is::<TestBedFailed>(), "{why:#}");
        assert!(format!("{why:#}").contains("4096 bytes of"), "{why:#}");
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 1, "nothing is left of it");
        File::create(&short).unwrap().set_len(DISK_BYTES).unwrap();
        copy_image(&short, &image).unwrap();
        assert_eq!(std::fs::metadata(&image).unwrap().len(), DISK_BYTES);
    }

    #[test]
    #[ignore = "needs root, mkfs.ext4 and loop devices; run by `make ignored`"]
    fn a_disk_is_copied_and_put_back() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(unavailable(dir.path()), None);
        let disks = Disks::create(dir.path().join("disks")).unwrap();
        disks.give(1).unwrap();
        let (data, old) = (disks.data(1), disks.disk(1).join("old"));
        std::fs::create_dir(&data).unwrap();
        std::fs::write(data.join("log"), vec![7; 8 << 20]).unwrap();
        disks.fill(1, NEARLY_FULL_BYTES).unwrap();
        let why = copy_dir(&data, &old).unwrap_err();
        assert!(why.is::<TestBedFailed>() && format!("{why:#}").contains("No space"), "{why:#}");
        assert!(!old.exists() && !old.with_extension("part").exists());
        disks.make_room(1).unwrap();
        copy_dir(&data, &old).unwrap();
        assert_eq!(std::fs::read(old.join("log")).unwrap(), vec![7; 8 << 20]);
    }

    /// Synced data survives a power cut, and unsynced data does not. A disk can be filled and freed
    /// again.
    #[test]
    #[ignore = "needs root, mkfs.ext4 and loop devices; run by `make ignored`"]
    fn a_disk_forgets_what_was_not_synced_and_is_full_until_there_is_room() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(unavailable(dir.path()), None);
        let disks = Disks::create(dir.path().join("disks")).unwrap();
        disks.give(1).unwrap();
        let file = disks.disk(1).join("kept");
        std::fs::write(&file, b"kept").unwrap();
        File::open(&file).unwrap().sync_all().unwrap();
        assert_eq!(disks.cut_power(&[1]).unwrap(), WITNESS_BYTES);
        assert!(std::fs::write(disks.disk(1).join("late"), b"late").is_err(), "writes fail");
        assert_eq!(disks.come_back(1).unwrap(), 0, "what was not synced is gone");
        assert_eq!(std::fs::read(&file).unwrap(), b"kept");
        assert!(disks.fill(1, NEARLY_FULL_BYTES).unwrap() < FREE_BYTES_MIN);
        disks.make_room(1).unwrap();
        assert!(disks.fill(1, 0).unwrap() < 64 << 10, "only the file system's reserve is free");
        disks.make_room(1).unwrap();
        assert!(disks.free(1).unwrap() > DISK_BYTES / 2);
        drop(disks);
        let mounts = std::fs::read_to_string("/proc/mounts").unwrap();
        assert!(!mounts.contains(dir.path().to_str().unwrap()), "{mounts}");
    }
}
