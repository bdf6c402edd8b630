//! Runs the tenant's [risk rules](crate::risk) on a payment that is authorized and within its limits, and applies their verdict.
//!
//! A scam's victim gives the password willingly. So only an authorization by password that comes *after* a challenge answers it:
//! by then the wallet has shown its warning.
//!
//! Invariants:
//! - A stopped payment uses up no authorization, and counts nowhere. The record only notes the [`Stop`].
//! - No rule stops a debt's repayment, a return, or a payment for which no customer is present.

use bincode::{Decode, Encode};
use ledger::directory::Reporter;
use ledger::{
    AccountId, AccountKind, Amount, Effect, Feature, HoldId, Key, Order, OrderId, Plant, Posted,
    Present, RefusedDebit, Rejection, RiskRecord, Signed, Step, Time, TransferId,
};

use super::Authorized;
use super::state::{Consent, named_shares};
use crate::customer::body::{Body, encode};
use crate::event::EventKind;
use crate::event::risk::Judged;
use crate::message::consent::{AuthorizationId, Method, Payee};
use crate::model::card::CardId;
use crate::risk::{
    self, Features, Finding, Kind, PayeeReports, Payment, Reason, Rules, Source, Verdict,
};
use crate::tables::in_cny;

/// The stops that a record remembers. A retry of an older one is reported again.
const STOPS_MAX: usize = 16;

/// How long a stop is remembered after the payment's last attempt, and so how long a challenge can be answered: a day.
const STOP_MS: u64 = 24 * 60 * 60 * 1_000;

/// A payment to screen.
#[derive(Clone, Copy, Debug)]
pub(in crate::customer) struct Outgoing {
    pub(in crate::customer) payee: Payee,
    pub(in crate::customer) amount: Amount,
    /// The amount that its authorization names.
    pub(in crate::customer) requested: Amount,
    pub(in crate::customer) kind: Kind,
    pub(in crate::customer) source: Source,
    /// Its name, once it has paid.
    pub(in crate::customer) about: Judged,
    pub(in crate::customer) counts: Counts,
    /// The account behind an order, if the record knows it.
    pub(in crate::customer) merchant: Option<AccountId>,
}

/// What a payment adds to the wallet's profile.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::customer) enum Counts {
    /// It counts in the hour and the day, and trains the habit.
    Fully,
    InWindows,
    Nowhere,
    /// It is only the consent to later payments.
    Later,
}

impl Outgoing {
    pub(in crate::customer) const fn new(
        payee: Payee,
        amount: Amount,
        kind: Kind,
        source: Source,
        transfer: TransferId,
    ) -> Self {
        Self {
            payee,
            amount,
            requested: amount,
            kind,
            source,
            about: Judged::Transfer(transfer),
            counts: match kind {
                Kind::TopUp => Counts::Nowhere,
                Kind::Debt | Kind::Return => Counts::InWindows,
                Kind::Transfer
                | Kind::Envelope
                | Kind::Purchase
                | Kind::Withdrawal
                | Kind::OthersCard => Counts::Fully,
            },
            merchant: None,
        }
    }

    /// The confirmation of a service order, or the authorization of a service.
    pub(in crate::customer) const fn of_service(
        order: OrderId,
        merchant: AccountId,
        amount: Amount,
        present: Present<'_>,
    ) -> Self {
        let paid = Self::new(
            Payee::Account(merchant),
            amount,
            Kind::Purchase,
            Source::Balance,
            present.transfer(),
        );
        Self { about: Judged::Order(order), ..paid }
    }

    /// The same payment, named after the order that its step makes for a bank.
    pub(in crate::customer) fn through_bank(self, record: &Order, present: Present<'_>) -> Self {
        let posted = Posted { transfer: present.transfer(), at: present.now };
        Self { about: Judged::Order(posted.made(AccountKind::Repayment, record.id.slot())), ..self }
    }

    /// The same payment as a hold. A held transaction keeps its own name.
    pub(super) const fn held(self, hold: HoldId, transfer: Option<TransferId>) -> Self {
        let about = if transfer.is_some() { self.about } else { Judged::Hold(hold) };
        Self { about, counts: Counts::InWindows, ..self }
    }
}

