//! Checks device keys. A key pays until its revocation starts, and never once that is acknowledged.

use super::Verdict;
use crate::history::{Call, DEVICE_KEY_NOT_FOUND, History};

pub(super) fn check(history: &History) -> Verdict {
    let mut verdict = Verdict::new("devices", "a device key pays until it is revoked");
    for calls in history.keys().values() {
        let Some(first) = calls.first() else { continue };
        let Call::Spend { id, from, .. } = &first.call else { continue };
        if !history.meta.signers.contains(from) {
            continue;
        }
        let revocations = history
            .ops
            .iter()
            .filter(|op| matches!(&op.call, Call::RevokeDevice { account, .. } if account == from));
        for op in calls {
            if op.done().is_some() {
                let mut done = revocations.clone().filter(|op| op.done().is_some());
                verdict.expect(done.all(|revoked| revoked.ended >= first.began), || {
                    format!("{id}: {from} paid with a revoked key")
                });
            } else if let Some(code) = op.rejection() {
                let may_be_revoked = revocations.clone().any(|revoked| revoked.began <= op.ended);
                verdict.expect(code == DEVICE_KEY_NOT_FOUND && may_be_revoked, || {
                    format!("{id}: {from} signed with a valid key, and got {code}")
                });
            }
        }
    }
    verdict
}
