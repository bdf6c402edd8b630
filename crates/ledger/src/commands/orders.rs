//! Orders: made, paid, asked, and brought up to date when they fall due.

use std::sync::Arc;

use crate::account::{Account, AccountKind, Side};
use crate::amount::{Amount, Currency};
use crate::apply::TIMERS_PER_BATCH_MAX;
use crate::batch::{Command, Request};
use crate::channels::{Message, Payment, UNSETTLED_MAX};
use crate::codec;
use crate::commands::deliver::credited;
use crate::commands::dispatch::Dispatch;
use crate::commands::made::Made;
use crate::commands::transfer::Draft;
use crate::event::{Event, EventKey, EventPlace, Notice, REPORT_BYTES_MAX};
use crate::fetched::Fetched;
use crate::hash;
use crate::id::{AccountId, OrderId, TenantId, Time, TransferId};
use crate::isolation::{OPERATOR, Origin};
use crate::journal::{Journal, JournalKind, PostedLeg, Remote};
use crate::ledger::Ledger;
use crate::order::{
    BODY_BYTES_MAX, Clearing, Draw, Occasion, Order, PAYMENTS_MAX, Payout, Present, Products,
    Report, Spending, Step,
};
use crate::rejection::Rejection;
use crate::unclaimed;

/// How long until money that nobody took is offered again.
const OFFER_EVERY_MS: u64 = 24 * 60 * 60 * 1_000;

/// How long an order that was due waits for a shard that is behind.
const PEER_WAITS_MS: u64 = 60 * 1_000;

/// How full orders that are due may make a channel: at midnight they leave a quarter of it to those who ask.
const UNSETTLED_DUE_MAX: usize = UNSETTLED_MAX / 4 * 3;

/// Orders that are due in an entry: so many in any, and for each request as many more as it mostly makes due itself.
const DUE_MIN: usize = 8;
const DUE_PER_REQUEST: usize = 2;

const ENOUGH: &str = "an order pays no more than it has";
const UNBOUNDED: &str = "the shard's own accounts have no bound";
const CHECKED: &str = "the account could pay before anything was written";

/// How many orders that are due an entry brings up to date beside so many requests. Many small entries are under way at once, and a request
/// waits for all before it: so each does about as much for time as for its requests. An entry without any is made only when nobody waits.
fn due_beside(requests: usize) -> usize {
    if requests == 0 {
        return TIMERS_PER_BATCH_MAX;
    }
    requests.saturating_mul(DUE_PER_REQUEST).saturating_add(DUE_MIN).min(TIMERS_PER_BATCH_MAX)
}

impl Ledger {
    /// With products, whose orders it then keeps.
    #[must_use]
    pub fn with_products(mut self, products: &'static dyn Products) -> Self {
        self.products = products;
        self.orders.know(products);
        self
    }

