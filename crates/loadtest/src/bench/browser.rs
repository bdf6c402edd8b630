//! `--open`: opens a run's report in a browser.

use std::ffi::OsString;
use std::path::Path;
use std::process::{Command, Stdio};

use app::output::Screen;

/// Opens a page, or prints its path if that fails. It does not wait, because a browser may keep
/// running.
pub(super) fn open(page: &Path, screen: Screen) {
    let page = std::path::absolute(page).unwrap_or_else(|_| page.to_owned());
    let path = page.display();
    let Some(program) = program(|name| std::env::var_os(name)) else {
        screen.warn(format_args!("no browser found; the report is {path}"));
        return;
    };
    let mut command = Command::new(&program);
    command.arg(&page).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    if let Err(why) = command.spawn() {
        screen.warn(format_args!("{}: {why}; the report is {path}", program.display()));
    }
}

/// The program in `BROWSER`, or else the desktop's default opener if there is a desktop.
fn program(variable: impl Fn(&str) -> Option<OsString>) -> Option<OsString> {
    let set = |name: &str| variable(name).filter(|value| !value.is_empty());
    if cfg!(target_os = "macos") {
        return set("BROWSER").or_else(|| Some(OsString::from("open")));
    }
    let has_desktop = set("DISPLAY").is_some() || set("WAYLAND_DISPLAY").is_some();
    set("BROWSER").or_else(|| has_desktop.then(|| OsString::from("xdg-open")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chosen(variables: &[(&str, &str)]) -> Option<OsString> {
        program(|name| {
            let found = variables.iter().find(|(set, _)| *set == name);
            found.map(|(_, value)| OsString::from(*value))
        })
    }

    #[test]
    fn a_browser_is_the_one_that_is_named_or_the_desktops() {
        assert_eq!(chosen(&[("DISPLAY", ":0"), ("BROWSER", "firefox")]).unwrap(), "firefox");
        assert_eq!(chosen(&[("WAYLAND_DISPLAY", "w"), ("BROWSER", "")]).unwrap(), "xdg-open");
        assert_eq!(chosen(&[("DISPLAY", "")]), None);
    }
}