/// A payment that a rule has stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(in crate::customer) struct Stop {
    /// `None` for a leg of another shard's transaction.
    key: Option<Key>,
    payee: Payee,
    amount: Amount,
    verdict: Verdict,
    until: Time,
    /// The authorization that has answered its challenge.
    answer: Option<AuthorizationId>,
    /// Whether the payment has passed since.
    has_passed: bool,
}

impl Stop {
    /// Whether it is about this payment, whatever pays it and under whichever of its ids.
    fn is_about(&self, payee: Payee, amount: Amount, wallet: AccountId) -> bool {
        let plain = |payee: Payee| payee.without_receivers().without_credit().on_shard_of(wallet);
        self.amount == amount
            && [Some(plain(self.payee)), plain(self.payee).spare()].contains(&Some(plain(payee)))
    }
}

/// A stop, before the record has noted it.
#[derive(Debug)]
pub(crate) struct Stopped {
    why: Rejection,
    stop: Stop,
    /// The finding and the event.
    effects: Vec<Effect>,
}

impl Stopped {
    pub(in crate::customer) const fn why(&self) -> Rejection {
        self.why
    }

    /// The step of `order`, which is the record, a credit line or a closure, in place of the payment.
    pub(crate) fn into_step(self, order: &Order, record: &Order) -> Step {
        let reject = Effect::Reject(self.why);
        let noted = self.note(record);
        if order.id == record.id {
            return noted.with(reject);
        }
        let rewrite = noted.body.map(|body| Effect::Rewrite(record.id, body));
        Step::unchanged(order).with_all(noted.effects).with(rewrite).with(reject)
    }

    /// A retry with the same verdict is not reported again.
    fn note(self, record: &Order) -> Step {
        let Self { stop, effects, .. } = self;
        let mut body = Body::of(record);
        body.drop_stops(stop.until.minus_ms(STOP_MS));
        let count = body.stops.len();
        body.stops.retain(|old| {
            Stop { until: stop.until, answer: None, has_passed: false, ..*old } != stop
        });
        let effects = if body.stops.len() == count { effects } else { Vec::new() };
        if body.stops.len() >= STOPS_MAX {
            body.stops.remove(0);
        }
        body.stops.push(stop);
        Step { body: Some(encode(&body)), effects, ..Step::unchanged(record) }
    }
}

impl From<Box<Stopped>> for RefusedDebit {
    fn from(stopped: Box<Stopped>) -> Self {
        Self { why: stopped.why, note: Some(Box::new(move |record: &Order| stopped.note(record))) }
    }
}

impl Body {
    /// Screens a payment, and adds it to the profile. Returns the effects that flag it, which are usually none.
    pub(in crate::customer) fn screen(
        &mut self,
        outgoing: &Outgoing,
        consent: &Consent,
        record: &Order,
        present: Present<'_>,
    ) -> Result<Vec<Effect>, Box<Stopped>> {
        let wallet = present.account(self.account).filter(|it| it.protected);
        let Some(wallet) = wallet.filter(|_| present.has(Feature::RiskRules)) else {
            return Ok(Vec::new());
        };
        let (Present { now, directory, .. }, minor) = (present, outgoing.amount.minor());
        let payment = Payment {
            at: now,
            minor,
            currency: record.currency,
            cny_minor: in_cny(directory, minor, record.currency, now),
            kind: outgoing.kind,
            source: outgoing.source,
            method: consent.method,
            wallet_opened: Some(wallet.opened_at),
            device_enrolled: consent.device_enrolled,
            payee: reports_against(outgoing, record, present),
        };
        let features = Features::of(&payment, &self.profile);
        let score = Rules::of(directory, record.tenant).score(&features);
        let effects = if score.verdict.max(score.shadow_verdict) == Verdict::Allow {
            Vec::new()
        } else {
            let can_stop = score.verdict > Verdict::Flag
                && payment.can_be_stopped()
                && directory.enforces_rules(record.tenant)
                && !(score.verdict == Verdict::Challenge
                    && self.use_answer(outgoing, consent, present));
            self.apply_verdict(outgoing, &features, can_stop, record, present)?
        };
        if Plant::UncountedPayments.is_on()
            && account_of(outgoing.payee).is_some_and(|it| present.account(it).is_none())
        {
            return Ok(effects);
        }
        for stop in &mut self.stops {
            stop.has_passed |= stop.is_about(outgoing.payee, outgoing.requested, self.account);
        }
        match outgoing.counts {
            Counts::Fully => self.profile.observe(minor, now),
            Counts::InWindows => self.profile.observe_hold(minor, now),
            Counts::Nowhere | Counts::Later => {}
        }
        Ok(effects)
    }