    /// When something is decided now, and what is in force.
    pub(crate) fn present(&self) -> Present<'_> {
        Present { now: self.now, directory: &self.directory, ledger: self }
    }

    /// An order, if memory has it: an open one always, an ended one until it lies in a volume.
    #[must_use]
    pub fn order(&self, id: &OrderId) -> Option<&Order> {
        self.orders.get(id).or_else(|| self.recent.order(id))
    }

    pub(crate) fn make_order(
        &mut self,
        tenant: TenantId,
        (id, currency): (OrderId, Currency),
        (terms, chance): (&[u8], &[u8; 32]),
        fetched: &Fetched,
    ) -> Result<(), Rejection> {
        let is_products = id.kind().is_some_and(|kind| kind != AccountKind::Unclaimed);
        if !is_products || !self.is_here(&id.payee()) {
            return Err(Rejection::InvalidCommand);
        }
        let terms = self.terms_in_force(id, terms);
        if let Some(order) = self.any_order(&id, fetched) {
            if order.tenant != tenant {
                return Err(Rejection::OrderExists);
            }
            return self.products.made_again(order, (currency, terms), self.present());
        }
        let order = Order {
            id,
            tenant,
            currency,
            balance: 0,
            due: None,
            ended_at: None,
            body: Arc::default(),
        };
        let step =
            self.products.decide(&order, Occasion::Made { terms, chance }, self.present())?;
        self.check_owner(&order, &step)?;

        self.write_order(order, step);
        Ok(())
    }

    /// Whether whoever is to own an order can.
    pub(crate) fn check_owner(&self, order: &Order, step: &Step) -> Result<(), Rejection> {
        let Some(owner) = step.owner else { return Ok(()) };
        let owner = self.owned(&owner, order.tenant)?;
        owner.check_open()?;
        if owner.currency != order.currency {
            return Err(Rejection::CurrencyMismatch);
        }
        Ok(())
    }

    /// Asks the order's product, and does what it says. Money that leaves the shard is given back, to be dispatched.
    pub(crate) fn ask_order(
        &mut self,
        position: u16,
        tenant: TenantId,
        (id, action): (OrderId, &[u8]),
        fetched: &Fetched,
    ) -> Result<Option<Dispatch>, Rejection> {
        let order = self.any_order(&id, fetched).filter(|order| order.tenant == tenant);
        let order = order.ok_or(Rejection::OrderNotFound)?;
        let step = self.decide_asked(order, action)?;
        let order = order.clone();
        if step.spends.is_some() {
            return self.spend(position, order, step);
        }
        if let Some(draw) = step.draws {
            self.touch_account(draw.payer);
            self.drawn(&order, draw)?;
        }
        if step.insists {
            self.can_be_taken(&order, &step)?;
        } else {
            let origin = self.payout_origin(&order, &step);
            step.pays
                .iter()
                .try_for_each(|payout| self.check_receiver(origin, &payout.receiver))?;
        }
        let made = self.made(position, &order, &step).transpose()?;
        let refused = step.refuses;
        assert!(
            refused.is_none() || step.is_quiet() && made.is_none(),
            "{id}: a no moves no money"
        );

        self.say_share(position, step.share);
        if order.ended_at.is_some() {
            let is_silent = step.body.is_none() && step.reports.is_none();
            assert!(step.is_quiet() && !step.errand && is_silent, "{id} has ended");
        } else {
            self.follow(position, order, step, made);
        }
        refused.map_or(Ok(None), Err)
    }

    fn decide_asked(&self, order: &Order, action: &[u8]) -> Result<Step, Rejection> {
        let action = self.action_in_force(order.id, action);
        if order.kind() == AccountKind::Unclaimed {
            return unclaimed::ask(order, action);
        }
        self.products.decide(order, Occasion::Asked(action), self.present())
    }

    /// What this request hears for ever, if it asks an order that has ended for what it no longer has: nothing that any log may still
    /// hold can change that, so whoever knows it may say it without writing it down. `None` where the log has the word: the order goes
    /// on, its asker has something of it, or the key was used before. Only memory is asked about the key: whoever has volumes asks them too.
    #[must_use]
    pub fn refusal_for_ever(&self, request: &Request) -> Option<Rejection> {
        let Command::Act { order, action } = &request.command else { return None };
        let order = self.order(order).filter(|order| order.tenant == request.tenant)?;
        if order.ended_at.is_none() || self.outcome(&request.scoped_key()).is_some() {
            return None;
        }
        self.decide_asked(order, action).err()
    }

    /// What an order has given under a key is not kept with the key's outcome: the order knows, and says it again.
    pub(crate) fn say_share_again(
        &mut self,
        position: u16,
        (id, action): (OrderId, &[u8]),
        fetched: &Fetched,
    ) {
        let order = self.any_order(&id, fetched);
        let step = order.map(|order| self.decide_asked(order, action));
        if let Some(Ok(step)) = step {
            self.say_share(position, step.share);
        }
    }

    fn say_share(&mut self, position: u16, share: u32) {
        if share > 0 {
            self.shares.push((position, share));
        }
    }

    /// Pays an order from an account of this shard.
    pub(crate) fn pay_order(
        &mut self,
        position: u16,
        (payer, currency): (Account, Currency),
        (id, credit, amount): (OrderId, AccountId, Amount),
        origin: Option<Origin>,
    ) -> Result<(), Rejection> {
        if payer.currency != currency {
            return Err(Rejection::CurrencyMismatch);
        }
        let (order, step) = self.paid((id, credit), payer.id, (amount, currency), origin)?;
        let debit = payer.after_debit(amount)?;

        self.keep_payer(payer.id, id);
        let remote = Remote { account: id.payee(), transfer: None };
        self.write_paid(position, (order, step), (debit, amount, remote));
        Ok(())
    }

    /// Takes money for an order that came from another shard.
    pub(crate) fn take_paid(
        &mut self,
        position: u16,
        from: u16,
        (id, payment): (OrderId, &Payment),
    ) -> Result<(), Rejection> {
        let Payment { transfer, debit: payer, amount, currency, .. } = *payment;
        let (order, step) =
            self.paid((id, payment.credit), payer, (amount, currency), payment.origin)?;
        let due = self.system_account(AccountKind::DueFrom(from), currency);
        let debit = due.moved(Side::Debit, amount)?;

        let remote = Remote { account: payer, transfer: Some(transfer) };
        self.write_paid(position, (order, step), (debit, amount, remote));
        Ok(())
    }

    /// What a payment makes of an order. The product's rejections, except a freeze, become "not payable".
    fn paid(
        &self,
        (id, credit): (OrderId, AccountId),
        payer: AccountId,
        (amount, currency): (Amount, Currency),
        origin: Option<Origin>,
    ) -> Result<(Order, Step), Rejection> {
        let order = self.orders.get(&id).ok_or(Rejection::OrderNotPayable)?;
        // Any tenant may return a share, and repay what the operator collects into suspense.
        let is_return = credit != id.payee()
            || (order.tenant == OPERATOR && order.kind() == AccountKind::Repayment);
        let is_exempt = is_return && order.currency == currency;
        if !is_exempt && !self.may_pay(origin, order.tenant) {
            return Err(Rejection::OrderNotPayable);
        }
        if order.currency != currency {
            return Err(Rejection::CurrencyMismatch);
        }
        let balance = order.balance.checked_add(amount.minor());
        let balance = balance.ok_or(Rejection::OrderNotPayable)?;
        let step = if credit == id.payee() {
            self.products.decide(order, Occasion::Paid { payer, amount }, self.present())
        } else if credit == id.refund_payee() {
            self.products.refund_funded(order, (payer, amount), self.present())
        } else {
            self.products.share_returned(order, (payer, amount), self.present())
        };
        let step = step.map_err(|why| {
            if why == Rejection::AccountFrozen { why } else { Rejection::OrderNotPayable }
        })?;
        self.check_owner(order, &step).map_err(|_| Rejection::OrderNotPayable)?;
        assert!(step.is_quiet(), "{id}: an order pays nothing in answer to a payment");
        Ok((Order { balance, ..order.clone() }, step))
    }

    pub(crate) fn write_paid(
        &mut self,
        position: u16,
        (order, step): (Order, Step),
        (debit, amount, remote): (Account, Amount, Remote),
    ) {
        let control = self.system_account(order.kind(), order.currency);
        let credit = control.moved(Side::Credit, amount).expect(UNBOUNDED);
        let legs = [PostedLeg { debit, credit, amount, remote: Some(remote) }];
        self.write(position, &Journal::new(JournalKind::Order, &legs));
        self.write_order(order, step);
    }

    /// Does what a product has decided: one journal with all payments, then the order as it is after them, and whom it concerns.
    fn follow(&mut self, position: u16, mut order: Order, mut step: Step, made: Option<Made>) {
        let (kind, origin) = (step.journal_kind(), self.payout_origin(&order, &step));
        let (pays, clears) = (std::mem::take(&mut step.pays), std::mem::take(&mut step.clears));
        let payments =
            pays.len().saturating_add(clears.len()).saturating_add(step.draws.iter().len());
        assert!(payments <= PAYMENTS_MAX, "{}: too many payments at once", order.id);
        let mut draft = Draft { ledger: self, accounts: Vec::new() };
        let mut legs = Vec::with_capacity(payments);
        legs.extend(step.draws.map(|draw| draft.draw(&mut order, draw)));
        legs.extend(clears.into_iter().map(|clearing| draft.clear(&mut order, clearing)));
        let (mut away, mut left_over, mut received) = (Vec::new(), Vec::new(), Vec::new());
        for payout in pays {
            let Payout { receiver, amount } = payout;
            let leg = u8::try_from(legs.len()).expect("64 legs at the most");
            order.balance = order.balance.checked_sub(amount.minor()).expect(ENOUGH);
            let control = draft.system(order.kind(), order.currency);
            let debit = draft.put(control.moved(Side::Debit, amount).expect(UNBOUNDED));
            let mut counter = order.id.payee();
            let credit = if draft.ledger.is_here(&receiver) {
                let credited = draft.receiver(payout, order.currency, kind, origin);
                if credited.is_ok() {
                    received.push(payout);
                }
                credited.unwrap_or_else(|why| {
                    left_over.push((leg, (payout, why)));
                    let unclaimed = draft.system(AccountKind::Unclaimed, order.currency);
                    unclaimed.moved(Side::Credit, amount).expect(UNBOUNDED)
                })
            } else {
                away.push((leg, payout));
                counter = receiver;
                let peer = draft.ledger.shard_of(&receiver);
                let due = draft.system(AccountKind::DueTo(peer), order.currency);
                due.moved(Side::Credit, amount).expect(UNBOUNDED)
            };
            let credit = draft.put(credit);
            let remote = Some(Remote { account: counter, transfer: None });
            legs.push(PostedLeg { debit, credit, amount, remote });
        }
        if !legs.is_empty() {
            self.write(position, &Journal::new(kind, &legs));
        }
        let transfer = self.transfer_at(position);
        for (leg, refused) in left_over {
            self.keep_unclaimed((transfer, leg), (order.id, order.currency), refused);
            self.report_not_received(order.id, refused);
        }
        for (leg, payout) in away {
            self.send_payout((transfer, leg), &order, (payout, kind), origin);
        }
        for payout in received {
            if step.refunds {
                self.tell_refund(order.id, payout);
            } else {
                self.report_received(order.id, payout);
            }
        }
        let handed_over = made.as_ref().map_or(0, Made::handed_over);
        order.balance = order.balance.checked_sub(handed_over).expect(ENOUGH);
        let told = step.tells.take();
        self.write_order(order, step);
        if let Some(made) = made {
            self.write_made(position, made);
        }
        if let Some((id, said)) = told {
            self.tell_order(&id, &said);
        }
    }

    /// The origin of a step's payouts. Refunds have none: they reach any tenant.
    fn payout_origin(&self, order: &Order, step: &Step) -> Option<Origin> {
        self.origin(order.tenant, step.agreed_at).filter(|_| !step.refunds)
    }

    /// Sends money from an order to another shard. No key waits for what becomes of it.
    fn send_payout(
        &mut self,
        (transfer, leg): (TransferId, u8),
        order: &Order,
        (payout, kind): (Payout, JournalKind),
        origin: Option<Origin>,
    ) {
        let Payout { receiver, amount } = payout;
        let payment = Payment {
            transfer,
            debit: order.id.payee(),
            credit: receiver,
            amount,
            currency: order.currency,
            kind,
            leg,
            is_whole: false,
            reverses: None,
            origin,
        };
        self.channels.pay(self.shard_of(&receiver), payment);
    }

    pub(crate) fn write_order(&mut self, mut order: Order, step: Step) {
        let Step { body, due, ends, errand, reports, .. } = step;
        if errand {
            self.errands.push(order.id);
        }
        if let Some(report) = reports {
            self.send_report(&order, report);
        }
        if let Some(body) = body {
            assert!(body.len() <= BODY_BYTES_MAX, "{}: its body is too long", order.id);
            order.body = body.into();
        }
        if ends {
            assert_eq!(order.balance, 0, "{} ends with nothing left", order.id);
            (order.due, order.ended_at) = (None, Some(self.now));
            self.orders.remove(&order.id);
            self.recent.keep_order(self.now, order);
        } else {
            order.due = due;
            self.orders.put(order);
        }
    }

    /// Says what an order has to say: at once to who lives here, and over the channel to others.
    pub(crate) fn send_report(&mut self, order: &Order, Report { to, copy_to, what }: Report) {
        assert!(what.len() <= REPORT_BYTES_MAX, "{}: its report is too long", order.id);
        if !self.is_event_in_force(&what) {
            return;
        }
        let Order { id: order, tenant, currency, .. } = *order;
        let what: Arc<[u8]> = what.into();
        for to in std::iter::once(to).chain(copy_to) {
            let notice = Notice { order, tenant, currency, to, what: Arc::clone(&what) };
            if self.is_here(&to) {
                self.hear(&notice);
            } else {
                self.channels.send(self.shard_of(&to), Message::Notice(notice));
            }
        }
    }

    /// Keeps what an order says to an account of this shard. Who is another tenant's, or has another currency, is not told: no order of his
    /// could say it. But he may have paid it, and stays open for it no longer when it is over.
    pub(crate) fn hear(&mut self, Notice { order, tenant, currency, to, what }: &Notice) {
        if self.sent.has(*to, *order) && self.products.is_last(what) {
            self.sent.remove(*to, *order);
        }
        if !self.owned(to, *tenant).is_ok_and(|account| account.currency == *currency) {
            return;
        }
        let place = EventPlace { index: self.index, number: self.numbering.take() };
        let event = Event { order: *order, at: self.now, what: Arc::clone(what) };
        self.recent.keep_event(EventKey { account: *to, place }, event);
        self.reported.push((*tenant, *to));
    }

    /// Money of an order's that its receiver could not take waits for him in an order of its own. It is offered again only where
    /// what is in the way can pass: a closed account stays closed, and whoever opens one that was not there is somebody else.
    pub(crate) fn keep_unclaimed(
        &mut self,
        (transfer, leg): (TransferId, u8),
        (from, currency): (OrderId, Currency),
        (Payout { receiver, amount }, why): (Payout, Rejection),
    ) {
        let mut name = Vec::with_capacity(24);
        codec::put_hot(&(transfer, leg), &mut name);
        let mut body = Vec::with_capacity(16);
        codec::put_hot(&receiver, &mut body);
        self.orders.put(Order {
            id: OrderId::new(AccountKind::Unclaimed, hash::fingerprint(&name), from.slot()),
            tenant: TenantId(0),
            currency,
            balance: amount.minor(),
            due: self.offers_again(why),
            ended_at: None,
            body: body.into(),
        });
    }

    fn offers_again(&self, why: Rejection) -> Option<Time> {
        let can_pass = matches!(why, Rejection::AccountFrozen | Rejection::BalanceLimit);
        can_pass.then(|| self.now.plus_ms(OFFER_EVERY_MS))
    }

    /// Brings orders up to date that nobody has asked, a bounded number, at places in the log behind the batch's requests. Says
    /// how many they were.
    pub(crate) fn settle_due(&mut self, requests: usize) -> u16 {
        let first = u16::try_from(requests).expect("a batch has at most 2,048 requests");
        let places = (first..).take(due_beside(requests));
        let mut settled = 0_u16;
        for position in places {
            let Some(id) = self.orders.first_due(self.now) else { break };
            settled = settled.saturating_add(1);
            let order = self.orders.get(&id).expect("only open orders fall due").clone();
            let mut step = if order.kind() == AccountKind::Unclaimed {
                self.offer(&order)
            } else {
                let step = self.products.decide(&order, Occasion::Due, self.present());
                step.expect("a deadline forbids nothing")
            };
            if let Some(Spending { payee, .. }) = &step.spends {
                if self.is_behind(payee) {
                    self.write_order(order, self.peer_waits());
                    continue;
                }
                match self.spend_due(position, &order, step) {
                    None => continue,
                    Some(refused) => step = refused,
                }
            }
            let made = match self.made(position, &order, &step) {
                Some(Err(why)) => {
                    step = self.decide_refused(&order, why);
                    None
                }
                Some(Ok(made)) => Some(made),
                None => None,
            };
            let is_later = step.ends || step.due.is_none_or(|due| due > self.now);
            assert!(is_later, "{id}: an order that was due is due later, or never");
            if step.insists && self.can_be_taken(&order, &step).is_err() {
                let due = Some(self.now.plus_ms(OFFER_EVERY_MS));
                step = Step { due, ..Step::default() };
            }
            if step.pays.iter().any(|payout| self.is_behind(&payout.receiver)) {
                step = self.peer_waits();
            }
            self.follow(position, order, step, made);
        }
        settled
    }

    /// It does nothing yet, for a shard that is behind.
    fn peer_waits(&self) -> Step {
        Step { due: Some(self.now.plus_ms(PEER_WAITS_MS)), ..Step::default() }
    }

    /// Whether an account's shard has so much unsettled that nobody is to pay it now. What is asked for, the leader holds back.
    fn is_behind(&self, receiver: &AccountId) -> bool {
        let bound = u64::try_from(UNSETTLED_DUE_MAX).unwrap_or(u64::MAX);
        !self.is_here(receiver) && self.unsettled(self.shard_of(receiver)) >= bound
    }

    /// Whether everybody who lives here can take what a step pays him.
    fn can_be_taken(&self, order: &Order, step: &Step) -> Result<(), Rejection> {
        let draft = Draft { ledger: self, accounts: Vec::new() };
        let origin = self.payout_origin(order, step);
        let mut here = step.pays.iter().filter(|payout| self.is_here(&payout.receiver));
        here.try_for_each(|payout| {
            draft.receiver(*payout, order.currency, step.journal_kind(), origin).map(drop)
        })
    }

    /// Money that waits for its receiver goes to him, if he can take it or is elsewhere; or it waits for another day.
    fn offer(&self, order: &Order) -> Step {
        let receiver = codec::get_hot(&order.body).expect("written by this ledger");
        let amount = Amount::from_minor(order.balance).expect("made with an amount");
        let payout = Payout { receiver, amount };
        let draft = Draft { ledger: self, accounts: Vec::new() };
        if self.is_here(&receiver)
            && let Err(why) = draft.receiver(payout, order.currency, JournalKind::Order, None)
        {
            return Step { due: self.offers_again(why), ..Step::default() };
        }
        Step { pays: vec![payout], ends: true, ..Step::default() }
    }

    /// The account from which an order takes money, after that.
    pub(crate) fn drawn(
        &self,
        order: &Order,
        Draw { payer, amount }: Draw,
    ) -> Result<Account, Rejection> {
        let payer = self.owned(&payer, order.tenant)?;
        if payer.currency != order.currency {
            return Err(Rejection::CurrencyMismatch);
        }
        payer.after_debit(amount)
    }

    /// The order, wherever it lies, unless it has been forgotten.
    fn any_order<'a>(&'a self, id: &OrderId, fetched: &'a Fetched) -> Option<&'a Order> {
        let is_known =
            |order: &&Order| order.ended_at.is_some_and(|at| !self.retention.forgets(at));
        self.order(id).or_else(|| fetched.order(id).filter(is_known))
    }
}

