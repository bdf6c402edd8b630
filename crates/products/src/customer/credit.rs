//! A wallet's password, authorizations and limits, applied to its credit lines.
//!
//! A line's step reads the customer record and writes it back, so the two change together. Credit
//! is treated as a card is: the class limits apply to it only in a protected wallet.

use bincode::{Decode, Encode};
use ledger::{
    AccountId, Amount, Effect, Feature, Limit, Order, Present, Rejection, Step, TenantId,
};

use super::Way;
use super::body::{Body, encode};
use super::counters::{Cap, Counted};
use super::money::payers_card;
use super::owner::{Others, owner_of};
use super::wallet::{Outgoing, Stopped};
use crate::message::consent::{CreditTerms, Instalments, Payee, RequestDigest};
use crate::model::calendar::BusinessDate;
use crate::model::card::CardId;
use crate::model::ids::record_id;
use crate::model::rate::Fee;
use crate::repayment::{Bank, BankCard, Repeat, check_repeat, doubted_debits, wake_waiting};
use crate::risk::{Kind, Source};
use crate::tables::{Cards, Payments};

/// What a line is about to do. If a card is given, it is used instead of the wallet.
#[derive(Clone, Copy, Debug)]
pub(crate) enum CreditUse {
    Purchase {
        payee: AccountId,
        way: Way,
        is_confirmed: bool,
        plan: Option<Instalments>,
    },
    /// A purchase that the borrower authorized when confirming a service.
    Collection,
    Draw(Option<CardId>, Option<Instalments>),
    Repayment {
        card: Option<CardId>,
        /// What the card pays beyond the debt, into the wallet.
        top_up: u64,
    },
    /// A repayment that the borrower authorized when setting autopay.
    Autopay(Option<CardId>),
}

/// An approved use. It counts against the limits until [`Borrower::end`] releases it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Approved {
    pub(crate) card: Option<BankCard>,
    counted: Vec<u8>,
}

/// A customer record during one step of a line.
pub(crate) struct Borrower<'a> {
    line: &'a Order,
    account: AccountId,
    present: Present<'a>,
    /// The record, once the step has changed it.
    changed: Option<Body>,
    events: Vec<Effect>,
    /// The use that a risk rule has stopped.
    stopped: Option<Box<Stopped>>,
}

impl CreditUse {
    const fn card(self) -> Option<CardId> {
        match self {
            Self::Purchase { .. } | Self::Collection => None,
            Self::Draw(card, _) | Self::Repayment { card, .. } | Self::Autopay(card) => card,
        }
    }

    /// The price of a repayment grows with its interest, so a lost one may have been up to a tenth smaller. Autopay has
    /// [left out](Borrower::doubted) every lost one.
    fn repeat_of(self, account: AccountId, card: &BankCard, amount: Amount) -> Repeat<'_> {
        let (minor, is_scheduled) = (amount.minor(), matches!(self, Self::Autopay(_)));
        let (side, least) = if matches!(self, Self::Draw(..)) {
            (Bank::Cards, minor)
        } else {
            (Bank::Payers, minor.saturating_sub(minor / 10))
        };
        let amounts = if is_scheduled { 0..=0 } else { least..=minor };
        Repeat { account, card, side, amounts, is_scheduled }
    }

    const fn way(self) -> Way {
        if let Self::Purchase { way, .. } = self { way } else { Way::Online }
    }
}

impl<'a> Borrower<'a> {
    pub(crate) const fn new(line: &'a Order, account: AccountId, present: Present<'a>) -> Self {
        Self { line, account, present, changed: None, events: Vec::new(), stopped: None }
    }

    /// A copy of the record. A plain wallet may have none.
    fn record(&self, card: Option<CardId>) -> Result<Option<(&'a Order, Body)>, Rejection> {
        match self.present.open_order(record_id(self.line.tenant, self.account)) {
            Some(order) => {
                Ok(Some((order, self.changed.clone().unwrap_or_else(|| Body::of(order)))))
            }
            None if self.present.is_protected(self.account) => Err(Rejection::PasswordNotSet),
            None if card.is_some() => Err(Rejection::CardNotFound),
            None => Ok(None),
        }
    }

    pub(crate) fn can_debit(&self, card: CardId) -> bool {
        matches!(self.record(None), Ok(Some((_, body))) if body.owns_card(card))
    }

    /// What a card may have paid in debits that a restore has lost without their notes.
    pub(crate) fn doubted(&self, card: CardId) -> u64 {
        let is_restored = self.present.directory.card_gates().next().is_some();
        let record = is_restored.then(|| self.record(None).ok()?).flatten();
        let card = record.and_then(|(_, body)| payers_card(&body, card).ok());
        card.map_or(0, |card| doubted_debits(self.account, &card, self.present))
    }

