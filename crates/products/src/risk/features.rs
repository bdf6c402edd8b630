//! What a rule can ask about a payment.

use std::ops::Index;

use ledger::directory::FraudReports;
use ledger::{AccountId, AccountKind, Currency, OrderId, Time};

use super::profile::{DAY_S, HOUR_S, Profile, seconds};
use crate::event::risk::Reason;

/// The age of what has never happened, or is not known. No age is greater.
pub const NEVER: u64 = 1_000_000;

/// Declares an enum whose variants have a word in a rule file.
macro_rules! words {
    ($(#[$doc:meta])* $name:ident { $($(#[$variant_doc:meta])* $variant:ident $word:literal,)+ }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum $name {
            $($(#[$variant_doc])* $variant,)+
        }

        impl $name {
            pub const ALL: &[Self] = &[$(Self::$variant),+];
            pub(super) const WORDS: &[&str] = &[$($word),+];

            #[must_use]
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $word,)+
                }
            }
        }
    };
}

words! {
    /// The manual defines each. Counts and sums of the hour and the day include the payment, and the habit does not.
    Feature {
        Amount "amount_minor",
        AmountCny "amount_cny_minor",
        Currency "currency",
        Kind "kind",
        Source "source",
        Method "method",
        Hour "hour",
        PaymentsHour "payments_hour",
        PaymentsDay "payments_day",
        SpentHour "spent_hour_minor",
        SpentDay "spent_day_minor",
        MinutesSincePayment "minutes_since_payment",
        PaymentsBefore "payments_before",
        Usual "usual_minor",
        PercentOfUsual "percent_of_usual",
        RecentPercent "recent_percent_of_usual",
        WalletHours "wallet_hours",
        PasswordHours "password_hours",
        DeviceHours "device_hours",
        CardHours "card_hours",
        PayeeReporters "payee_reporters",
        FirstFraudHours "payee_first_fraud_hours",
        LastFraudHours "payee_last_fraud_hours",
        LeastFraud "payee_least_fraud_minor",
        SoleReporters "payee_sole_reporters",
    }
}

words! {
    /// What a payment is for.
    Kind {
        /// To an account, at once or as an offer.
        Transfer "transfer",
        Envelope "envelope",
        Purchase "purchase",
        /// To one of the customer's cards.
        Withdrawal "withdrawal",
        /// Into the wallet, from a card or from credit.
        TopUp "top_up",
        /// Repays another person's card.
        OthersCard "others_card",
        /// Pays what the customer owes. No rule stops it.
        Debt "debt",
        /// Gives money back. No rule stops it.
        Return "return",
    }
}

words! {
    /// Where the money comes from.
    Source {
        Balance "balance",
        Card "card",
        Credit "credit",
    }
}

words! {
    /// How the customer has approved a payment.
    Method {
        Password "password",
        DeviceKey "device_key",
        Face "face",
        Fingerprint "fingerprint",
        OneTimeCode "one_time_code",
        Standing "standing",
        /// In advance, as with an autopay. Nobody could answer a challenge, so no rule stops it.
        Automatic "automatic",
    }
}

impl Feature {
    /// What a customer is told if a rule about this feature stops a payment.
    pub(super) const fn reason(self) -> Reason {
        match self {
            Self::PayeeReporters
            | Self::FirstFraudHours
            | Self::LastFraudHours
            | Self::LeastFraud
            | Self::SoleReporters => Reason::ReportedPayee,
            Self::DeviceHours => Reason::NewDevice,
            Self::Amount | Self::AmountCny | Self::PercentOfUsual | Self::RecentPercent => {
                Reason::UnusualAmount
            }
            Self::PaymentsHour
            | Self::PaymentsDay
            | Self::SpentHour
            | Self::SpentDay
            | Self::MinutesSincePayment => Reason::Frequency,
            Self::Currency
            | Self::Kind
            | Self::Source
            | Self::Method
            | Self::Hour
            | Self::PaymentsBefore
            | Self::Usual
            | Self::WalletHours
            | Self::PasswordHours
            | Self::CardHours => Reason::Other,
        }
    }
}

impl Kind {
    /// The kind of a payment to an account, or to one of an order's ids.
    #[must_use]
    pub fn of_paying(payee: AccountId) -> Self {
        let Some(order) = OrderId::credited_by(payee) else { return Self::Transfer };
        match order.kind() {
            _ if order.payee() != payee => Self::Return,
            _ if order.is_lender() => Self::Debt,
            Some(AccountKind::Repayment) => Self::Debt,
            Some(AccountKind::Envelope) => Self::Envelope,
            Some(AccountKind::Offer) => Self::Transfer,
            Some(_) | None => Self::Purchase,
        }
    }
}

