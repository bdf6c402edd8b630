//! The short path of a claim that pays a share.
//!
//! Invariant: it writes exactly what [`crate::NewShare::step`] would, so it needs no feature level
//! of its own. Whatever is unusual, such as a receiver that cannot be credited, is left to the general path.

use crate::cross_shard::deliver::credited;
use crate::feature::Feature;
use crate::history::fetched::Fetched;
use crate::history::journal::{Journal, PlainLeg, PostedLeg, Remote};
use crate::ledger::Ledger;
use crate::model::account_kind::{AccountKind, Side};
use crate::model::amount::Currency;
use crate::model::id::{OrderId, TenantId};
use crate::model::posting::JournalKind;
use crate::orders::movement::Payout;
use crate::orders::new_share::NewShare;
use crate::orders::order::Order;
use crate::orders::step::Step;
use crate::protocol::batch::{Command, Request};
use crate::protocol::message::payment::{Origin, Payment};

const KIND: JournalKind = JournalKind::Order;

impl Ledger {
    /// Pays a claim whose receiver is on a neighbour that is settled with this ledger. Returns
    /// whether it did. If not, nothing has changed.
    #[inline]
    pub(crate) fn pay_claim(
        &mut self,
        position: u16,
        request: &Request,
        fetched: &Fetched,
        neighbour: &mut Self,
    ) -> bool {
        let Command::Act { order, action } = &request.command else { return false };
        (self.has(Feature::DirectAnnotations)
            || self.annotation_of(position, request, fetched).is_none())
            && self
                .pay_share(position, request.tenant, *order, action, Some((neighbour, fetched)))
                .is_some()
    }

    /// `None` if the action took no share. Nothing has changed then. Without a neighbour, the caller
    /// sees to the envelope's greeting.
    pub(super) fn pay_share(
        &mut self,
        position: u16,
        tenant: TenantId,
        id: OrderId,
        action: &[u8],
        neighbour: Option<(&mut Self, &Fetched)>,
    ) -> Option<()> {
        // During the migration of lists, any step may have to list its order.
        if id.kind() != Some(AccountKind::Envelope) || self.is_migrating() {
            return None;
        }
        let order = self.orders.get(&id).filter(|order| order.tenant == tenant)?;
        let product = self.products.product(AccountKind::Envelope.into())?;
        let share = product.new_share(order, action, self.now)?;
        let (minor, NewShare { payout, agreed_at, body, last }) = (share.minor(), share);
        let balance = order.balance.checked_sub(payout.amount.minor());
        let balance = balance.filter(|left| (*left == 0) == last.is_some())?;
        // An event for a sender on another shard may need the greeting ahead of it.
        if neighbour.is_some() && last.as_ref().is_some_and(|event| !self.is_here(&event.to)) {
            return None;
        }
        let origin = self.origin(tenant, Some(agreed_at));
        let emptied = last.is_some().then(|| Order { balance, ..order.clone() });
        let currency = order.currency;

        if let Some(leg) = self.plain_share_leg(id, currency, payout, origin) {
            self.write_plain(position, KIND, leg);
        } else {
            let legs = [self.share_leg(id, currency, payout, origin)?];
            self.write(position, &Journal::new(KIND, &legs));
        }
        if self.is_here(&payout.receiver) {
            self.report_received(id, payout);
        } else {
            let payment = Payment { origin, ..self.remote_payout(position, id, currency, payout) };
            let is_paid = neighbour
                .is_some_and(|(to, fetched)| self.hand_share(position, id, &payment, fetched, to));
            if !is_paid {
                self.channels.pay(self.shard_of(&payout.receiver), payment);
            }
        }
        match emptied {
            Some(order) => {
                self.write_order(order, &Step::new(body.to_vec(), None).report(last).end());
            }
            None => self.orders.pay_out(&id, payout.amount, body),
        }
        self.output.shares.push((position, minor));
        Some(())
    }

    #[inline(always)]
    fn plain_share_leg(
        &self,
        envelope: OrderId,
        currency: Currency,
        Payout { receiver, amount }: Payout,
        origin: Option<Origin>,
    ) -> Option<PlainLeg> {
        if !self.books_plain_legs() {
            return None;
        }
        let debit = self.plain_system(AccountKind::Envelope, currency)?;
        let (credit, account) = if self.is_here(&receiver) {
            (self.plain_payee(receiver, origin, amount, currency)?, envelope.payee())
        } else {
            (self.plain_due_to(receiver, currency)?, receiver)
        };
        let remote = Some(Remote { account, transfer: None });
        Some(PlainLeg { debit, credit, amount, currency, remote })
    }

    #[inline(never)]
    fn share_leg(
        &self,
        envelope: OrderId,
        currency: Currency,
        Payout { receiver, amount }: Payout,
        origin: Option<Origin>,
    ) -> Option<PostedLeg> {
        let control = self.system_account(AccountKind::Envelope, currency);
        let debit = control.moved(Side::Debit, amount).ok()?;
        if !self.is_here(&receiver) {
            let due = self.due_to(&receiver, currency);
            return self.remote_leg(debit, &due, amount, receiver).ok();
        }
        let account = self.payee(&receiver).ok().filter(|it| it.currency == currency)?;
        self.check_visible(origin, &account).ok()?;
        let credit = credited(&account, KIND, amount).ok()?;
        let remote = Some(Remote { account: envelope.payee(), transfer: None });
        Some(PostedLeg { debit, credit, amount, remote })
    }
}
