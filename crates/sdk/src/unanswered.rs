//! Keeps a payment from being made again under a new key while its outcome is unknown.
//!
//! A request that is built again gets a new key, so nobody can tell a retry from a second payment. The client does not guess. It
//! remembers each payment under an invented key that ended without a final answer, and refuses an identical one under another
//! invented key. Fingerprints are taken only when a call ends so, and while one is remembered.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use prost::Message;
use prost::encoding::{DecodeContext, decode_key, skip_field};
use wire::proto::v1;

use crate::error::Error;
use crate::key::is_invented;

/// Twice what a session has in flight. Beyond it, the oldest is forgotten.
const PAYMENTS_MAX: usize = 65_536;

/// The field number of the idempotency key in every write.
const KEY_FIELD: u32 = 1;

/// The field number of `no_wait`, which does not make it another payment.
const NO_WAIT_FIELD: u32 = 77;

const PAYING_METHODS: &str = include_str!("../../wire/proto/paying_methods.txt");

/// A request that moves money under an invented key.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Payment {
    /// Of its method and all fields but the key, in any order, because a map's entries have none.
    fingerprint: u64,
    key: String,
}

impl Payment {
    /// `None` if the encoded request is no such payment.
    pub(crate) fn read(path: &str, request: &[u8]) -> Option<Self> {
        Self::under_any_key(path, request).filter(|payment| is_invented(&payment.key))
    }

    fn under_any_key(path: &str, request: &[u8]) -> Option<Self> {
        let is_paying = match path.rsplit('/').next()? {
            "OpenAccount" => {
                v1::OpenAccountRequest::decode(request).ok()?.opening_balance.is_some()
            }
            "RefundCharge" => {
                v1::RefundChargeRequest::decode(request).ok()?.out_refund_no.is_empty()
            }
            method => PAYING_METHODS.lines().any(|line| line == method),
        };
        let hasher = BuildHasherDefault::<DefaultHasher>::default();
        let (mut fingerprint, mut key, mut rest) = (hasher.hash_one(path), "", request);
        while is_paying && !rest.is_empty() {
            let before = rest;
            let (number, wire_type) = decode_key(&mut rest).ok()?;
            skip_field(wire_type, number, &mut rest, DecodeContext::default()).ok()?;
            let field = before.get(..before.len().checked_sub(rest.len())?)?;
            if number == KEY_FIELD {
                // An invented key's tag and length take one byte each.
                key = str::from_utf8(field.get(2..)?).unwrap_or_default();
            } else if number != NO_WAIT_FIELD {
                fingerprint = fingerprint.wrapping_add(hasher.hash_one(field));
            }
        }
        is_paying.then(|| Self { fingerprint, key: key.to_owned() })
    }
}

/// Finds an earlier key for a fingerprint.
type Lookup = dyn Fn(u64) -> Option<String> + Send + Sync;

/// See [`crate::Client::with_payment_guard`].
#[derive(Clone)]
pub(crate) struct Guard(pub(crate) Arc<Lookup>);

impl Guard {
    pub(crate) fn check(&self, path: &str, request: &[u8]) -> Result<(), Error> {
        let earlier = Payment::under_any_key(path, request).and_then(|it| (self.0)(it.fingerprint));
        earlier.map_or(Ok(()), |key| Err(Error::of_repetition(Some(&key))))
    }
}

impl fmt::Debug for Guard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Guard")
    }
}

/// The requests of one call or frame.
pub(crate) trait Requests {
    /// One item for each request, in order.
    fn payments(&self) -> Vec<Option<Payment>>;
}

/// The payments of a client and its clones whose outcomes are unknown.
#[derive(Debug, Default)]
pub(crate) struct Unanswered {
    has_any: AtomicBool,
    remembered: Mutex<Remembered>,
}

#[derive(Debug, Default)]
struct Remembered {
    payments: BTreeSet<Payment>,
    /// Their fingerprints by key, and so by age.
    by_key: BTreeMap<String, u64>,
}

impl Remembered {
    fn add(&mut self, payment: Payment) {
        if self.by_key.contains_key(&payment.key) {
            return;
        }
        self.by_key.insert(payment.key.clone(), payment.fingerprint);
        self.payments.insert(payment);
        if self.by_key.len() > PAYMENTS_MAX
            && let Some((key, fingerprint)) = self.by_key.pop_first()
        {
            self.payments.remove(&Payment { fingerprint, key });
        }
    }

