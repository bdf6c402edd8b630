//! Keyboard input for the live view. While requests are sent, the terminal has line buffering and
//! echo turned off.
//!
//! The terminal is restored when the [`Keyboard`] is dropped, which also happens on an error,
//! SIGINT and SIGTERM. A panic hook restores it too, because a release build aborts without
//! unwinding. The suspend and quit keys are disabled, because they would skip the restore.

use std::fs::File;
use std::io::Read;
use std::os::fd::AsFd;
use std::time::Duration;

use rustix::process::getpgrp;
use rustix::termios::{
    LocalModes, OptionalActions, SpecialCodeIndex, Termios, tcgetattr, tcgetpgrp, tcsetattr,
};
use tokio::sync::Notify;

use super::load::SharedLoad;
use super::steering::Press;

/// The polling interval. A thread that blocked on a read could not be stopped.
const LOOK_AFTER: Duration = Duration::from_millis(50);

/// `_POSIX_VDISABLE`, which turns a special key off.
const DISABLED: u8 = if cfg!(target_os = "linux") { 0 } else { 0xff };

/// A terminal in non-canonical mode.
#[derive(Debug)]
pub(super) struct Keyboard {
    terminal: File,
    /// The original settings.
    found: Termios,
}

impl Keyboard {
    /// Opens standard input if it is a terminal and this process is in the foreground. A background
    /// process would be stopped for accessing it.
    pub(super) fn open() -> Option<Self> {
        let terminal = File::from(std::io::stdin().as_fd().try_clone_to_owned().ok()?);
        if tcgetpgrp(&terminal).ok()? != getpgrp() {
            return None;
        }
        let keyboard = Self::of(terminal)?;
        let (found, earlier) = (keyboard.found.clone(), std::panic::take_hook());
        std::panic::set_hook(Box::new(move |panic| {
            put_back(std::io::stdin(), &found);
            earlier(panic);
        }));
        Some(keyboard)
    }

    fn of(terminal: File) -> Option<Self> {
        let found = tcgetattr(&terminal).ok()?;
        let mut keys = found.clone();
        keys.local_modes.remove(LocalModes::ICANON | LocalModes::ECHO);
        // Make reads non-blocking, and disable the suspend and quit keys.
        keys.special_codes[SpecialCodeIndex::VMIN] = 0;
        keys.special_codes[SpecialCodeIndex::VTIME] = 0;
        keys.special_codes[SpecialCodeIndex::VSUSP] = DISABLED;
        keys.special_codes[SpecialCodeIndex::VQUIT] = DISABLED;
        // Discard anything typed earlier.
        tcsetattr(&terminal, OptionalActions::Flush, &keys).ok()?;
        Some(Self { terminal, found })
    }

    /// The keys pressed since the last call.
    fn pressed(&mut self) -> Vec<Press> {
        let mut keys = [0_u8; 16];
        let count = self.terminal.read(&mut keys).unwrap_or(0);
        keys.into_iter().take(count).filter_map(press).collect()
    }
}

impl Drop for Keyboard {
    fn drop(&mut self) {
        put_back(&self.terminal, &self.found);
    }
}

/// Applies key presses to the run until it is dropped. The fault key wakes the fault injector, and
/// is ignored while a killed node is down.
pub(super) async fn listen(keyboard: Option<Keyboard>, load: &SharedLoad, fault: &Notify) {
    let Some(mut keyboard) = keyboard else { return std::future::pending().await };
    loop {
        tokio::time::sleep(LOOK_AFTER).await;
        for press in keyboard.pressed() {
            if load.lock().gives_up().is_some() {
                // No new requests are sent, so there is nothing left to steer.
                break;
            }
            if press == Press::Fault {
                fault.notify_waiters();
            } else {
                load.lock().steer(press);
            }
        }
    }
}

const fn press(key: u8) -> Option<Press> {
    match key {
        b'f' => Some(Press::Fault),
        b'p' => Some(Press::Pause),
        b'+' | b'=' => Some(Press::Faster),
        b'-' => Some(Press::Slower),
        b'q' => Some(Press::Stop),
        _ => None,
    }
}

fn put_back(terminal: impl AsFd, found: &Termios) {
    // This fails only if the terminal is gone.
    let _ = tcsetattr(terminal, OptionalActions::Now, found);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_terminal_is_restored_and_a_file_is_refused() {
        assert!(Keyboard::of(tempfile::tempfile().unwrap()).is_none());
        let terminal = File::options().read(true).write(true).open("/dev/ptmx").unwrap();
        let modes = || {
            let now = tcgetattr(&terminal).unwrap();
            (now.local_modes, now.special_codes[SpecialCodeIndex::VSUSP])
        };
        let found = modes();
        let keyboard = Keyboard::of(terminal.try_clone().unwrap()).unwrap();
        assert_eq!(modes(), (found.0.difference(LocalModes::ICANON | LocalModes::ECHO), 0));
        assert_ne!(modes(), found);
        drop(keyboard);
        assert_eq!(modes(), found);
    }
}