    pub(crate) fn card_order_max(&self) -> u64 {
        Cards::at(self.present.directory, self.line.currency, self.present.now).order_max(false)
    }

    pub(crate) fn withdrawal_fee(&self) -> Fee {
        Cards::at(self.present.directory, self.line.currency, self.present.now).withdrawal()
    }

    /// A rejection changes nothing.
    pub(crate) fn approve(
        &mut self,
        usage: CreditUse,
        amount: Amount,
    ) -> Result<Approved, Rejection> {
        let (present, way) = (self.present, usage.way());
        // Autopay got its consent when it was set. The password has no say after that.
        let is_agreed =
            matches!(usage, CreditUse::Autopay(_)) && present.has(Feature::ReliableAutopay);
        if is_agreed && usage.card().is_none() {
            return Ok(Approved::default());
        }
        let Some((record, mut body)) = self.record(usage.card())? else {
            // Payments by code need a customer record, where their limits are counted.
            return (way == Way::Online).then(Approved::default).ok_or(Rejection::OrderNotFound);
        };
        if !matches!(usage, CreditUse::Repayment { .. } | CreditUse::Autopay(_)) {
            body.findings.check_age(self.line.tenant, present)?;
        }
        if matches!(usage, CreditUse::Draw(None, _)) {
            // It may repeat a lost draw to a card.
            self.events.extend(wake_waiting(self.account, self.line.id, present));
        }
        let card = usage.card().map(|card| payers_card(&body, card)).transpose()?;
        if let Some(card) = &card {
            check_repeat(&usage.repeat_of(self.account, card, amount), present)?;
        }
        if card.is_some() && amount.minor() > self.card_order_max() {
            return Err(Rejection::LimitExceeded {
                left: self.card_order_max(),
                limit: Limit::Single,
            });
        }
        if present.is_protected(self.account) && !is_agreed {
            body.check_unlocked(present.now)?;
        }
        let payee = self.payee(&body, usage, amount);
        let consent = payee.map(|payee| {
            match body.authorize(payee, amount, way, self.line.currency, present) {
                Err(Rejection::AuthorizationNeeded)
                    if present.allows_unbound_consent(self.line.tenant) =>
                {
                    body.authorize(payee.without_credit(), amount, way, self.line.currency, present)
                }
                consent => consent,
            }
        });
        let consent = consent.transpose()?.unwrap_or_default();
        let mut limits = self.limits(&body, usage, consent.is_verified);
        limits.extend(consent.limit);
        let others = Others::of(body.owner, record, present);
        // Only one amount is counted per use, and the limit of an attested method needs the full
        // amount.
        let minor = match (usage, consent.limit) {
            (CreditUse::Repayment { top_up: minor @ 1.., .. }, None) => minor,
            _ => amount.minor(),
        };
        let counted = body.count(BusinessDate::at(present.now), minor, &limits, &others)?;
        let screened = self
            .outgoing(usage, payee, amount)
            .map(|it| body.screen(&it, &consent, record, present));
        let flag = screened.transpose().map_err(|stopped| self.stopped.insert(stopped).why())?;

        self.changed = Some(body);
        self.events.extend(
            consent.event.map(Effect::Report).into_iter().chain(flag.into_iter().flatten()),
        );
        Ok(Approved { card, counted: counted.encode() })
    }

    /// A use as the risk rules see it. They never see a repayment.
    fn outgoing(&self, usage: CreditUse, payee: Option<Payee>, amount: Amount) -> Option<Outgoing> {
        let kind = match usage {
            CreditUse::Purchase { .. } => Kind::Purchase,
            CreditUse::Collection => Kind::Debt,
            CreditUse::Draw(Some(_), _) => Kind::Withdrawal,
            CreditUse::Draw(None, _) => Kind::TopUp,
            CreditUse::Repayment { .. } | CreditUse::Autopay(_) => return None,
        };
        let payee = payee.unwrap_or(Payee::Account(self.line.id.payee()));
        Some(Outgoing::new(payee, amount, kind, Source::Credit, self.present.transfer()))
    }

    /// The line's step in place of its request, if a risk rule has stopped that.
    pub(crate) fn into_stop(self) -> Option<Step> {
        let record = self.present.open_order(record_id(self.line.tenant, self.account))?;
        Some(self.stopped?.into_step(self.line, record))
    }

