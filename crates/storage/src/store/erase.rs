//! Deletes the directory of a shard that the node no longer has.

use std::path::Path;

use super::{Parts, StoreError, current, files};

/// Deletes a shard's directory, which must not be open. Returns whether it existed. It needs no
/// free space.
///
/// `CURRENT` goes first, so what a crash leaves is never taken for a checkpoint.
pub fn erase(parts: &Parts, dir: &Path) -> Result<bool, StoreError> {
    let (files, above) = (&*parts.files, dir.parent().unwrap_or(dir));
    if !files.list(above)?.iter().any(|entry| above.join(&entry.name) == dir) {
        return Ok(false);
    }
    if files.list(dir)?.iter().any(|entry| entry.name == current::NAME) {
        files.remove(&dir.join(current::NAME))?;
        files.sync_dir(dir)?;
    }
    for name in parts.store.list(dir)? {
        if name.starts_with(current::GENERATION_PREFIX) {
            parts.store.remove(&dir.join(name))?;
        }
    }
    for (path, is_dir) in files::walk(files, dir)? {
        if is_dir {
            files.sync_dir(&path)?;
            files.remove_dir(&path)?;
        } else {
            files.remove(&path)?;
        }
    }
    files.sync_dir(above)?;
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::sample::{self, dir, sim_parts, step_of};
    use crate::store::{Fault, Files, Lost, SimFiles};

    fn with_checkpoints() -> SimFiles {
        let disk = SimFiles::default();
        let (checkpoints, _) = sample::open(sim_parts(&disk), &dir()).unwrap();
        for step in 1..=2 {
            sample::write(&checkpoints, step).unwrap();
        }
        disk.after_power_cut(Lost::Nothing)
    }

    #[test]
    fn a_power_cut_leaves_the_whole_state_or_none_and_the_next_call_finishes() {
        for cut_at in 0.. {
            let disk = with_checkpoints();
            disk.set_fault(cut_at, Fault::PowerCut);
            let is_done = erase(&sim_parts(&disk), &dir()).is_ok();
            for lost in [Lost::All, Lost::Nothing, Lost::Older, Lost::Some(1)] {
                let after = disk.after_power_cut(lost);
                if after.list(&dir()).unwrap().iter().any(|entry| entry.name == current::NAME) {
                    let (checkpoints, opened) = sample::open(sim_parts(&after), &dir()).unwrap();
                    assert_eq!(step_of(&checkpoints, &opened), 2, "{cut_at}");
                }
                let has_existed = erase(&sim_parts(&after), &dir()).unwrap();
                assert!(!(is_done && has_existed), "the deletion is durable");
                assert!(after.content().keys().all(|path| !path.starts_with(dir())), "{cut_at}");
            }
            if is_done {
                break;
            }
        }
    }

    #[test]
    fn a_scrub_finds_no_damage_in_a_directory_that_was_closed_and_erased() {
        let disk = with_checkpoints();
        let (checkpoints, _) = sample::open(sim_parts(&disk), &dir()).unwrap();
        checkpoints.close();
        assert!(erase(&sim_parts(&disk), &dir()).unwrap());
        checkpoints.scrub(&mut |_| true).unwrap();
    }
}