/// What a tenant's reports say about one payee.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PayeeReports {
    /// Each payer counts once, so that one person's grudge weighs little.
    pub payers: u64,
    /// Those of them who have reported no other payee. A stolen wallet pays many honest ones.
    pub sole_payers: u64,
    /// The earliest and the latest of the reported payments.
    pub paid: Option<(Time, Time)>,
    pub least_minor: u64,
}

impl PayeeReports {
    #[must_use]
    pub fn of(reports: &FraudReports, payee: AccountId, now: Time) -> Self {
        let (mut sum, mut payer) = (Self::default(), None);
        for report in reports.against(payee, now) {
            let (at, minor) = (report.paid_at, report.amount.minor());
            let is_new = payer.replace(report.payer) != Some(report.payer);
            let is_sole = is_new && reports.paid_by(report.payer, now).all(|it| it.payee == payee);
            sum = Self {
                payers: sum.payers.saturating_add(is_new.into()),
                sole_payers: sum.sole_payers.saturating_add(is_sole.into()),
                paid: Some(
                    sum.paid.map_or((at, at), |(first, last)| (first.min(at), last.max(at))),
                ),
                least_minor: sum.paid.map_or(minor, |_| sum.least_minor.min(minor)),
            };
        }
        sum
    }
}

/// What the rules know of a payment, besides its wallet's [`Profile`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Payment {
    pub at: Time,
    pub minor: u64,
    pub currency: Currency,
    /// The amount, converted by the table `limit_currencies`.
    pub cny_minor: u64,
    pub kind: Kind,
    pub source: Source,
    pub method: Method,
    pub wallet_opened: Option<Time>,
    /// When the key that has approved it was enrolled.
    pub device_enrolled: Option<Time>,
    pub payee: PayeeReports,
}

impl Payment {
    /// Whether a rule may do more than flag it.
    #[must_use]
    pub fn can_be_stopped(&self) -> bool {
        !matches!(self.kind, Kind::Debt | Kind::Return) && self.method != Method::Automatic
    }
}

/// The value of every [`Feature`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Features([u64; Feature::ALL.len()]);

impl Features {
    /// `profile` is the wallet's before the payment.
    #[must_use]
    pub fn of(payment: &Payment, profile: &Profile) -> Self {
        let (now, minor, payee) = (seconds(payment.at), payment.minor, payment.payee);
        let age = |then: u32, unit_s: u32| {
            let age = now.saturating_sub(then).checked_div(unit_s).filter(|_| then != 0);
            age.map_or(NEVER, |age| NEVER.min(age.into()))
        };
        let hours = |then: Option<Time>| then.map_or(NEVER, |it| age(seconds(it).max(1), HOUR_S));
        let (count_hour, spent_hour) = profile.paid_since(now.saturating_sub(HOUR_S));
        let (count_day, spent_day) = profile.paid_since(now.saturating_sub(DAY_S));
        let usual = profile.usual_minor();
        let percent = |minor: u64| minor.saturating_mul(100).checked_div(usual).unwrap_or(100);
        let midnight = seconds(ledger::days::Date::at(payment.at).start());
        // In the order of `Feature`.
        Self([
            minor,
            payment.cny_minor,
            payment.currency.number().into(),
            payment.kind as u64,
            payment.source as u64,
            payment.method as u64,
            (now.saturating_sub(midnight) / HOUR_S).into(),
            count_hour.saturating_add(1),
            count_day.saturating_add(1),
            spent_hour.saturating_add(minor),
            spent_day.saturating_add(minor),
            age(profile.last_paid(), 60),
            profile.payments.into(),
            usual,
            percent(minor),
            percent(profile.recent_minor()),
            hours(payment.wallet_opened),
            age(profile.password_set, HOUR_S),
            hours(payment.device_enrolled),
            age(profile.card_bound, HOUR_S),
            payee.payers,
            hours(payee.paid.map(|(first, _)| first)),
            hours(payee.paid.map(|(_, last)| last)),
            payee.least_minor,
            payee.sole_payers,
        ])
    }
}

impl Index<Feature> for Features {
    type Output = u64;

    #[inline]
    fn index(&self, feature: Feature) -> &u64 {
        self.0.get(feature as usize).unwrap_or(&0)
    }
}