    #[cold]
    fn apply_verdict(
        &self,
        outgoing: &Outgoing,
        features: &Features,
        is_stopped: bool,
        record: &Order,
        present: Present<'_>,
    ) -> Result<Vec<Effect>, Box<Stopped>> {
        let rules = Rules::of(present.directory, record.tenant);
        let (score, amount, key) = (rules.score(features), outgoing.amount, present.key());
        let about = key.filter(|_| is_stopped).map_or(outgoing.about, Judged::Request);
        let finding = Finding {
            payer: self.account,
            payee: account_of(outgoing.payee),
            about,
            amount,
            currency: record.currency,
            verdict: score.verdict,
            is_stopped,
            points: score.points,
            shadow_verdict: score.shadow_verdict,
            rules: rules
                .matched(&score)
                .map(|(name, is_shadow)| (name.to_owned(), is_shadow))
                .collect(),
        };
        let mut effects = vec![Effect::Child(Finding::parent(record.tenant), finding.encode())];
        if !is_stopped {
            let flagged = EventKind::Screened {
                about,
                verdict: Verdict::Flag,
                reason: Reason::Other,
                amount,
            };
            effects.extend(
                flagged
                    .to(self.account)
                    .filter(|_| score.verdict > Verdict::Allow)
                    .map(Effect::Report),
            );
            return Ok(effects);
        }
        let verdict = score.verdict;
        let event = EventKind::Screened { about, verdict, reason: rules.reason(features), amount };
        let decisions = RiskRecord::parent(self.account.to_u128());
        effects.push(Effect::Child(decisions, RiskRecord::Event(event.encode()).to_bytes()));
        effects.extend(event.to(self.account).map(Effect::Report));
        let why = match verdict {
            Verdict::Challenge => Rejection::RiskChallenged,
            Verdict::Hold => Rejection::RiskHeld,
            Verdict::Allow | Verdict::Flag | Verdict::Deny => Rejection::RiskDenied,
        };
        let until = present.now.plus_ms(STOP_MS);
        let stop = Stop {
            key,
            payee: outgoing.payee,
            amount: outgoing.requested,
            verdict,
            until,
            answer: None,
            has_passed: false,
        };
        Err(Box::new(Stopped { why, stop, effects }))
    }

    /// Lets a new authorization by password answer the challenges of its payments. It then replaces the authorizations that were
    /// challenged, so that the customer's two confirmations pay once.
    pub(super) fn answer_challenges(&mut self, new: &[Authorized]) {
        let mut answers = None;
        for stop in
            self.stops.iter_mut().filter(|it| it.verdict == Verdict::Challenge && !it.has_passed)
        {
            let is_answer = |it: &&Authorized| {
                it.method == Method::Password && stop.is_about(it.payee, it.amount, self.account)
            };
            let answer = new.iter().find(is_answer).map(|it| it.id);
            (stop.answer, answers) = (answer.or(stop.answer), answer.or(answers));
        }
        for new in new.iter().filter(|_| answers.is_some()) {
            let authorized = &mut self.wallet.authorized;
            let is_replaced = |old: &Authorized| (old.payee, old.amount) == (new.payee, new.amount);
            if let Some(place) = authorized.iter().rposition(is_replaced) {
                authorized.remove(place);
            }
        }
    }

