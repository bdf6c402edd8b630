//! Partitions on loopback: every node is behind a TCP proxy, which can hold traffic back.
//!
//! All processes share one address, so the proxy identifies a connection's peer by its socket in
//! `/proc`. Held data is delivered when the partition heals, as TCP would retransmit it.
//! Connections from unknown processes, such as the operator's CLI, are never held back.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use futures::future::{self, BoxFuture, FutureExt as _};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

use super::Role;

const CHUNK_BYTES: usize = 16 << 10;

/// A socket's own port, and its peer's.
type Ports = (u16, u16);

/// A direction of traffic: sender and receiver.
type Way = (Role, Role);

/// A direction whose caller is identified lazily, when a partition first needs it.
type PendingWay = future::Shared<BoxFuture<'static, Option<Way>>>;

/// The proxies in front of all nodes of a run. They stop with the runtime.
#[derive(Clone, Debug)]
pub(crate) struct Proxies {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    cuts: watch::Sender<BTreeSet<Way>>,
    /// The bytes held back, by receiver.
    held: Mutex<BTreeMap<Role, u64>>,
    /// The role of each process id.
    pids: Mutex<BTreeMap<u32, Role>>,
    owners: tokio::sync::Mutex<Owners>,
}

impl Proxies {
    pub(crate) fn new() -> Self {
        let (held, pids) = (Mutex::default(), Mutex::default());
        let owners = tokio::sync::Mutex::default();
        Self { shared: Arc::new(Shared { cuts: watch::Sender::default(), held, pids, owners }) }
    }

    /// Starts a proxy that forwards connections from `listener` to the node's real address,
    /// `behind`.
    pub(crate) fn stand_before(
        &self,
        node: Role,
        listener: std::net::TcpListener,
        behind: SocketAddr,
    ) -> anyhow::Result<()> {
        listener.set_nonblocking(true)?;
        let listener = TcpListener::from_std(listener)?;
        let shared = Arc::clone(&self.shared);
        tokio::spawn(async move {
            // An accept error may be temporary, so keep listening.
            loop {
                if let Ok((caller, from)) = listener.accept().await {
                    tokio::spawn(Arc::clone(&shared).pass_on(caller, from, node, behind));
                }
            }
        });
        Ok(())
    }

    pub(crate) fn know(&self, role: Role, pid: u32) {
        self.shared.pids().insert(pid, role);
    }

    /// Holds back all traffic from `from` to `to`.
    pub(crate) fn cut(&self, from: Role, to: Role) {
        self.shared.cuts.send_modify(|cuts| cuts.extend([(from, to)]));
    }

    /// The bytes held back on their way to a process.
    pub(crate) fn held(&self, to: Role) -> u64 {
        self.shared.held().get(&to).copied().unwrap_or(0)
    }

    /// Heals all partitions towards a process, and resets its counter.
    pub(crate) fn heal(&self, to: Role) {
        self.shared.cuts.send_modify(|cuts| cuts.retain(|(_, other)| *other != to));
        self.shared.held().remove(&to);
    }
}

impl Shared {
    async fn pass_on(
        self: Arc<Self>,
        caller: TcpStream,
        from: SocketAddr,
        node: Role,
        behind: SocketAddr,
    ) {
        let port = caller.local_addr().map_or(0, |address| address.port());
        let who = Arc::clone(&self).who((from.port(), port), Instant::now()).boxed().shared();
        let there: PendingWay = who.clone().map(move |who| Some((who?, node))).boxed().shared();
        let back: PendingWay = who.map(move |who| Some((node, who?))).boxed().shared();
        // A connection that is opened during a cut waits too.
        self.until_whole(&there, 0).await;
        self.until_whole(&back, 0).await;
        let Ok(callee) = TcpStream::connect(behind).await else { return };
        let _ = (caller.set_nodelay(true), callee.set_nodelay(true));
        let (mut from_caller, mut to_caller) = caller.into_split();
        let (mut from_callee, mut to_callee) = callee.into_split();
        // When either direction ends, close the connection.
        tokio::select! {
            () = self.pump(&mut from_caller, &mut to_callee, &there) => {}
            () = self.pump(&mut from_callee, &mut to_caller, &back) => {}
        }
    }

    async fn pump(
        &self,
        from: &mut tokio::net::tcp::OwnedReadHalf,
        to: &mut tokio::net::tcp::OwnedWriteHalf,
        way: &PendingWay,
    ) {
        let mut chunk = vec![0_u8; CHUNK_BYTES];
        while let Ok(read @ 1..) = from.read(&mut chunk).await {
            self.until_whole(way, u64::try_from(read).unwrap_or(0)).await;
            let Some(bytes) = chunk.get(..read) else { return };
            if to.write_all(bytes).await.is_err() {
                return;
            }
        }
    }