impl Draft<'_> {
    /// Takes money for an order from an account that can pay it.
    fn draw(&mut self, order: &mut Order, draw: Draw) -> PostedLeg {
        let debit = self.put(self.ledger.drawn(order, draw).expect(CHECKED));
        let credit = self.take_in(order, draw.amount);
        let remote = Some(Remote { account: order.id.payee(), transfer: None });
        PostedLeg { debit, credit, amount: draw.amount, remote }
    }

    /// Moves money between the shard's own accounts, or between one of them and the order.
    fn clear(&mut self, order: &mut Order, clearing: Clearing) -> PostedLeg {
        let Clearing { debit, credit, amount } = clearing;
        let are_own =
            debit.iter().chain(&credit).all(|kind| kind.is_system() && kind.control().is_none());
        assert!(are_own && debit != credit, "{}: not the shard's own to clear", order.id);
        let from = debit.unwrap_or_else(|| {
            order.balance = order.balance.checked_sub(amount.minor()).expect(ENOUGH);
            order.kind()
        });
        let debited = self.system(from, order.currency).moved(Side::Debit, amount);
        let debit = self.put(debited.expect(UNBOUNDED));
        let credit = match credit {
            None => self.take_in(order, amount),
            Some(to) => {
                let credited = self.system(to, order.currency).moved(Side::Credit, amount);
                self.put(credited.expect(UNBOUNDED))
            }
        };
        let remote = Some(Remote { account: order.id.payee(), transfer: None });
        PostedLeg { debit, credit, amount, remote }
    }

    /// The order has so much more: gives its control account after that.
    fn take_in(&mut self, order: &mut Order, amount: Amount) -> Account {
        let balance = order.balance.checked_add(amount.minor());
        order.balance = balance.expect("an order holds no more than an account");
        let control = self.system(order.kind(), order.currency).moved(Side::Credit, amount);
        self.put(control.expect(UNBOUNDED))
    }

    /// The account after an order has paid it.
    fn receiver(
        &self,
        payout: Payout,
        currency: Currency,
        kind: JournalKind,
        origin: Option<Origin>,
    ) -> Result<Account, Rejection> {
        let receiver = self.account(&payout.receiver)?;
        self.ledger.check_visible(origin, &receiver)?;
        if receiver.currency != currency {
            return Err(Rejection::CurrencyMismatch);
        }
        credited(&receiver, kind, payout.amount)
    }
}
