//! What is told of envelopes.

use super::Story;
use crate::history::{Answer, Call, Done, EnvelopeSeen, LineKind, Share};

impl Story {
    /// An envelope is sent.
    pub(in super::super) fn envelope(&mut self, id: &str, from: &str, total: i64, count: u32) {
        self.send_envelope((id, from, total, count), None);
    }

    /// The same with a second to be claimed in.
    pub(in super::super) fn brief_envelope(
        &mut self,
        id: &str,
        from: &str,
        total: i64,
        count: u32,
    ) {
        self.send_envelope((id, from, total, count), Some(1_000));
    }

    fn send_envelope(
        &mut self,
        (id, from, total, count): (&str, &str, i64, u32),
        ttl_ms: Option<u64>,
    ) {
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

    /// Somebody gets a share, and is told so.
    pub(in super::super) fn grab(&mut self, id: &str, env: &str, user: &str, amount: i64) {
        if let Some(envelope) = self.envelopes.get_mut(env) {
            envelope.remaining = envelope.remaining.saturating_sub(amount);
            envelope.shares.push((user.to_owned(), amount));
        }
        let transfer = self.name();
        self.line((user, "envelopes"), &transfer, amount, LineKind::Order);
        self.told_of_share((id, env, user), amount);
    }

    /// Somebody is told of a share, whatever the envelope says.
    pub(in super::super) fn told_of_share(
        &mut self,
        (id, env, user): (&str, &str, &str),
        amount: i64,
    ) {
        let process = self.begin(grab(id, env, user));
        let done = Done { transfer: self.name(), replayed: false };
        self.ok(process, Answer::Grab(Share { done, amount }));
    }

    /// Somebody hears that an envelope is empty.
    pub(in super::super) fn empty(&mut self, id: &str, env: &str, user: &str) {
        let process = self.begin(grab(id, env, user));
        self.fail(process, true, "envelope_empty");
    }

    pub(in super::super) fn read_envelope(&mut self, env: &str) {
        let Some(seen) = self.envelopes.get(env).cloned() else { return };
        let process = self.begin(Call::ReadEnvelope { env: env.to_owned() });
        self.ok(process, Answer::ReadEnvelope(seen));
    }

    /// What is left goes back.
    pub(in super::super) fn expire_envelope(&mut self, env: &str) {
        let Some(envelope) = self.envelopes.get_mut(env) else { return };
        envelope.is_expired = true;
        let (from, rest) = (envelope.from.clone(), envelope.remaining);
        let transfer = self.name();
        self.line((&from, "envelopes"), &transfer, rest, LineKind::Order);
    }

    /// Somebody hears that it has expired.
    pub(in super::super) fn too_late(&mut self, id: &str, env: &str, user: &str) {
        let process = self.begin(grab(id, env, user));
        self.fail(process, true, "envelope_expired");
    }
}

fn grab(id: &str, env: &str, user: &str) -> Call {
    Call::Grab { id: id.to_owned(), env: env.to_owned(), user: user.to_owned() }
}