    /// Whether the payment has an authorization that answers a challenge. A signed payment has not used one yet, and does so here.
    fn use_answer(&mut self, outgoing: &Outgoing, consent: &Consent, present: Present<'_>) -> bool {
        let is_same = |stop: &Stop| stop.is_about(outgoing.payee, outgoing.requested, self.account);
        if outgoing.counts == Counts::Later {
            // A consent comes with its request, so this password is newer than the challenge.
            let is_open = |stop: &Stop| {
                stop.verdict == Verdict::Challenge && !stop.has_passed && is_same(stop)
            };
            return consent.method == risk::Method::Password && self.stops.iter().any(is_open);
        }
        // One answer covers the other legs of the challenged request, and nothing else in its authorization.
        let is_answer = |id| {
            self.stops
                .iter()
                .any(|it| it.answer == Some(id) && (is_same(it) || it.key == present.key()))
        };
        if consent.authorization.is_some() {
            return consent.method == risk::Method::Password
                && consent.authorization.is_some_and(is_answer);
        }
        let place = self.find_authorized(outgoing.payee, outgoing.requested, present);
        let place = place
            .filter(|place| self.wallet.authorized.get(*place).is_some_and(|it| is_answer(it.id)));
        place.map(|place| self.wallet.authorized.remove(place)).is_some()
    }

    /// The answer to a payment that lacks an authorization. One that a rule has put off may have outlived its authorization, and
    /// must not lose its key for that.
    pub(super) fn unauthorized(&self, present: Present<'_>) -> Rejection {
        let is_waiting = |it: &Stop| it.key.is_some() && it.key == present.key() && !it.has_passed;
        if self.stops.iter().any(is_waiting) {
            Rejection::RiskChallenged
        } else {
            Rejection::AuthorizationNeeded
        }
    }

    pub(super) fn drop_stops(&mut self, now: Time) {
        self.stops.retain(|stop| now < stop.until);
    }

    /// Screens a consent to later payments. It was given by password, unless it is `signed`.
    pub(in crate::customer) fn screen_consent(
        &mut self,
        outgoing: Outgoing,
        signed: Option<Signed>,
        record: &Order,
        present: Present<'_>,
    ) -> Result<Vec<Effect>, Box<Stopped>> {
        let key = signed.and_then(|signed| self.device_keys.iter().find(|it| it.id == signed.key));
        let method =
            if signed.is_some() { risk::Method::DeviceKey } else { risk::Method::Password };
        let consent =
            Consent { method, device_enrolled: key.map(|it| it.created), ..Consent::default() };
        self.screen(&Outgoing { counts: Counts::Later, ..outgoing }, &consent, record, present)
    }

    /// The step that sets a card's plan or autopay. One for another person's card is screened, because now the customer is present.
    pub(in crate::customer) fn schedule_step(
        &mut self,
        card: CardId,
        minor: u64,
        record: &Order,
        present: Present<'_>,
    ) -> Step {
        let (amount, changed) =
            (Amount::from_minor(minor).ok(), EventKind::CardChanged { card }.to(self.account));
        let Some(amount) = amount.filter(|_| self.card(card).is_some_and(|it| it.is_others)) else {
            return self.step().report(changed);
        };
        let outgoing = Outgoing::new(
            Payee::Card(card),
            amount,
            Kind::OthersCard,
            Source::Balance,
            present.transfer(),
        );
        let outgoing = Outgoing { about: Judged::Autopay(card), ..outgoing };
        match self.screen_consent(outgoing, present.signed_by(self.account), record, present) {
            Ok(flag) => self.step().report(changed).with_all(flag),
            Err(stopped) => stopped.into_step(record, record),
        }
    }
}

fn account_of(payee: Payee) -> Option<AccountId> {
    if let Payee::Account(id) = payee.without_credit() { Some(id) } else { None }
}

/// The reports against a payee. For an envelope with named receivers, those against the most reported one.
fn reports_against(outgoing: &Outgoing, record: &Order, present: Present<'_>) -> PayeeReports {
    let payee = outgoing.payee;
    let reports = present.directory.fraud_reports(record.tenant, Reporter::Tenant);
    let Some((reports, id)) = reports.zip(account_of(payee)) else {
        return PayeeReports::default();
    };
    let against = |account| PayeeReports::of(reports, account, present.now);
    let Some(order) = OrderId::of_payee(id) else { return against(id) };
    let named = named_shares(payee, present).into_iter().flatten().map(|share| share.receiver);
    named
        .chain(outgoing.merchant.or(present.reported_payee(order).map(|it| it.payee)))
        .map(against)
        .max_by_key(|it| it.payers)
        .unwrap_or_default()
}
