//! Host name look-ups that bear a slow or silent name server.
//!
//! The system's resolver blocks, and cannot be cancelled. On a runtime's blocking threads it would delay disk work, and the
//! process could not exit before it returned. So each look-up has a detached thread, which all callers for that name share.
//!
//! Every connection asks again, so a host that moves is found. While the name server is slow or fails, the previous answer is
//! used, as in RFC 8767. The simulator has no host names, and does not use this module.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr, ToSocketAddrs as _};
use std::pin::Pin;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::dns::Name;
use tokio::sync::watch;

/// How old a look-up may be before its callers use the previous answer.
const FRESH_WAIT_MAX: Duration = Duration::from_millis(500);

/// The wait of a caller that has no previous answer. By default the system tries each of three name servers for 5 s.
const FIRST_WAIT_MAX: Duration = Duration::from_secs(15);

/// The most names that are remembered: far more than a cluster has nodes, gateways and banks.
const NAMES_MAX: usize = 1_024;

/// How glibc and musl describe `EAI_NONAME`. The standard library keeps only the text.
const NO_SUCH_NAME: [&str; 2] = ["Name or service not known", "Name does not resolve"];

static SYSTEM: Names = Names::new(|host| (host, 0).to_socket_addrs().map(Iterator::collect));

/// The addresses of a host name or an IP address, with port 0. Give it only names that the operator configured.
///
/// # Errors
/// When the name does not exist, or has never resolved and gets no answer within 15 s.
pub async fn resolve(host: &str) -> io::Result<Vec<SocketAddr>> {
    match host.parse::<IpAddr>() {
        Ok(ip) => Ok(vec![SocketAddr::new(ip, 0)]),
        Err(_) => SYSTEM.resolve(host).await,
    }
}

/// A TCP connector for tonic that uses [`resolve`]. `connect_max` does not count the look-up.
pub fn connector(connect_max: Duration) -> HttpConnector<Resolver> {
    let mut connector = HttpConnector::new_with_resolver(Resolver);
    connector.enforce_http(false);
    connector.set_nodelay(true);
    connector.set_connect_timeout(Some(connect_max));
    connector
}

/// [`resolve`] as hyper calls it.
#[derive(Clone, Copy, Debug)]
pub struct Resolver;

impl tower_service::Service<Name> for Resolver {
    type Response = std::vec::IntoIter<SocketAddr>;
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<Self::Response>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, name: Name) -> Self::Future {
        Box::pin(async move { resolve(name.as_str()).await.map(Vec::into_iter) })
    }
}

type Ask = fn(&str) -> io::Result<Vec<SocketAddr>>;

struct Names {
    ask: Ask,
    entries: Mutex<BTreeMap<String, Entry>>,
}

#[derive(Default)]
struct Entry {
    addresses: Option<Vec<SocketAddr>>,
    /// Why the last look-up failed, if it did.
    failure: Option<String>,
    /// When the running look-up began, and a channel that closes when it ends.
    running: Option<(Instant, watch::Receiver<()>)>,
}

impl Names {
    const fn new(ask: Ask) -> Self {
        Self { ask, entries: Mutex::new(BTreeMap::new()) }
    }

    async fn resolve(&'static self, host: &str) -> io::Result<Vec<SocketAddr>> {
        let (wait, mut ended) = self.begin(host)?;
        let _ended_or_late = tokio::time::timeout(wait, ended.changed()).await;
        match self.lock().get(host) {
            Some(Entry { addresses: Some(addresses), .. }) => Ok(addresses.clone()),
            Some(Entry { failure: Some(why), .. }) => {
                Err(io::Error::other(format!("{host}: {why}")))
            }
            _ => Err(io::Error::new(
                ErrorKind::TimedOut,
                format!("{host}: the name server does not answer"),
            )),
        }
    }

    /// Starts a look-up unless one is running. Returns how long to wait for its end.
    fn begin(&'static self, host: &str) -> io::Result<(Duration, watch::Receiver<()>)> {
        let mut entries = self.lock();
        if entries.len() >= NAMES_MAX && !entries.contains_key(host) {
            entries.retain(|_, entry| entry.running.is_some());
        }
        let entry = entries.entry(host.to_owned()).or_default();
        let (began, ended) = if let Some(running) = &entry.running {
            running.clone()
        } else {
            let ((end, ended), host) = (watch::channel(()), host.to_owned());
            std::thread::Builder::new().name("dns".to_owned()).spawn(move || {
                self.record(&host, (self.ask)(&host));
                drop(end);
            })?;
            entry.running.insert((Instant::now(), ended)).clone()
        };
        let wait = match entry.addresses {
            Some(_) => FRESH_WAIT_MAX.saturating_sub(began.elapsed()),
            None => FIRST_WAIT_MAX,
        };
        Ok((wait, ended))
    }

    fn record(&self, host: &str, answer: io::Result<Vec<SocketAddr>>) {
        let mut entries = self.lock();
        let entry = entries.entry(host.to_owned()).or_default();
        entry.running = None;
        match answer.map_err(|why| why.to_string()) {
            Ok(addresses) => (entry.addresses, entry.failure) = (Some(addresses), None),
            Err(why) => {
                // The address of a name that was deleted may belong to another host by now.
                if NO_SUCH_NAME.iter().any(|text| why.contains(text)) {
                    entry.addresses = None;
                }
                if entry.addresses.is_some() && entry.failure.is_none() {
                    tracing::warn!(host, why, "the name server fails; using its last answer");
                }
                entry.failure = Some(why);
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Entry>> {
        self.entries.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::{Receiver, channel};

    use super::*;

    /// Each look-up blocks until the test sends its answer.
    static ANSWERS: Mutex<Option<Receiver<io::Result<Vec<SocketAddr>>>>> = Mutex::new(None);
    static NAMES: Names =
        Names::new(|_| ANSWERS.lock().unwrap().as_ref().unwrap().recv().unwrap_or(Ok(Vec::new())));

    #[tokio::test]
    async fn the_last_answer_stands_until_the_name_server_gives_another() {
        let (answers, receiver) = channel();
        *ANSWERS.lock().unwrap() = Some(receiver);
        let answer = async |answer: io::Result<Vec<SocketAddr>>| {
            let (_, mut ended) = NAMES.begin("a.test").unwrap();
            answers.send(answer).unwrap();
            ended.changed().await.unwrap_err();
        };
        let [old, new] = [1, 2].map(|last| vec![SocketAddr::from(([127, 0, 0, last], 0))]);

        answer(Ok(old.clone())).await;
        answer(Err(io::Error::other("Temporary failure in name resolution"))).await;
        for _ in 0..100 {
            assert_eq!(NAMES.resolve("a.test").await.unwrap(), old);
        }
        // One answer ends all of those calls' look-ups, because they shared one.
        answer(Ok(new.clone())).await;
        assert_eq!(NAMES.resolve("a.test").await.unwrap(), new);

        answer(Err(io::Error::other(NO_SUCH_NAME[0]))).await;
        answers.send(Err(io::Error::other(NO_SUCH_NAME[0]))).unwrap();
        let why = NAMES.resolve("a.test").await.unwrap_err();
        assert_eq!(why.to_string(), "a.test: Name or service not known");
    }
}
