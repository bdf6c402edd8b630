//! Reloads a TLS identity when its files change.

use std::sync::Arc;
use std::time::{Duration, Instant};

use access::tls::{Expiry, Identity};
use jiff::Timestamp;
use tokio::sync::watch;

use super::Files;
use crate::exit::Failure;
use crate::stamp::Stamp;

const LOOK_EVERY: Duration = Duration::from_secs(1);

/// How often the warning about an expiring certificate is repeated.
const REMIND_EVERY: Duration = Duration::from_secs(60 * 60);

/// Logs certificates that expire soon or have expired: at once when that changes, and then every hour.
#[derive(Default)]
struct Reminder {
    last: Option<(Instant, Vec<(Expiry, bool)>)>,
}

impl Reminder {
    fn check(&mut self, expiries: &[Expiry]) {
        let now_s = Timestamp::now().as_second();
        let due = expiries.iter().filter(|one| one.at_s < now_s.saturating_add(Expiry::WARNING_S));
        let due: Vec<_> = due.map(|one| (*one, one.at_s < now_s)).collect();
        if self.last.as_ref().is_some_and(|(at, said)| *said == due && at.elapsed() < REMIND_EVERY)
        {
            return;
        }
        for (Expiry { certificate, at_s }, has_expired) in due.iter().copied() {
            let at = Timestamp::from_second(at_s).unwrap_or_default();
            if has_expired {
                tracing::error!(certificate, %at, "a TLS certificate has expired, so new connections fail; renew it");
            } else {
                tracing::warn!(certificate, %at, "a TLS certificate expires soon; renew it");
            }
        }
        self.last = Some((Instant::now(), due));
    }
}

impl Files {
    /// Reads the files, and reloads them on every change until the last receiver is dropped. Must
    /// be called inside a tokio runtime.
    ///
    /// The certificate and the key may be replaced one after the other. While they do not match,
    /// the previous identity stays in use.
    ///
    /// # Errors
    /// When the first read fails. Later failures are logged, and leave the identity unchanged.
    pub fn follow(self) -> Result<watch::Receiver<Arc<Identity>>, Failure> {
        let seen = self.stamps();
        let (sender, receiver) = watch::channel(Arc::new(self.read()?));
        tokio::spawn(self.look(seen, sender));
        Ok(receiver)
    }

    async fn look(self, mut seen: Vec<Option<Stamp>>, identity: watch::Sender<Arc<Identity>>) {
        let mut turns = tokio::time::interval(LOOK_EVERY);
        let (mut reminder, mut expiries) = (Reminder::default(), identity.borrow().expiries());
        loop {
            reminder.check(&expiries);
            tokio::select! {
                _ = turns.tick() => {}
                () = identity.closed() => return,
            }
            let (files, before) = (self.clone(), seen.clone());
            // A slow disk must not block the runtime's thread.
            let looked = tokio::task::spawn_blocking(move || {
                let stamps = files.stamps();
                let read = (stamps != before).then(|| files.read());
                (stamps, read)
            });
            let Ok((stamps, read)) = looked.await else { continue };
            seen = stamps;
            match read {
                None => {}
                Some(Ok(new)) => {
                    tracing::info!(cert = %self.cert.display(), "certificates read again");
                    expiries = new.expiries();
                    identity.send_replace(Arc::new(new));
                }
                Some(Err(wrong)) => {
                    let cert = self.cert.display();
                    let why = wrong.message();
                    tracing::error!(
                        %cert,
                        why,
                        "the certificates cannot be used; they stay as they were"
                    );
                }
            }
        }
    }

    fn stamps(&self) -> Vec<Option<Stamp>> {
        let own = [&self.ca, &self.cert, &self.key].into_iter();
        own.chain(self.public.iter().flatten()).map(|path| Stamp::of(path)).collect()
    }
}
