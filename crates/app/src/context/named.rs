//! Named contexts: one context file for each cluster, and the choice among them.
//!
//! The context `NAME` is `contexts/NAME.toml` beside the user's settings, and `current-context` holds the name in use.
//! `default` is `context.toml`. A context may be a symbolic link, as those of `paycore init` are, so its key stays in one place.

use std::fs;
use std::io::{self, ErrorKind, IsTerminal as _};
use std::os::unix::fs::{DirBuilderExt as _, symlink};
use std::path::{Path, PathBuf};

use super::Target;
use crate::exit::Failure;
use crate::replace_file;

/// The name of `context.toml`.
pub const DEFAULT: &str = "default";

/// The same limit as for a cluster's name.
const NAME_BYTES_MAX: usize = 63;

#[derive(Clone, Debug)]
pub struct Contexts {
    home: PathBuf,
}

impl Contexts {
    pub fn of_user() -> Result<Self, Failure> {
        crate::config::config_home().map(|home| Self { home }).ok_or_else(|| {
            Failure::config("cannot locate the named contexts: no home directory")
                .with_hint("set HOME or XDG_CONFIG_HOME")
        })
    }

    /// The context that a command uses: the one named by `--context`, or else the current one
    /// unless `PAYCORE_CONTEXT` names a file. `None` means that [`super::path`] applies.
    pub fn selected(flag: Option<&str>) -> Result<Option<String>, Failure> {
        if flag.is_some() || super::path_in_environment().is_some() {
            return Ok(flag.map(str::to_owned));
        }
        Self::of_user().map_or(Ok(None), |contexts| contexts.current())
    }

    /// The name that [`Self::switch_to`] stored, unless it is the default.
    pub fn current(&self) -> Result<Option<String>, Failure> {
        let file = self.current_file();
        if !file.exists() {
            return Ok(None);
        }
        let text =
            crate::input::read_text(&file).map_err(|why| Failure::io(file.display(), &why))?;
        Ok(Some(text.trim().to_owned()).filter(|name| !name.is_empty() && name != DEFAULT))
    }

    /// Switches as the user's explicit choice, which scripts in other sessions must not follow.
    pub fn choose(&self, name: &str) -> Result<(), Failure> {
        self.find(name)?;
        self.create_directory()?;
        replace_file::write(&self.chooser_file(), &session().unwrap_or_default())?;
        self.switch_to(name)
    }

    /// Refuses a command that has no terminal and names no context, if another session has chosen the current one. Otherwise a
    /// switch by hand would send a scheduled job to another cluster.
    pub(crate) fn check_chosen_here(flag: Option<&str>) -> Result<(), Failure> {
        let is_named = flag.is_some() || super::path_in_environment().is_some();
        if is_named || io::stdin().is_terminal() || io::stderr().is_terminal() {
            return Ok(());
        }
        let Ok(contexts) = Self::of_user() else { return Ok(()) };
        let Ok(chooser) = crate::input::read_text(&contexts.chooser_file()) else { return Ok(()) };
        if session() == Some(chooser) || contexts.names()?.len() == 1 {
            return Ok(());
        }
        let name = contexts.current()?.unwrap_or_else(|| DEFAULT.to_owned());
        Err(Failure::usage(format!(
            "this command has no terminal and names no context, and another session has switched to `{name}`"
        ))
        .with_hint("pass --context NAME, or set PAYCORE_CONTEXT"))
    }

    /// All names: the default first, then the others in order.
    pub fn names(&self) -> Result<Vec<String>, Failure> {
        let directory = self.directory();
        let entries = match directory.read_dir() {
            Err(why) if why.kind() == ErrorKind::NotFound => None,
            entries => Some(entries.map_err(|why| Failure::io(directory.display(), &why))?),
        };
        let files = entries.into_iter().flatten().flatten().map(|entry| entry.file_name());
        let mut names: Vec<String> =
            files.filter_map(|file| Some(file.to_str()?.strip_suffix(".toml")?.into())).collect();
        names.sort();
        names.insert(0, DEFAULT.to_owned());
        Ok(names)
    }

