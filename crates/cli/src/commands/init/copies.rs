//! Keeps the hosts' folders current when a command changes a file, where they have a copy of it and no link.

use std::fs;
use std::path::{Path, PathBuf};

use super::folder::{CERTS, HOSTS, TOPOLOGY};
use app::exit::Failure;
use app::output::Screen;
use app::{input, replace_file};

/// Replaces every host's copy of a file in a folder that `paycore init` wrote. Does nothing for a file elsewhere.
///
/// Another file that differs from its original gets a warning only, because the operator may have edited the copy.
pub(in crate::commands) fn refresh(original: &Path, screen: &Screen) -> Result<(), Failure> {
    let failed = |why| Failure::io(original.display(), &why);
    let path = std::path::absolute(original).map_err(failed)?;
    let is_root = |folder: &&Path| folder.join(TOPOLOGY).is_file() && folder.join(HOSTS).is_dir();
    let Some(root) = path.ancestors().skip(1).take(2).find(is_root) else { return Ok(()) };
    let name = path.strip_prefix(root).unwrap_or(&path);
    let text = input::read_text(&path).map_err(failed)?;
    let hosts = fs::read_dir(root.join(HOSTS)).map_err(|why| Failure::io(HOSTS, &why))?;
    let mut hosts: Vec<PathBuf> = hosts.flatten().map(|host| host.path()).collect();
    hosts.sort();
    for host in hosts.iter().filter(|host| is_copy(&host.join(name))) {
        replace_file::write(&host.join(name), &text)?;
        screen.say(format_args!("updated {}", host.join(name).display()));
        for other in installed_with(name) {
            let (copy, original) = (host.join(&other), root.join(&other));
            if fs::read(&copy).ok() != fs::read(&original).ok() {
                screen.warn(format_args!(
                    "{} differs from {}; copy the right one there before you run `install`",
                    copy.display(),
                    original.display()
                ));
            }
        }
    }
    Ok(())
}

fn is_copy(path: &Path) -> bool {
    path.is_file() && !path.is_symlink()
}

/// The files that must match a file for a host to start with it.
fn installed_with(name: &Path) -> Vec<PathBuf> {
    let mut files = vec![PathBuf::from(TOPOLOGY)];
    if name.starts_with(CERTS) {
        files.push(Path::new(CERTS).join("ca.pem"));
    }
    files
}
