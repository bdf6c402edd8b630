//! Disks that can lose their power, fail, and be full: what each node keeps lies in a file system of its own, in a file.
//!
//! When the power of one is cut, the file system itself forgets what was not synced, and takes nothing any more
//! (`EXT4_IOC_SHUTDOWN`). A node that goes on meanwhile has a disk that fails. And the loop device can be made so small that
//! nearly all of the file system lies beyond its end: then writes are taken, and no sync of them succeeds. When the power
//! is back, or the disk works again, what is mounted is a copy of what had reached the file: the kernel may still know the
//! file system that it was.
//!
//! A copy is whole or it is no disk: where one cannot be made, the test bed has failed, and says so.
//!
//! **Invariant:** nothing of it outlives the tester, however that ends. A file has no name any more as soon as it is
//! mounted, its loop device goes with the mount, and the tester has a mount namespace of its own.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs::File;
use std::os::fd::AsRawFd as _;
use std::path::{Path, PathBuf};

use anyhow::Context;

use super::BedFailed;
use super::shell::{run, text, works};

/// How large each is: a run fills a small part of it, and what is never written takes no space.
const DISK_BYTES: u64 = 384 << 20;

/// With less than so many bytes free, a node proposes nothing more.
pub(crate) const FREE_BYTES_MIN: u64 = 8 << 20;

/// What a full disk has left for what is under way: less than nodes want, and enough for their logs. Checkpoints wait
/// until there is more.
pub(crate) const NEARLY_FULL_BYTES: u64 = 4 << 20;

/// A part of what is free the file system needs itself.
const OWN_BYTES: u64 = 1 << 20;

/// What takes up the room of a full disk.
const BALLAST: [&str; 2] = ["ballast-rest", "ballast"];

/// What is written and not synced just before the power is cut.
const WITNESS_BYTES: u64 = 64 << 10;

/// Writes witnesses, then has one file system after the other forget what was not synced, and refuse everything from now
/// on. All in one process, so that hardly any time is between them.
const CUT: &str = "import fcntl,os,struct,sys\n\
                   fds=[os.open(at,os.O_RDONLY) for at in sys.argv[2:]]\n\
                   for at in sys.argv[2:]:\n \
                   with open(at+'/witness','wb') as file: file.write(b'w'*int(sys.argv[1]))\n\
                   for fd in fds: fcntl.ioctl(fd,0x8004587d,struct.pack('I',2))\n";

/// Has a file system's loop device end after its first blocks (`LOOP_SET_STATUS64`, `lo_sizelimit`).
const SHRINK: &str = "import fcntl,os,struct,sys\n\
                      at='/dev/loop%d'%os.minor(os.stat(sys.argv[1]).st_dev)\n\
                      fd,status=os.open(at,os.O_RDWR),bytearray(232)\n\
                      fcntl.ioctl(fd,0x4c05,status)\n\
                      struct.pack_into('Q',status,32,65536)\n\
                      fcntl.ioctl(fd,0x4c04,status)\n";

/// The disks of a run.
#[derive(Debug)]
pub(crate) struct Disks {
    at: PathBuf,
    /// The file of each node's disk.
    files: RefCell<BTreeMap<u64, File>>,
}

impl Disks {
    /// Where they will be; there are none yet.
    ///
    /// # Errors
    /// When this machine, or this user, may not.
    pub(crate) fn create(at: PathBuf) -> anyhow::Result<Self> {
        std::fs::create_dir_all(&at)?;
        let disks = Self { at, files: RefCell::default() };
        let at = text(&disks.at);
        // Nodes have mount namespaces of their own: from there too a disk must go when it is taken away.
        run(&["mount", "--bind", &at, &at])?;
        run(&["mount", "--make-shared", &at])?;
        Ok(disks)
    }

    /// Gives a node a new, empty disk, unless it has one.
    ///
    /// # Errors
    /// When a command fails.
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

    /// Where a node keeps what it knows.
    pub(crate) fn data(&self, node: u64) -> PathBuf {
        self.disk(node).join("data")
    }

    /// Cuts the power of these nodes' disks at once. Gives how many bytes had been written to each that were not synced.
    ///
    /// # Errors
    /// When it cannot be cut.
    pub(crate) fn cut_power(&self, nodes: &[u64]) -> anyhow::Result<u64> {
        let bytes = WITNESS_BYTES.to_string();
        let disks: Vec<String> = nodes.iter().map(|node| text(&self.disk(*node))).collect();
        let mut words = vec!["python3", "-c", CUT, &bytes];
        words.extend(disks.iter().map(String::as_str));
        run(&words).context("cutting the power")?;
        Ok(WITNESS_BYTES)
    }