    /// The payee that an authorization must name, unless the use was authorized in advance.
    fn payee(&self, body: &Body, usage: CreditUse, amount: Amount) -> Option<Payee> {
        let line = self.line.id;
        let (plain, plan) = match usage {
            CreditUse::Purchase { payee, plan, .. } => (Payee::of(payee), plan),
            CreditUse::Draw(card, plan) => {
                (card.map_or(Payee::Account(self.account), Payee::Card), plan)
            }
            CreditUse::Repayment { .. } => return Some(Payee::Account(line.payee())),
            CreditUse::Collection | CreditUse::Autopay(_) => return None,
        };
        let exact = plain.on_credit(CreditTerms { line, plan }).unwrap_or(plain);
        // An authorization to pay the wallet itself can only mean a draw.
        let must_name_credit = self.present.has(Feature::CreditAuthorizations)
            && self.present.is_protected(self.account)
            && !matches!(usage, CreditUse::Draw(None, None));
        let is_named =
            body.authorized(self.present.now).any(|one| (one.payee, one.amount) == (exact, amount));
        Some(if must_name_credit || is_named { exact } else { plain })
    }

    fn limits(&self, body: &Body, usage: CreditUse, is_verified: bool) -> Vec<Cap> {
        let Present { now, directory, .. } = self.present;
        let is_protected = self.present.is_protected(self.account);
        let table = Payments::at(directory, self.line.currency, now);
        let own = Some(body.own_limit());
        let mut of_class = body.class_limits(&table);
        let limits = match usage {
            CreditUse::Purchase { way, is_confirmed, .. } => {
                [own, way.limit(&table, is_verified || (is_confirmed && !is_protected))]
            }
            CreditUse::Collection => [own, None],
            CreditUse::Draw(Some(_), _) => {
                [own, Some(body.card_limit(directory, self.line.currency, now))]
            }
            CreditUse::Draw(None, _) | CreditUse::Repayment { top_up: 1.., .. } => {
                of_class = body.top_up_limits(&table);
                [None, None]
            }
            CreditUse::Repayment { card: None, .. } | CreditUse::Autopay(None)
                if !self.present.has(Feature::UnlimitedRepayments) =>
            {
                [own.filter(|_| is_protected), None]
            }
            // No spending limit stops the repayment of one's own debt.
            CreditUse::Repayment { .. } | CreditUse::Autopay(_) => return Vec::new(),
        };
        limits.into_iter().flatten().chain(of_class.into_iter().filter(|_| is_protected)).collect()
    }

    /// Keeps a use in the counters if its money has moved, and releases it otherwise.
    pub(crate) fn end(&mut self, approved: &Approved, has_moved: bool) {
        if let Some(counted) = Counted::read(&approved.counted)
            && let Ok(Some((_, mut body))) = self.record(None)
        {
            body.end_counted(&counted, has_moved);
            self.changed = Some(body);
        }
    }

    pub(crate) fn confirm_autopay(
        &mut self,
        card: Option<CardId>,
        request: RequestDigest,
    ) -> Result<(), Rejection> {
        if let Some((_, mut body)) = self.record(card)? {
            card.map(|card| payers_card(&body, card)).transpose()?;
            body.confirm_schedule(request, self.present)?;
            self.changed = Some(body);
        }
        Ok(())
    }

    /// A protected wallet must consent to a request that costs fees or is irreversible. A locked
    /// password blocks the request on any account.
    pub(crate) fn confirm(&mut self, request: RequestDigest) -> Result<(), Rejection> {
        let Some((_, mut body)) = self.record(None)? else { return Ok(()) };
        if !self.present.is_protected(self.account) {
            return body.check_unlocked(self.present.now);
        }
        body.use_bound_consent(request, self.present)?;
        self.changed = Some(body);
        Ok(())
    }

    /// Uses up a password that a request brought without need, so that it cannot serve a session.
    pub(crate) fn drop_consent(&mut self, request: RequestDigest) {
        if let Ok(Some((_, mut body))) = self.record(None)
            && body.drop_consent(request, self.present.now)
        {
            self.changed = Some(body);
        }
    }

    pub(crate) fn into_effects(mut self) -> Vec<Effect> {
        let rewrite =
            |body| Effect::Rewrite(record_id(self.line.tenant, self.account), encode(&body));
        self.events.extend(self.changed.map(rewrite));
        self.events
    }
}

/// A wallet, and its owner's other wallets in the same currency.
pub(crate) fn wallets_of_person(
    tenant: TenantId,
    account: AccountId,
    present: Present<'_>,
) -> Vec<AccountId> {
    let record = present.open_order(record_id(tenant, account));
    let others = record.map(|record| Others::of(owner_of(record), record, present));
    others.iter().flat_map(Others::accounts).chain([account]).collect()
}