    /// The file of an existing context.
    ///
    /// # Errors
    /// When there is no such context, or its link leads nowhere. Falling back could send a payment to the wrong cluster.
    pub fn find(&self, name: &str) -> Result<PathBuf, Failure> {
        let file = self.file(name)?;
        if name == DEFAULT || file.exists() {
            return Ok(file);
        }
        Err(match file.read_link() {
            Ok(gone) => Failure::config(format!("context `{name}`: {} is gone", gone.display()))
                .with_hint(format!("put it back, or run `paycore context remove {name}`")),
            Err(_) => unknown(name),
        })
    }

    pub fn switch_to(&self, name: &str) -> Result<(), Failure> {
        self.find(name)?;
        self.create_directory()?;
        replace_file::write(&self.current_file(), &format!("{name}\n"))
    }

    pub fn add(&self, name: &str, target: &Target) -> Result<(), Failure> {
        let file = self.file(name)?;
        self.create_directory()?;
        let _lock = replace_file::lock(&self.current_file())?;
        if name == DEFAULT || file.symlink_metadata().is_ok() {
            return Err(taken(name));
        }
        target.write(&file)
    }

    /// Gives a name to the context file at an absolute path, and returns whether the name is new.
    ///
    /// # Errors
    /// When the name stands for another file, or the link cannot be created.
    pub fn link(&self, name: &str, context: &Path) -> Result<bool, Failure> {
        let file = self.file(name)?;
        if name == DEFAULT {
            return Err(taken(name));
        }
        self.create_directory()?;
        match symlink(context, &file) {
            Ok(()) => Ok(true),
            Err(_) if file.read_link().is_ok_and(|linked| linked == context) => Ok(false),
            Err(why) if why.kind() == ErrorKind::AlreadyExists => Err(taken(name)),
            Err(why) => Err(Failure::io(file.display(), &why)),
        }
    }

    /// Deletes a context, or only its link. If it was the current one, the default becomes current.
    ///
    /// # Errors
    /// When there is no such context, or it cannot be deleted.
    pub fn remove(&self, name: &str) -> Result<(), Failure> {
        if name == DEFAULT {
            return Err(Failure::usage("the context `default` cannot be removed"));
        }
        let file = self.file(name)?;
        fs::remove_file(&file).map_err(|why| match why.kind() {
            ErrorKind::NotFound => unknown(name),
            _ => Failure::io(file.display(), &why),
        })?;
        drop(fs::remove_file(super::labels::path(&file)));
        if self.current()?.as_deref() == Some(name) {
            self.choose(DEFAULT)?;
        }
        Ok(())
    }

    fn file(&self, name: &str) -> Result<PathBuf, Failure> {
        let is_plain = name.bytes().all(|b| b.is_ascii_alphanumeric() || b"-_".contains(&b));
        if !is_plain || !(1..=NAME_BYTES_MAX).contains(&name.len()) {
            return Err(Failure::usage(format!("`{name}` is not a valid context name"))
                .with_hint(format!("use 1 to {NAME_BYTES_MAX} letters, digits, `-` or `_`")));
        }
        Ok(match name {
            DEFAULT => self.home.join("context.toml"),
            _ => self.directory().join(format!("{name}.toml")),
        })
    }

    fn directory(&self) -> PathBuf {
        self.home.join("contexts")
    }

    fn current_file(&self) -> PathBuf {
        self.home.join("current-context")
    }

    /// Holds the session that last ran `context use`. Released CLIs take all of `current-context` for the name.
    fn chooser_file(&self) -> PathBuf {
        self.home.join("current-context.session")
    }

    fn create_directory(&self) -> Result<(), Failure> {
        let directory = self.directory();
        let created = fs::DirBuilder::new().recursive(true).mode(0o700).create(&directory);
        created.map_err(|why| Failure::io(directory.display(), &why))
    }
}

/// The id of this process's session. `getsid` is no use in a container, where the id can be 0.
fn session() -> Option<String> {
    let stat = crate::input::read_text(Path::new("/proc/self/stat")).ok()?;
    // After the program's name come the state, the parent, the group and the session.
    stat.rsplit_once(") ")?.1.split(' ').nth(3).map(str::to_owned)
}

fn unknown(name: &str) -> Failure {
    Failure::config(format!("there is no context `{name}`")).with_hint(
        "`paycore context list` shows the contexts, and `paycore context use` selects one",
    )
}

fn taken(name: &str) -> Failure {
    Failure::usage(format!("the context `{name}` already exists"))
        .with_hint(format!("choose another name, or run `paycore context remove {name}`"))
}
