//! One cluster for several tests that inject no faults.

use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};

use super::Cluster;

/// A cluster that runs for as long as any test holds it. The last one kills it, so it neither idles
/// beside later tests nor outlives the test binary. Killing a node needs `&mut`, which no test gets.
pub(crate) struct Shared(Mutex<Weak<Cluster>>);

impl Shared {
    pub(crate) const fn new() -> Self {
        Self(Mutex::new(Weak::new()))
    }

    /// The running cluster, or a new one from `start`.
    pub(crate) fn get(&self, start: impl FnOnce() -> Cluster) -> Arc<Cluster> {
        let mut running = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let cluster = running.upgrade().unwrap_or_else(|| Arc::new(start()));
        *running = Arc::downgrade(&cluster);
        cluster
    }
}

impl Cluster {
    /// A new tenant of a shared cluster with one node and two shards. Its commands run in a directory
    /// of their own. The test must change nothing outside its tenant, such as tables or the clock.
    pub(crate) fn shared_tenant() -> Self {
        static SHARED: Shared = Shared::new();
        static NEXT_TENANT: AtomicU32 = AtomicU32::new(1_000);
        let host = SHARED.get(|| {
            let cluster = Self::builder().shards(2).password_secret().start();
            cluster.introduced();
            cluster
        });
        let tenant = NEXT_TENANT.fetch_add(1, Ordering::Relaxed).to_string();
        let mut view = Self::builder().env(&[("PAYCORE__CLIENT__TENANT", &tenant)]).build();
        std::fs::copy(host.topology(), view.topology()).unwrap();
        let [secret, copy] =
            [host.topology(), view.topology()].map(|it| it.with_file_name("passwords.secret"));
        std::fs::copy(secret, copy).unwrap();
        view.addresses.clear();
        view.endpoint.clone_from(&host.endpoint);
        view.http.clone_from(&host.http);
        view.host = Some(host);
        view
    }
}
