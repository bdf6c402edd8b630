//! The short path of a transfer without attachments, as [plain legs](crate::history::journal::PlainLeg).

use crate::cross_shard::dispatch::{Dispatch, RemoteLeg};
use crate::history::journal::{PlainLeg, Remote};
use crate::ledger::Ledger;
use crate::model::id::OrderId;
use crate::model::posting::JournalKind;
use crate::protocol::batch::{Command, Request};

const KIND: JournalKind = JournalKind::Transfer;

/// How far the short path has taken a request.
pub(crate) enum Progress {
    /// Both accounts have been written.
    Posted,
    /// The payer was debited, and the payee's shard has not taken the payment.
    Debited(Dispatch),
}

impl Ledger {
    /// `None` leaves the request to the general path, and no money has moved then. `neighbour` is the payee's ledger, if it is
    /// settled with this one.
    #[inline]
    pub(crate) fn pay_transfer(
        &mut self,
        position: u16,
        request: &Request,
        neighbour: Option<&mut Self>,
    ) -> Option<Progress> {
        let Command::Transfer { debit, credit, amount, currency } = request.command else {
            return None;
        };
        if !self.books_plain_legs() || debit == credit || OrderId::of_payee(credit).is_some() {
            return None;
        }
        self.touch_account(debit);
        let payer = self.plain_payer(debit, request.tenant, amount, currency)?;
        let origin = self.origin_in(request.tenant, None, currency);
        let leg = |credit, remote| PlainLeg { debit: payer, credit, amount, currency, remote };
        if self.is_here(&credit) {
            let payee = self.plain_payee(credit, origin, amount, currency)?;
            self.write_plain(position, KIND, leg(payee, None));
            return Some(Progress::Posted);
        }

        let due = self.plain_due_to(credit, currency)?;
        self.write_plain(
            position,
            KIND,
            leg(due, Some(Remote { account: credit, transfer: None })),
        );
        let away = RemoteLeg { leg: 0, debit, credit, amount };
        let dispatch = || Dispatch::of_transfer(currency, KIND, away, origin);
        if let Some(to) = neighbour {
            let payment = dispatch().payment(self.transfer_at(position), self.sending_day(), &away);
            if to.take_plain(position, self.books.shard, &payment).is_some() {
                return Some(Progress::Posted);
            }
        }
        Some(Progress::Debited(dispatch()))
    }
}
