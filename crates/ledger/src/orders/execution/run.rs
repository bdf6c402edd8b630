//! Gets a step from an order's product, and carries it out.

use crate::cross_shard::dispatch::Dispatch;
use crate::feature::Feature;
use crate::ledger::Ledger;
use crate::model::account_kind::AccountKind;
use crate::model::id::{OrderId, TransferId};
use crate::orders::order::Order;
use crate::orders::product::{Present, Product, Trigger};
use crate::orders::step::{Effect, Making, Next, Spending, Step};
use crate::protocol::batch::Leg;
use crate::protocol::message::MessageKind;
use crate::protocol::outcome::{Posted, Revocation};
use crate::protocol::rejection::Rejection;

impl Ledger {
    pub(super) fn product(&self, order: &Order) -> Result<&'static dyn Product, Rejection> {
        self.products.of(order.id).ok_or(Rejection::InvalidCommand)
    }

    pub(crate) fn present(&self) -> Present<'_> {
        self.present_in(self.transfer_at(0))
    }

    /// What a product reads in a step that belongs to a transfer.
    pub(super) fn present_in(&self, transfer: TransferId) -> Present<'_> {
        Present {
            now: self.now,
            directory: &self.directory,
            is_operator: false,
            credential: None,
            ledger: self,
            transfer,
            children: &[],
        }
    }

    pub(super) fn decide(&self, order: &Order, trigger: Trigger<'_>) -> Result<Step, Rejection> {
        self.decide_in(self.present(), order, trigger)
    }

    /// The only caller of [`Product::decide`], so every step of a product is validated.
    pub(super) fn decide_in(
        &self,
        present: Present<'_>,
        order: &Order,
        trigger: Trigger<'_>,
    ) -> Result<Step, Rejection> {
        let step = self.product(order)?.decide(order, trigger, present)?;
        if !step.is_valid(order, trigger, self.now) {
            return Err(Rejection::InvalidCommand);
        }
        for effect in &step.effects {
            let (Effect::RequireOwner(owner) | Effect::Protect(owner, _) | Effect::Meter(owner)) =
                effect
            else {
                continue;
            };
            let owner = self.owned(owner, order.tenant)?;
            owner.check_open()?;
            if owner.currency != order.currency {
                return Err(Rejection::CurrencyMismatch);
            }
            let is_for_wallets = !matches!(effect, Effect::RequireOwner(_));
            if !owner.may_own(order) || (is_for_wallets && !owner.is_wallet()) {
                return Err(Rejection::NotAWallet);
            }
        }
        Ok(step)
    }

    /// Runs the step of an action, a message or a deadline. Returns its transfer to another shard, if it makes one.
    /// Only the lending cap, the exclusive effect and a new order can fail, and they do so before anything is written.
    pub(super) fn run_step(
        &mut self,
        position: u16,
        order: &Order,
        step: &Step,
    ) -> Result<Option<Dispatch>, Rejection> {
        let balance = step.balance_after(order).ok_or(Rejection::InvalidCommand)?;
        let debt = step.receivables_after(order).ok_or(Rejection::InvalidCommand)?.stored();
        let (mut dispatch, mut made) = (None, None);
        for effect in &step.effects {
            if let Effect::MakeUnpaid(kind, terms) = effect {
                let making = Making { kind: *kind, terms: terms.clone(), paid: None };
                made = Some(self.prepare_made(position, order, &making)?);
            } else if let Effect::Lend { needed, .. } = *effect {
                self.check_allowance(order, needed)?;
            }
        }
        match step.exclusive() {
            Some(Effect::Post(movement)) => {
                dispatch = self.post_movement(position, order, movement)?;
            }
            Some(Effect::Spend(spending)) => dispatch = self.spend(position, order, spending)?,
            Some(Effect::Make(making)) => made = Some(self.prepare_made(position, order, making)?),
            _ => {}
        }

        self.write_order(Order { balance, debt, ..order.clone() }, step);
        if let Some(made) = made {
            self.write_made(position, made);
        }
        for effect in &step.effects {
            if let Effect::Tell(other, message) = effect {
                self.tell_order(order, *other, message);
            } else if let Effect::TellLines(wallet) = effect
                && let Ok(wallet) = self.owned(wallet, order.tenant)
            {
                self.tell_lines(&wallet);
            } else if let Effect::Closing(wallet, change) = *effect {
                self.change_closing(order, wallet, change);
            } else if let (Effect::Spend(Spending { note, .. }), None) = (effect, &dispatch) {
                self.notify_order(&order.id, Trigger::Spent { note, refused: None });
            }
        }
        Ok(dispatch)
    }

    fn spend(
        &mut self,
        position: u16,
        order: &Order,
        &Spending { payer, payee, amount, agreed_at, is_collection, ref note }: &Spending,
    ) -> Result<Option<Dispatch>, Rejection> {
        // Ids are predictable, so a caller can name the order itself as the payee.
        if payee == order.id.payee() {
            return Err(Rejection::SameAccount);
        }
        self.touch_account(payer);
        let leg = Leg { debit: payer, credit: payee, amount };
        let approval = self.approval_of(order, payer);
        let dispatch = self.past_freezes(leg, is_collection, |it| {
            it.transfer(position, order.tenant, agreed_at, approval, order.currency, leg)
        })?;
        let spent_by = || Some(Box::new((order.id, note.clone())));
        Ok(dispatch.map(|dispatch| Dispatch { spent_by: spent_by(), ..dispatch }))
    }

    /// Triggers an order if it is open. No caller waits, so a rejection is only counted.
    pub(crate) fn notify_order(&mut self, id: &OrderId, trigger: Trigger<'_>) {
        let Some(order) = self.orders.get(id) else { return };
        match self.decide(order, trigger) {
            Ok(step) => self.write_order(order.clone(), &step),
            Err(why) => self.note_failed_step(*id, why),
        }
    }

    /// Records the failure of a step that no caller waits for.
    pub(super) fn note_failed_step(&mut self, order: OrderId, why: Rejection) {
        self.failed_steps = self.failed_steps.saturating_add(1);
        self.output.failed_step.get_or_insert((order, why));
    }

    /// How many steps without a caller have failed since this value was created or restored.
    #[must_use]
    pub const fn failed_steps(&self) -> u64 {
        self.failed_steps
    }

    /// Runs the part of a step that every trigger allows: events, messages, answers, the external call and the new state.
    pub(crate) fn write_order(&mut self, mut order: Order, step: &Step) {
        for effect in &step.effects {
            if let Effect::Report(report) = effect {
                self.send_report(&order, report);
            } else if let Effect::Send(to, message) = effect {
                self.send_message(&order, *to, MessageKind::Sent, message);
            } else if let Effect::Answer(transfer, result) = *effect
                && let Some(done) = self.channels.take_answered(&transfer, order.id)
            {
                self.orders.unpin(order.id);
                self.keep_final(&done, result.map(|()| Posted { transfer, at: self.now }));
            } else if let Effect::Rewrite(id, body) = effect
                && let Some(other) = self.orders.get(id).filter(|it| it.tenant == order.tenant)
            {
                self.orders.put(Order { body: body.as_slice().into(), ..other.clone() });
            } else if let Effect::Protect(account, is_on) = *effect {
                self.set_protected(account, is_on);
            } else if let Effect::Meter(account) = *effect {
                self.start_meter(account);
            } else if let Effect::CountPayment(account) = *effect {
                self.count_payment(account);
            } else if matches!(effect, Effect::ExternalCall) {
                self.output.external_calls.push(order.id);
            } else if let Effect::Child(parent, value) = effect
                && self.has(Feature::ChildRecords)
            {
                let position = self.add_child(*parent, value);
                self.list_child(&order, *parent, position);
            } else if let Effect::Lend { change, .. } = *effect {
                self.count_lending(&order, change);
            } else if let Effect::Audit(what) = effect {
                self.audit_policy(order.tenant, what);
            } else if let Effect::ShareKey { wallet, reader } = *effect {
                self.share_key(wallet, reader);
            } else if let Effect::NameSubject { wallet, reader } = *effect {
                self.name_subject(order.id, wallet, reader);
            } else if let Effect::Revoked(account) = *effect
                && let Some(guard) = self.products.guard()
            {
                let record = guard.record(order.tenant, account);
                let closure = guard.closure(order.tenant, account);
                self.output.revoked.push(Revocation { account, record, closure });
            }
        }
        let before = order.clone();
        step.update(&mut order, self.now);
        self.list_order(&before, &order);
        if step.next == Next::End {
            self.orders.remove(&order.id);
            if order.id.kind() == Some(AccountKind::Envelope) {
                self.output.ended_envelopes.push(order.id);
            } else if order.id.is_handle() {
                return;
            }
            self.recent.keep_order(self.now, order);
        } else {
            self.orders.put(order);
        }
    }
}
