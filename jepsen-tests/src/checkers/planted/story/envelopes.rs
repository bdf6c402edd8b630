//! Builds histories of envelopes.

use super::Story;
use crate::history::{Answer, Call, Done, EnvelopeSeen, LineKind, Share};

impl Story {
    pub(in super::super) fn envelope(&mut self, id: &str, from: &str, total: i64, count: u32) {
        self.send_envelope(id, from, total, count, None);
    }

    /// Sends an envelope that expires after one second.
    pub(in super::super) fn brief_envelope(
        &mut self,
        id: &str,
        from: &str,
        total: i64,
        count: u32,
    ) {
        self.send_envelope(id, from, total, count, Some(1_000));
    }

    fn send_envelope(&mut self, id: &str, from: &str, total: i64, count: u32, ttl_ms: Option<u64>) {
        let (envelope, from) = (id.to_owned(), from.to_owned());
        let process = self.begin(Call::Envelope {
            id: envelope.clone(),
            from: from.clone(),
            total,
            count,
            ttl_ms,
        });
        let transfer = self.name();
        self.line((&from, "envelopes"), &transfer, total.saturating_neg(), LineKind::Order);
        self.ok(process, Answer::Envelope(Done { transfer, replayed: false }));
        let (remaining, shares) = (total, Vec::new());
        let seen =
            EnvelopeSeen { envelope, from, total, count, remaining, is_expired: false, shares };
        self.envelopes.insert(id.to_owned(), seen);
    }

    /// A posted and acknowledged claim.
    pub(in super::super) fn grab(&mut self, id: &str, env: &str, user: &str, amount: i64) {
        if let Some(envelope) = self.envelopes.get_mut(env) {
            envelope.remaining = envelope.remaining.saturating_sub(amount);
            envelope.shares.push((user.to_owned(), amount));
        }
        let transfer = self.name();
        self.line((user, "envelopes"), &transfer, amount, LineKind::Order);
        self.told_of_share(id, env, user, amount);
    }

    /// Acknowledges a claim without changing the envelope.
    pub(in super::super) fn told_of_share(&mut self, id: &str, env: &str, user: &str, amount: i64) {
        let process = self.begin(grab(id, env, user));
        let done = Done { transfer: self.name(), replayed: false };
        self.ok(process, Answer::Grab(Share { done, amount }));
    }

    /// A claim that is rejected as empty.
    pub(in super::super) fn empty(&mut self, id: &str, env: &str, user: &str) {
        let process = self.begin(grab(id, env, user));
        self.fail(process, true, "envelope_empty");
    }

    pub(in super::super) fn read_envelope(&mut self, env: &str) {
        let Some(seen) = self.envelopes.get(env).cloned() else { return };
        let process = self.begin(Call::ReadEnvelope { env: env.to_owned() });
        self.ok(process, Answer::ReadEnvelope(seen));
    }

    /// Expires an envelope, and refunds its remainder.
    pub(in super::super) fn expire_envelope(&mut self, env: &str) {
        let Some(envelope) = self.envelopes.get_mut(env) else { return };
        envelope.is_expired = true;
        let (from, rest) = (envelope.from.clone(), envelope.remaining);
        let transfer = self.name();
        self.line((&from, "envelopes"), &transfer, rest, LineKind::Order);
    }

    /// A claim that is rejected as expired.
    pub(in super::super) fn too_late(&mut self, id: &str, env: &str, user: &str) {
        let process = self.begin(grab(id, env, user));
        self.fail(process, true, "envelope_expired");
    }
}

fn grab(id: &str, env: &str, user: &str) -> Call {
    Call::Grab { id: id.to_owned(), env: env.to_owned(), user: user.to_owned() }
}