    /// From now on a node's disk takes writes, and no sync of them succeeds.
    ///
    /// # Errors
    /// When it cannot be done.
    pub(crate) fn fail_syncs(&self, node: u64) -> anyhow::Result<()> {
        run(&["python3", "-c", SHRINK, &text(&self.disk(node))]).context("making syncs fail")?;
        Ok(())
    }

    /// The power is there again, or the disk works. Gives how many bytes of what was written last are left. Nobody may use the disk meanwhile.
    ///
    /// # Errors
    /// When it cannot be mounted any more.
    pub(crate) fn come_back(&self, node: u64) -> anyhow::Result<u64> {
        let image = self.image(node);
        {
            let files = self.files.borrow();
            let file = files.get(&node).context("it has no disk")?;
            let nameless = format!("/proc/{}/fd/{}", std::process::id(), file.as_raw_fd());
            copy_image(Path::new(&nameless), &image)?;
        }
        run(&["umount", "--lazy", &text(&self.disk(node))])?;
        self.mount(node)?;
        // That there was room again had perhaps not reached the file.
        self.make_room(node)?;
        let witness = self.disk(node).join("witness");
        let left = std::fs::read(&witness).unwrap_or_default();
        // Where it never became durable there is nothing to remove.
        let _ = std::fs::remove_file(&witness);
        Ok(u64::try_from(left.iter().filter(|byte| **byte == b'w').count())?)
    }

    /// Takes all but so many bytes of what is free on a node's disk; all of them, when none is to be left. Gives how many
    /// are free then.
    ///
    /// # Errors
    /// When they cannot be taken.
    pub(crate) fn fill(&self, node: u64, leave: u64) -> anyhow::Result<u64> {
        let taken = self.free(node)?.saturating_sub(leave.max(OWN_BYTES));
        let [rest, ballast] = BALLAST.map(|name| self.disk(node).join(name));
        run(&["fallocate", "--length", &taken.to_string(), &text(&ballast)])?;
        if leave == 0 {
            let rest = File::create(rest)?;
            let full = std::io::copy(&mut std::io::repeat(7), &mut &rest);
            anyhow::ensure!(full.is_err(), "a disk without end");
            // What is not on it yet must have its place too; that there is none for all of it is what is wanted.
            drop(rest.sync_all());
        }
        self.free(node)
    }

    /// There is room again.
    ///
    /// # Errors
    /// When what took it cannot be removed.
    pub(crate) fn make_room(&self, node: u64) -> anyhow::Result<()> {
        for ballast in BALLAST {
            let ballast = self.disk(node).join(ballast);
            if ballast.exists() {
                std::fs::remove_file(ballast).context("removing the ballast")?;
            }
        }
        Ok(())
    }

    /// Copies what all nodes keep to where it stays when the disks are gone.
    ///
    /// # Errors
    /// When a disk cannot be read.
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

    /// Mounts a node's image, which has no name from then on.
    fn mount(&self, node: u64) -> anyhow::Result<()> {
        let image = self.image(node);
        // What has never been written takes its place when it is: without one, a disk would fail that nobody made fail.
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
            // What cannot be taken away here goes with the tester's mount namespace.
            let _ = works(&["umount", "--lazy", &text(&self.disk(*node))]);
        }
        let _ = works(&["umount", "--lazy", &text(&self.at)]);
        let _ = std::fs::remove_dir_all(&self.at);
    }
}

/// What is free where this lies.
fn free(at: &Path) -> anyhow::Result<u64> {
    let stat = rustix::fs::statvfs(at).context("asking what is free")?;
    Ok(stat.f_bavail.saturating_mul(stat.f_frsize))
}

/// Copies an image, whole or not at all.
fn copy_image(from: &Path, to: &Path) -> anyhow::Result<()> {
    let len = |file: &Path| std::fs::metadata(file).map(|about| about.len());
    copy(&["cp", "--sparse=always"], (from, to), |part| {
        let copied = len(part)?;
        anyhow::ensure!(copied == DISK_BYTES, "{copied} bytes of {DISK_BYTES} were copied");
        Ok(())
    })
}

/// Copies a directory, whole or not at all.
///
/// # Errors
/// When there is no room for all of it: the test bed has failed.
pub(crate) fn copy_dir(from: &Path, to: &Path) -> anyhow::Result<()> {
    copy(&["cp", "-aT"], (from, to), |_| Ok(()))
}

/// Copies with a command. What was copied has its name only once it is all there: half a disk must never be taken for one.
fn copy(
    command: &[&str],
    (from, to): (&Path, &Path),
    is_whole: impl FnOnce(&Path) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let part = to.with_extension("part");
    let copied = run(&[command, &[&text(from), &text(&part)]].concat())
        .and_then(|_| is_whole(&part))
        .and_then(|()| std::fs::rename(&part, to).context("naming a copy"));
    if copied.is_err() {
        // It may not even have begun.
        let _ = works(&["rm", "-rf", &text(&part)]);
    }
    copied.with_context(|| format!("copying {}", from.display())).context(BedFailed)
}