    /// Waits while a direction is cut.
    async fn until_whole(&self, way: &PendingWay, bytes: u64) {
        if self.cuts.borrow().is_empty() {
            return;
        }
        let Some(way) = way.clone().await else { return };
        let mut cuts = self.cuts.subscribe();
        if !cuts.borrow().contains(&way) {
            return;
        }
        {
            let mut held = self.held();
            let of = held.entry(way.1).or_default();
            *of = of.saturating_add(bytes.max(1));
        }
        // This cannot fail, because `self` owns the sender.
        let _ = cuts.wait_for(|cuts| !cuts.contains(&way)).await;
    }

    /// Identifies a connection's caller. Reading `/proc` is slow, so one scan serves all
    /// connections that were accepted before it.
    async fn who(self: Arc<Self>, ports: Ports, accepted: Instant) -> Option<Role> {
        let mut owners = self.owners.lock().await;
        if owners.read_at < Some(accepted) {
            let pids = self.pids().clone();
            *owners = tokio::task::spawn_blocking(move || Owners::read(&pids)).await.ok()?;
        }
        owners.roles.get(&ports).copied()
    }

    fn held(&self) -> std::sync::MutexGuard<'_, BTreeMap<Role, u64>> {
        self.held.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn pids(&self) -> std::sync::MutexGuard<'_, BTreeMap<u32, Role>> {
        self.pids.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The owner of each connection at the last scan.
#[derive(Debug, Default)]
struct Owners {
    read_at: Option<Instant>,
    roles: BTreeMap<Ports, Role>,
}

impl Owners {
    fn read(pids: &BTreeMap<u32, Role>) -> Self {
        let read_at = Some(Instant::now());
        let table = std::fs::read_to_string("/proc/net/tcp").unwrap_or_default();
        let sockets: BTreeMap<String, Ports> = table.lines().filter_map(socket).collect();
        let mut roles = BTreeMap::new();
        for (pid, role) in pids {
            let Ok(files) = std::fs::read_dir(format!("/proc/{pid}/fd")) else { continue };
            for link in files.flatten().filter_map(|file| std::fs::read_link(file.path()).ok()) {
                if let Some(ports) = link.to_str().and_then(|name| sockets.get(name)) {
                    roles.insert(*ports, *role);
                }
            }
        }
        Self { read_at, roles }
    }
}

/// Parses a line of `/proc/net/tcp` into the socket's link name and its ports. A closed socket has
/// no inode.
fn socket(line: &str) -> Option<(String, Ports)> {
    let port = |address: &str| u16::from_str_radix(address.split_once(':')?.1, 16).ok();
    let mut words = line.split_whitespace().skip(1);
    let ports = (port(words.next()?)?, port(words.next()?)?);
    let inode = words.nth(6).filter(|inode| *inode != "0")?;
    Some((format!("socket:[{inode}]"), ports))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_socket_is_found_in_the_kernels_table() {
        let table = "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n   \
                     0: 0100007F:1F90 0100007F:9C41 01 00000000:00000000 00:00000000 00000000     0        0 4710 1 x\n   \
                     1: 0100007F:1F90 0100007F:9C40 06 00000000:00000000 00:00000000 00000000     0        0 0 1 x\n   \
                     2: 0100007F:1F90 0100007F:9C40 01 00000000:00000000 00:00000000 00000000     0        0 4711 1 x\n";
        let found: Vec<_> = table.lines().filter_map(socket).collect();
        let open = [("socket:[4710]", 0x9C41), ("socket:[4711]", 0x9C40)];
        assert_eq!(found, open.map(|(name, remote)| (name.to_owned(), (0x1F90_u16, remote))));
    }

    /// A cut holds traffic back in one direction only, and healing delivers it.
    #[tokio::test]
    async fn a_cut_holds_back_one_direction_until_it_is_healed() {
        let behind = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let proxies = Proxies::new();
        let (one, other) = (Role::Gateway(1), Role::Node(1));
        proxies.know(one, std::process::id());
        proxies.stand_before(other, listener, behind.local_addr().unwrap()).unwrap();
        let mut caller = TcpStream::connect(address).await.unwrap();
        let (mut callee, _) = behind.accept().await.unwrap();
        let mut byte = [0_u8];
        caller.write_all(b"a").await.unwrap();
        assert_eq!((callee.read(&mut byte).await.unwrap(), byte), (1, *b"a"));
        proxies.cut(one, other);
        caller.write_all(b"b").await.unwrap();
        callee.write_all(b"c").await.unwrap();
        assert_eq!((caller.read(&mut byte).await.unwrap(), byte), (1, *b"c"));
        let held = async {
            while proxies.held(other) == 0 {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(30), held).await.unwrap();
        proxies.heal(other);
        assert_eq!((callee.read(&mut byte).await.unwrap(), byte), (1, *b"b"));
    }
}
