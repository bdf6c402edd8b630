//! Resolves the address that a server listens on.
//!
//! At boot, DNS may come up after the server. A server that exited at once would use up its supervisor's restarts in seconds.

use std::net::SocketAddr;
use std::time::Duration;

use crate::exit::{Failure, IO, TEMPORARY};

/// How long a name may take to resolve. It is below systemd's default start time-out of 90 s, and long enough that the
/// shipped units never reach their limit of 5 starts in 300 s.
const WAIT_MAX: Duration = Duration::from_secs(75);

const RETRY_EVERY: Duration = Duration::from_millis(500);

/// The socket addresses of `HOST:PORT`. Waits for a name that does not resolve yet.
///
/// # Errors
/// When the address is malformed. With the exit code that asks for a restart, when the wait is over.
pub async fn resolve(address: &str) -> Result<Vec<SocketAddr>, Failure> {
    if let Ok(literal) = address.parse() {
        return Ok(vec![literal]);
    }
    let parts = address.rsplit_once(':').filter(|(host, _)| !host.is_empty());
    let Some((host, Ok(port))) = parts.map(|(host, port)| (host, port.parse::<u16>())) else {
        return Err(Failure::new(IO, format!("cannot listen on {address}: write HOST:PORT")));
    };
    let mut cause = String::new();
    let resolved = async {
        loop {
            match runtime::dns::resolve(host).await {
                Ok(found) => return found,
                Err(why) if cause.is_empty() => {
                    tracing::warn!(address, %why, "waiting for the listen address to resolve");
                    cause = why.to_string();
                }
                Err(why) => cause = why.to_string(),
            }
            tokio::time::sleep(RETRY_EVERY).await;
        }
    };
    let Ok(mut found) = tokio::time::timeout(WAIT_MAX, resolved).await else {
        let waited = WAIT_MAX.as_secs();
        let what = format!("cannot listen on {address}, unresolved after {waited} s: {cause}");
        return Err(Failure::new(TEMPORARY, what)
            .with_hint("check the host name and the name server, or add the name to /etc/hosts"));
    };
    for address in &mut found {
        address.set_port(port);
    }
    Ok(found)
}
