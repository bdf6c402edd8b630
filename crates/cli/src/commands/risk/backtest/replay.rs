//! Turns an export's legs into the features that the ledger would have computed.

use std::collections::{BTreeMap, BTreeSet};

use app::exit::Failure;
use export::Leg;
use ledger::directory::{FraudReport, FraudReports};
use ledger::{AccountId, AccountKind, Currency, EventId, OrderId, Time};
use products::risk::{Feature, Features, Kind, Method, PayeeReports, Payment, Profile, Source};

use super::inputs::Reports;

/// What an export does not say.
pub(super) const LACKED: [Feature; 6] = [
    Feature::Source,
    Feature::Method,
    Feature::WalletHours,
    Feature::PasswordHours,
    Feature::DeviceHours,
    Feature::CardHours,
];

/// An export has no top-up as a payment, and does not tell the others apart.
pub(super) const LACKED_KINDS: [Kind; 4] =
    [Kind::TopUp, Kind::Withdrawal, Kind::OthersCard, Kind::Debt];

/// Who has got the money of each charge and offer. A payment's own row names only the order.
#[derive(Default)]
pub(super) struct Receivers(BTreeMap<AccountId, Option<AccountId>>);

impl Receivers {
    pub(super) fn add(&mut self, leg: &Leg) {
        if matches!(leg.kind.as_str(), "charge" | "offer") && hides_payee(leg.payer) {
            // Nothing tells the merchant of a shared charge from its partners.
            let known = self.0.entry(leg.payer).or_insert(Some(leg.payee));
            *known = known.filter(|it| *it == leg.payee);
        }
    }

    /// The account that a report of this leg is against.
    fn of(&self, leg: &Leg) -> Option<AccountId> {
        let payee = if is_account(leg.payee) { leg.payee } else { (*self.0.get(&leg.payee)?)? };
        (payee != leg.payer).then_some(payee)
    }
}

fn is_account(id: AccountId) -> bool {
    OrderId::credited_by(id).is_none() && !AccountKind::reserves(id)
}

fn hides_payee(id: AccountId) -> bool {
    let kind = OrderId::credited_by(id).and_then(OrderId::kind);
    matches!(kind, Some(AccountKind::Charge | AccountKind::Offer))
}

/// A wallet's payment, as the rules would have seen it.
pub(super) struct Replayed {
    pub(super) features: Features,
    pub(super) minor: u64,
    pub(super) currency: Currency,
    pub(super) can_be_stopped: bool,
    pub(super) is_fraud: bool,
    pub(super) receiver: Option<AccountId>,
    /// Whether the ledger may have known a payee that the export does not show.
    pub(super) is_payee_hidden: bool,
}

pub(super) struct Replay {
    receivers: Receivers,
    reports: Reports,
    /// `None` if every payer counts as a wallet.
    wallets: Option<BTreeSet<AccountId>>,
    profiles: BTreeMap<AccountId, Profile>,
    /// The reports of past payments that have yet to be made, by their time.
    coming: BTreeMap<(Time, EventId), FraudReport>,
    listed: FraudReports,
    /// The wallets that have used what an export shows only in part: a card, credit, a hold or a service order.
    approximate: BTreeSet<AccountId>,
    pub(super) unscored_frauds: u64,
}

impl Replay {
    pub(super) fn new(
        receivers: Receivers,
        reports: Reports,
        wallets: Option<BTreeSet<AccountId>>,
    ) -> Self {
        let (profiles, coming, listed, approximate) = Default::default();
        Self {
            receivers,
            reports,
            wallets,
            profiles,
            coming,
            listed,
            approximate,
            unscored_frauds: 0,
        }
    }

    /// Takes the legs in the order of time. `None` for one that is not scored.
    pub(super) fn next(&mut self, leg: &Leg) -> Result<Option<Replayed>, Failure> {
        let (at, minor, currency) = (leg.posting.at, leg.amount.minor(), leg.currency);
        if leg.kind == "return" {
            self.profiles.get_mut(&leg.payee).into_iter().for_each(|it| it.retract(minor));
            return Ok(None);
        }
        while let Some(due) = self.coming.first_entry().filter(|it| it.key().0 <= at) {
            self.listed.add(due.remove());
        }
        let receiver = self.receivers.of(leg);
        let is_fraud = self.schedule_report(leg, receiver)?;
        if !self.is_scored(leg) {
            self.unscored_frauds = self.unscored_frauds.saturating_add(is_fraud.into());
            return Ok(None);
        }
        let profile = self.profiles.entry(leg.payer).or_default();
        let is_return = matches!(leg.kind.as_str(), "reversal" | "refund");
        let payment = Payment {
            at,
            minor,
            currency,
            cny_minor: minor,
            kind: if is_return { Kind::Return } else { Kind::of_paying(leg.payee) },
            source: Source::Balance,
            method: Method::Password,
            wallet_opened: None,
            device_enrolled: None,
            payee: receiver.map(|it| PayeeReports::of(&self.listed, it, at)).unwrap_or_default(),
        };
        let features = Features::of(&payment, profile);
        if is_return || leg.kind == "post" {
            profile.observe_hold(minor, at);
        } else {
            profile.observe(minor, at);
        }
        Ok(Some(Replayed {
            features,
            minor,
            currency,
            can_be_stopped: payment.can_be_stopped(),
            is_fraud,
            receiver,
            is_payee_hidden: receiver.is_none() && !is_return && !is_account(leg.payee),
        }))
    }

    /// Notes what a leg does to its wallet's record, if that is less than the ledger did.
    fn is_scored(&mut self, leg: &Leg) -> bool {
        let kind = leg.kind.as_str();
        if self.is_wallet(leg.payee) && matches!(kind, "repayment" | "credit") {
            self.approximate.insert(leg.payee);
        }
        if !self.is_wallet(leg.payer) {
            return false;
        }
        let profile = self.profiles.entry(leg.payer).or_default();
        match kind {
            "repayment" | "service_order" => {
                profile.observe_hold(leg.amount.minor(), leg.posting.at);
            }
            // The ledger does not count the repayment of a credit line.
            "credit" | "post" => {}
            _ => return true,
        }
        self.approximate.insert(leg.payer);
        kind == "post"
    }

    fn is_wallet(&self, id: AccountId) -> bool {
        self.wallets.as_ref().map_or(is_account(id), |it| it.contains(&id))
    }

    /// True if the leg is reported, sooner or later.
    fn schedule_report(&mut self, leg: &Leg, payee: Option<AccountId>) -> Result<bool, Failure> {
        let Leg { posting, transfer, payer, currency, amount, .. } = *leg;
        let Some(reported_at) = self.reports.find(transfer, posting.at)? else { return Ok(false) };
        if let Some(payee) = payee {
            let paid_at = posting.at;
            let report =
                FraudReport { transfer, payer, payee, amount, currency, paid_at, reported_at };
            self.coming.insert((reported_at, posting), report);
        }
        Ok(true)
    }

    /// How many payers' counts and habits may differ from the ledger's.
    pub(super) fn approximate_wallets(&self) -> usize {
        self.approximate.iter().filter(|it| self.profiles.contains_key(it)).count()
    }

    /// The rows of the reports whose transfer is not in the export.
    pub(super) fn unmatched_reports(&self) -> Vec<u64> {
        self.reports.unmatched_rows()
    }
}