    fn remove(&mut self, payment: &Payment) {
        if self.payments.remove(payment) {
            self.by_key.remove(&payment.key);
        }
    }

    /// The oldest identical payment with a later key than `after`.
    fn identical(&self, fingerprint: u64, after: &str) -> Option<&Payment> {
        let first = Payment { fingerprint, key: format!("{after}\0") };
        self.payments.range(first..).next().filter(|it| it.fingerprint == fingerprint)
    }
}

impl Unanswered {
    /// Refuses all the requests if one may repeat a remembered payment. Identical requests each get another earlier key.
    pub(crate) fn check(&self, requests: &impl Requests) -> Result<(), Vec<Error>> {
        if !self.has_any.load(Ordering::Relaxed) {
            return Ok(());
        }
        let (payments, remembered) = (requests.payments(), self.lock());
        let mut given = BTreeMap::<u64, &str>::new();
        let mut earlier_keys = Vec::with_capacity(payments.len());
        for payment in payments {
            let new = payment.filter(|it| !remembered.payments.contains(it));
            let earlier = new.and_then(|it| {
                let after = given.get(&it.fingerprint).copied().unwrap_or_default();
                remembered.identical(it.fingerprint, after)
            });
            given.extend(earlier.map(|it| (it.fingerprint, it.key.as_str())));
            earlier_keys.push(earlier.map(|it| it.key.as_str()));
        }
        if given.is_empty() {
            return Ok(());
        }
        Err(earlier_keys.into_iter().map(Error::of_repetition).collect())
    }

    /// [`Self::check`] for a single request.
    pub(crate) fn check_one(&self, request: &impl Requests) -> Result<(), Error> {
        self.check(request).or_else(|mut refusals| refusals.pop().map_or(Ok(()), Err))
    }

    pub(crate) fn watch<R: Requests>(self: &Arc<Self>, requests: R) -> Watch<R> {
        Watch { unanswered: Arc::clone(self), requests: Some(requests) }
    }

    fn lock(&self) -> MutexGuard<'_, Remembered> {
        self.remembered.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn change(&self, change: impl FnOnce(&mut Remembered)) {
        let mut remembered = self.lock();
        change(&mut remembered);
        self.has_any.store(!remembered.payments.is_empty(), Ordering::Relaxed);
    }
}

/// Requests in flight. They are remembered if it is dropped before they end.
#[derive(Debug)]
pub(crate) struct Watch<R: Requests> {
    unanswered: Arc<Unanswered>,
    requests: Option<R>,
}

impl<R: Requests> Watch<R> {
    /// Takes one result for each request.
    pub(crate) fn end<T>(&mut self, results: &[Result<T, Error>]) {
        let Some(requests) = self.requests.take() else { return };
        let is_unknown = |result: &Result<T, Error>| matches!(result, Err(Error::Unknown { .. }));
        if !self.unanswered.has_any.load(Ordering::Relaxed) && !results.iter().any(is_unknown) {
            return;
        }
        let payments = requests.payments();
        self.unanswered.change(|remembered| {
            for (payment, result) in payments.into_iter().zip(results) {
                let Some(payment) = payment else { continue };
                if is_unknown(result) {
                    remembered.add(payment);
                } else if matches!(
                    result,
                    Ok(_)
                        | Err(Error::Rejected { .. }
                            | Error::KeyInUse { .. }
                            | Error::PartlyPaid { .. })
                ) {
                    remembered.remove(&payment);
                }
            }
        });
    }
}

impl<R: Requests> Drop for Watch<R> {
    fn drop(&mut self) {
        let Some(requests) = self.requests.take() else { return };
        let payments = requests.payments().into_iter().flatten();
        self.unanswered.change(|remembered| payments.for_each(|it| remembered.add(it)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_payment_makes_room() {
        let payment = |number: usize| Payment { fingerprint: 7, key: format!("{number:06}") };
        let mut remembered = Remembered::default();
        (0..=PAYMENTS_MAX).for_each(|number| remembered.add(payment(number)));
        assert_eq!(remembered.payments.len(), PAYMENTS_MAX);
        assert_eq!(remembered.identical(7, ""), Some(&payment(1)));
    }
}
