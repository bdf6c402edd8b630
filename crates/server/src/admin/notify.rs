//! systemd notifications (`sd_notify(3)`): ready, stopping, and watchdog pings while the serving
//! thread responds.
//!
//! Each message is one datagram to `NOTIFY_SOCKET`. Without that variable, nothing is sent.

use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

use super::pulse::LivenessProbe;

/// The service manager that started the process, if any.
#[derive(Debug, Default)]
pub struct Supervisor {
    socket: Option<(UnixDatagram, SocketAddr)>,
    /// The longest interval allowed between watchdog pings.
    watchdog: Option<Duration>,
}

impl Supervisor {
    /// A supervisor that ignores all notifications.
    pub fn none() -> Self {
        Self::default()
    }

    /// Reads systemd's environment variables.
    pub(crate) fn of_environment() -> Self {
        let Some(path) = std::env::var_os("NOTIFY_SOCKET") else { return Self::none() };
        let socket = open(path.as_bytes())
            .inspect_err(|why| tracing::warn!(%why, "systemd's socket cannot be used"))
            .ok();
        let for_us =
            std::env::var("WATCHDOG_PID").map_or(true, |pid| pid == std::process::id().to_string());
        let watchdog = std::env::var("WATCHDOG_USEC").ok().filter(|_| for_us);
        let watchdog = watchdog.and_then(|written| written.parse().ok()).map(Duration::from_micros);
        Self { socket, watchdog }
    }

    pub fn ready(&self) {
        self.say("READY=1\nSTATUS=serving");
    }

    pub fn stopping(&self) {
        self.say("STOPPING=1\nSTATUS=handing over and flushing");
    }

    /// A second handle, so that the serving thread and the admin thread can both send.
    pub(crate) fn share(&self) -> Self {
        let socket = self.socket.as_ref();
        let socket = socket.and_then(|(socket, to)| Some((socket.try_clone().ok()?, to.clone())));
        Self { socket, watchdog: self.watchdog }
    }

    /// Pings the watchdog three times per period, as long as the serving thread answers its probe.
    pub(super) async fn watch(&self, pulse: &LivenessProbe) {
        let Some(period) = self.watchdog.filter(|period| !period.is_zero()) else {
            return std::future::pending().await;
        };
        let every = period.checked_div(3).unwrap_or(period);
        loop {
            if pulse.ask().await.is_some() {
                self.say("WATCHDOG=1");
            }
            tokio::time::sleep(every).await;
        }
    }

    fn say(&self, what: &str) {
        if let Some((socket, to)) = &self.socket
            && let Err(why) = socket.send_to_addr(what.as_bytes(), to)
        {
            tracing::warn!(%why, "cannot notify systemd");
        }
    }
}

fn open(path: &[u8]) -> io::Result<(UnixDatagram, SocketAddr)> {
    let to = match path.strip_prefix(b"@") {
        Some(name) => abstract_address(name)?,
        None => SocketAddr::from_pathname(std::path::Path::new(std::ffi::OsStr::from_bytes(path)))?,
    };
    let socket = UnixDatagram::unbound()?;
    // A supervisor that does not read must not block the serving thread.
    socket.set_nonblocking(true)?;
    Ok((socket, to))
}

#[cfg(target_os = "linux")]
fn abstract_address(name: &[u8]) -> io::Result<SocketAddr> {
    use std::os::linux::net::SocketAddrExt as _;
    SocketAddr::from_abstract_name(name)
}

#[cfg(not(target_os = "linux"))]
fn abstract_address(_name: &[u8]) -> io::Result<SocketAddr> {
    Err(io::Error::new(io::ErrorKind::Unsupported, "only Linux has abstract socket names"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notifications_reach_a_path_and_an_abstract_name() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("notify");
        let name = format!("@paycore-notify-{}", std::process::id());
        let abstracted = abstract_address(name.trim_start_matches('@').as_bytes()).unwrap();
        for (written, heard) in [
            (path.as_os_str().as_bytes(), UnixDatagram::bind(&path).unwrap()),
            (name.as_bytes(), UnixDatagram::bind_addr(&abstracted).unwrap()),
        ] {
            let supervisor = Supervisor { socket: Some(open(written).unwrap()), watchdog: None };
            supervisor.share().ready();
            supervisor.stopping();
            let mut bytes = [0; 100];
            let len = heard.recv(&mut bytes).unwrap();
            assert!(bytes[..len].starts_with(b"READY=1"));
            let len = heard.recv(&mut bytes).unwrap();
            assert!(bytes[..len].starts_with(b"STOPPING=1"));
        }
        Supervisor::none().ready();
    }
}
