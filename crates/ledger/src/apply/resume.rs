//! Suspends a request that needs a part of its tenant's lending cap, and resumes it at the answer.

use crate::apply::request::Attempt;
use crate::cross_shard::dispatch::Dispatch;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::id::{OrderId, TransferId};
use crate::protocol::batch::{Command, Request};
use crate::protocol::rejection::Rejection;
use crate::treasury::lending::Waiter;

impl Ledger {
    #[cold]
    pub(super) fn suspend(
        &mut self,
        &Attempt { position, request, key, fingerprint, .. }: &Attempt<'_>,
        requested: u64,
    ) -> Result<(), Rejection> {
        let book = self.wait_for_cap(position, Waiter::Request(request.clone()), requested)?;
        let dispatch = Dispatch::until_answered(book.currency);
        self.dispatch(position, key, fingerprint, dispatch);
        Ok(())
    }

    #[cold]
    pub(super) fn resume(&mut self, position: u16, delivery: &Command, fetched: &Fetched) {
        self.run_waiter(delivery, |ledger, id, waiter| match waiter {
            Waiter::Request(request) => ledger.resume_request(position, id, &request, fetched),
            Waiter::Message(message) => ledger.resume_message(position, message, fetched),
        });
    }

    fn resume_request(
        &mut self,
        position: u16,
        suspended_at: TransferId,
        request: &Request,
        fetched: &Fetched,
    ) {
        let line = OrderId::from_u128(request.command.subject());
        let Some(pending) = self.channels.take_answered(&suspended_at, line) else { return };
        self.orders.unpin(line);
        let (key, fingerprint) = (pending.scoped, pending.fingerprint);
        if self.directory.has_card_gates() && self.waits_for_cards(request) {
            // It was waiting in the backup, so its caller is gone, and the lost cluster may have paid it. The key becomes free.
            return self.output.finals.push((key, Err(Rejection::TooManyPending)));
        }
        let attempt = Attempt { position, request, key, fingerprint, fetched };
        self.begin_signed(request);
        self.note_reported_payees(request);
        self.begin_text(&request.command, fingerprint, fetched);
        let executed = self.run_annotated(position, request, fetched);
        self.publish(&attempt, executed.is_ok());
        if let Ok(Some(away)) = executed {
            return self.dispatch(position, key, fingerprint, away);
        }
        let outcome = self.record_outcome(&attempt, executed.map(drop));
        self.output.finals.push((key, outcome));
    }
}