/// Why there can be no such disks, in words; `None` when there can. `dir` is where some would be.
pub(crate) fn obstacle(dir: &Path) -> Option<String> {
    let tools = ["mkfs.ext4", "mount", "umount", "fallocate", "python3"];
    let missing: Vec<&str> = tools.into_iter().filter(|tool| !works(&["which", tool])).collect();
    if !missing.is_empty() {
        return Some(format!("no {} here", missing.join(", ")));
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
    tried().err().map(|why| format!("no disk can be made here: {why:#}"))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::FileExt as _;

    use super::*;

    /// A write is taken and its sync fails, and what was synced before is there when the disk works again.
    #[test]
    #[ignore = "needs root, mkfs.ext4 and loop devices; run by `make ignored`"]
    fn a_disk_takes_writes_that_it_cannot_sync() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(obstacle(dir.path()), None);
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

    /// The power is cut just after a full disk has room again: what was removed is there again, and must go again.
    #[test]
    #[ignore = "needs root, mkfs.ext4 and loop devices; run by `make ignored`"]
    fn a_disk_whose_power_was_cut_is_not_full_of_what_filled_it_before() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(obstacle(dir.path()), None);
        let disks = Disks::create(dir.path().join("disks")).unwrap();
        disks.give(1).unwrap();
        disks.fill(1, NEARLY_FULL_BYTES).unwrap();
        run(&["sync", "--file-system", &text(&disks.disk(1))]).unwrap();
        disks.make_room(1).unwrap();
        disks.cut_power(&[1]).unwrap();
        disks.come_back(1).unwrap();
        assert!(disks.free(1).unwrap() > DISK_BYTES / 2, "{:?}", disks.free(1));
    }

    /// Half an image is no disk, and a copy for which there is no room leaves nothing.
    #[test]
    fn a_copy_is_whole_or_it_is_the_beds_own_failure() {
        let dir = tempfile::tempdir().unwrap();
        let (short, image) = (dir.path().join("short"), dir.path().join("n1.img"));
        std::fs::write(&short, [1; 4_096]).unwrap();
        let why = copy_image(&short, &image).unwrap_err();
        assert!(why.is::<BedFailed>(), "{why:#}");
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
        assert_eq!(obstacle(dir.path()), None);
        let disks = Disks::create(dir.path().join("disks")).unwrap();
        disks.give(1).unwrap();
        let (data, old) = (disks.data(1), disks.disk(1).join("old"));
        std::fs::create_dir(&data).unwrap();
        std::fs::write(data.join("log"), vec![7; 8 << 20]).unwrap();
        disks.fill(1, NEARLY_FULL_BYTES).unwrap();
        let why = copy_dir(&data, &old).unwrap_err();
        assert!(why.is::<BedFailed>() && format!("{why:#}").contains("No space"), "{why:#}");
        assert!(!old.exists() && !old.with_extension("part").exists());
        disks.make_room(1).unwrap();
        copy_dir(&data, &old).unwrap();
        assert_eq!(std::fs::read(old.join("log")).unwrap(), vec![7; 8 << 20]);
    }

    /// What was synced is there when the power is back, what was not is gone; a full disk takes nothing, until there is
    /// room.
    #[test]
    #[ignore = "needs root, mkfs.ext4 and loop devices; run by `make ignored`"]
    fn a_disk_forgets_what_was_not_synced_and_is_full_until_there_is_room() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(obstacle(dir.path()), None);
        let disks = Disks::create(dir.path().join("disks")).unwrap();
        disks.give(1).unwrap();
        let file = disks.disk(1).join("kept");
        std::fs::write(&file, b"kept").unwrap();
        File::open(&file).unwrap().sync_all().unwrap();
        assert_eq!(disks.cut_power(&[1]).unwrap(), WITNESS_BYTES);
        assert!(std::fs::write(disks.disk(1).join("late"), b"late").is_err(), "it takes nothing");
        assert_eq!(disks.come_back(1).unwrap(), 0, "what was not synced is gone");
        assert_eq!(std::fs::read(&file).unwrap(), b"kept");
        assert!(disks.fill(1, NEARLY_FULL_BYTES).unwrap() < FREE_BYTES_MIN);
        disks.make_room(1).unwrap();
        assert!(
            disks.fill(1, 0).unwrap() < 64 << 10,
            "but for what the file system keeps to itself"
        );
        disks.make_room(1).unwrap();
        assert!(disks.free(1).unwrap() > DISK_BYTES / 2);
        drop(disks);
        let mounts = std::fs::read_to_string("/proc/mounts").unwrap();
        assert!(!mounts.contains(dir.path().to_str().unwrap()), "{mounts}");
    }
}
