//! Suspends a request that needs a part of its tenant's lending cap, and resumes it at the answer.

use crate::cross_shard::dispatch::Dispatch;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::id::{OrderId, TransferId};
use crate::protocol::batch::{Command, Request};
use crate::protocol::outcome::Posted;
use crate::protocol::rejection::Rejection;
use crate::treasury::lending::Waiter;

impl Ledger {
    #[cold]
    pub(super) fn suspend(
        &mut self,
        position: u16,
        request: &Request,
        fingerprint: u128,
        requested: u64,
    ) -> Result<(), Rejection> {
        let book = self.wait_for_cap(position, Waiter::Request(request.clone()), requested)?;
        let dispatch = Dispatch::until_answered(book.currency);
        self.dispatch(position, request.scoped_key(), fingerprint, dispatch);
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
        self.begin_text(&request.command, pending.fingerprint, fetched);
        let executed = self.execute_annotated(position, request, fetched);
        self.finish_request(position, request, executed.is_ok(), pending.fingerprint, fetched);
        let posted = Posted { transfer: self.transfer_at(position), at: self.now };
        match executed {
            Ok(Some(away)) => self.dispatch(position, pending.scoped, pending.fingerprint, away),
            Ok(None) => self.keep_final(&pending, Ok(posted)),
            Err(why) => self.keep_final(&pending, Err(why)),
        }
    }
}
