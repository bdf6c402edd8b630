//! Rejections as a number and two operands.

use ledger::{Blockers, Limit, Refusal, Rejection, ServiceOrderState, ServiceStage, Time};

/// What a rejection says besides its name, as it travels.
trait Operand: Sized {
    fn to_word(&self) -> u64;
    fn from_word(word: u64) -> Self;

    /// The same in metadata.
    fn to_text(&self) -> String {
        self.to_word().to_string()
    }

    fn from_text(text: &str) -> Option<Self> {
        text.parse().ok().map(Self::from_word)
    }
}

impl Operand for u64 {
    fn to_word(&self) -> u64 {
        *self
    }

    fn from_word(word: u64) -> Self {
        word
    }
}

impl Operand for Time {
    fn to_word(&self) -> u64 {
        self.0
    }

    fn from_word(word: u64) -> Self {
        Self(word)
    }
}

impl Operand for Refusal {
    fn to_word(&self) -> u64 {
        Self::ALL.iter().zip(0..).find(|(refusal, _)| *refusal == self).map_or(0, |(_, word)| word)
    }

    fn from_word(word: u64) -> Self {
        // A number that this release does not know is told by not being the same when it is written again.
        let known = usize::try_from(word).ok().and_then(|word| Self::ALL.get(word));
        known.copied().unwrap_or(Self::AccountNotFound)
    }
}

/// An enum that travels as its place in `ALL`, and as its name in metadata.
macro_rules! named_operands {
    ($($name:ident),*) => {$(
        impl Operand for $name {
            fn to_word(&self) -> u64 {
                Self::ALL.iter().zip(0..).find(|(one, _)| *one == self).map_or(0, |(_, word)| word)
            }

            fn from_word(word: u64) -> Self {
                let [first, ..] = Self::ALL;
                Self::ALL.into_iter().find(|one| one.to_word() == word).unwrap_or(first)
            }

            fn to_text(&self) -> String {
                self.name().to_owned()
            }

            fn from_text(text: &str) -> Option<Self> {
                Self::ALL.into_iter().find(|one| one.name() == text)
            }
        }
    )*};
}

named_operands!(Limit, ServiceOrderState, ServiceStage);

/// In metadata their names, with commas between.
impl Operand for Blockers {
    fn to_word(&self) -> u64 {
        self.bits().into()
    }

    fn from_word(word: u64) -> Self {
        // As above, a bit that this release does not know is missing when it is written again.
        let all = Self::each().map(|(one, _)| one);
        all.filter(|one| word & one.to_word() != 0).fold(Self::default(), Self::union)
    }

    fn to_text(&self) -> String {
        self.names().collect::<Vec<_>>().join(",")
    }

    fn from_text(text: &str) -> Option<Self> {
        let mut names = text.split(',').filter(|name| !name.is_empty());
        names.try_fold(Self::default(), |all, name| {
            Self::each().find(|(_, known)| *known == name).map(|(one, _)| all.union(one))
        })
    }
}

/// Writes both directions from one list, so that they cannot part.
macro_rules! numbered {
    ($($number:literal $name:ident $({ $x:ident $(, $y:ident)? })?;)*) => {
        /// Every number in use.
        pub(crate) const NUMBERS: &[u16] = &[$($number),*];

        /// A rejection as (number, first operand, second operand); operands it lacks are 0.
        #[expect(unused_mut, unused_assignments, reason = "most rejections have no operands")]
        pub(crate) fn to_words(rejection: &Rejection) -> (u16, u64, u64) {
            match rejection {
                $(Rejection::$name $({ $x $(, $y)? })? => {
                    let (mut first, mut second) = (0, 0);
                    $(first = $x.to_word(); $(second = $y.to_word();)?)?
                    ($number, first, second)
                })*
            }
        }

        /// What a rejection says besides its name: its operands by name.
        pub(crate) fn operands(
            rejection: &Rejection,
        ) -> impl Iterator<Item = (&'static str, String)> {
            let mut said = [None, None];
            match rejection {
                $(Rejection::$name $({ $x $(, $y)? })? => {
                    $(said = [
                        Some((stringify!($x), $x.to_text())),
                        None$(.or(Some((stringify!($y), $y.to_text()))))?,
                    ];)?
                })*
            }
            said.into_iter().flatten()
        }

        /// The same rejection with the operands that are found under their names; `None` when one is missing, or is none.
        pub(crate) fn with_texts<'a>(
            rejection: &Rejection,
            said: impl Fn(&str) -> Option<&'a str>,
        ) -> Option<Rejection> {
            Some(match rejection {
                $(Rejection::$name $({ $x: _ $(, $y: _)? })? => Rejection::$name $({
                    $x: Operand::from_text(said(stringify!($x))?)?
                    $(, $y: Operand::from_text(said(stringify!($y))?)?)?
                })?,)*
            })
        }

        /// The rejection of (number, first operand, second operand); `None` for a number that this release does not
        /// know, and for operands where there are none.
        pub(crate) fn from_words(number: u16, first: u64, second: u64) -> Option<Rejection> {
            let rejection = match number {
                $($number => Rejection::$name $({
                    $x: Operand::from_word(first) $(, $y: Operand::from_word(second))?
                })?,)*
                _ => return None,
            };
            (to_words(&rejection) == (number, first, second)).then_some(rejection)
        }
    };
}

// Numbers are only ever added at the end (A10).
numbered! {
    0 InvalidAmount;
    1 UnknownCurrency;
    2 AccountNotFound;
    3 AccountExists;
    4 AccountClosed;
    5 AccountFrozen;
    6 SameAccount;
    7 CurrencyMismatch;
    8 Insufficient { available, requested };
    9 BalanceLimit;
    10 LegsTooFar;
    11 HoldNotFound;
    12 HoldExists;
    13 HoldEnded;
    14 HoldExceeded { remaining, requested };
    15 TooManyHolds;
    16 TransferNotFound;
    17 AlreadyReversed;
    18 NotReversible;
    19 TransferTooOld;
    20 KeyReused;
    21 KeyTooOld { cut_off };
    22 CloseBlocked;
    23 NotFrozen;
    24 InvalidCommand;
    25 Returned { why, legs };
    26 TableTooSoon { earliest };
    27 NameTaken;
    28 RecordNotFound;
    29 DirectoryFull;
    30 LevelNotReady { level, node };
    31 OrderNotFound;
    32 OrderExists;
    33 OrderNotPayable;
    34 EnvelopeEmpty;
    35 EnvelopeExpired;
    36 EnvelopeForOthers;
    37 EnvelopeIndivisible;
    38 OfferEnded;
    39 OfferForAnother;
    40 LimitExceeded { left, limit };
    41 RefundExceeded { left, requested };
    42 TooManyRefunds;
    43 RefundTooLate;
    44 ShareCapExceeded { left, requested };
    45 TooManyShares;
    46 SharingFinished;
    47 ChargeUnpaid;
    48 ChargePaid;
    49 CardNotFound;
    50 TooManyCards;
    51 RiskDenied;
    52 PasswordWrong { left };
    53 PasswordLocked { until };
    54 PasswordNotSet;
    55 CodeExpired;
    56 AccountInUse { blockers };
    57 BankMayStillPay { until };
    58 UnclaimedStillOwed;
    59 TradeNoConflict;
    60 ChargeClosed;
    61 OwnerConflict;
    62 PasswordNeeded;
    135 RefundNotFound;
    136 RefundNoConflict;
    137 RefundExists { index, position };
    138 RefundUnfunded { missing };
    145 AuthorizationNeeded;
    146 AuthorizationNotFound;
    147 TooManyAuthorizations;
    155 CardVerificationNeeded;
    156 HolderNameMismatch;
    157 VerificationCodeWrong { left };
    158 VerificationExpired;
    159 TooManyVerifications { until };
    160 PlanTimeOutOfRange { earliest, latest };
    180 NoClosureNotice;
    181 ClosureUnderWay;
    182 AlreadyObjected;
    183 NoObjection;
    200 CreditProductNotFound;
    201 CreditLimitExceeded { available };
    202 CreditSuspended;
    203 CreditFrozen;
    204 CreditClosed;
    205 ExposureCapExceeded { max };
    206 CostCapExceeded;
    207 CreditNotOffered;
    208 CreditOutOfRange { requested, max };
    209 PlanNotFound;
    210 NotOverdue;
    211 NotCancellable;
    212 NoEligibleDebt;
    213 TooManyPlans;
    214 TooManyPending;
    215 QuoteExpired { quoted, price };
    216 CardRepaymentNotFound;
    217 AlreadyBounced;
    250 ScoreNotOpened;
    251 ScoreExists;
    252 ScoreNameNeeded;
    253 ScoreFaceNeeded;
    254 ScoreCardNeeded;
    255 GuardianConsentNeeded { age };
    256 AlreadyBlacklisted;
    257 IncidentNotFound { incident };
    258 AppealOpen { incident };
    259 AppealNotOpen { incident };
    260 AppealFinal { incident };
    261 TooManyAppeals;
    280 ServiceOrderState { state };
    281 ConfirmationInProgress;
    282 TotalMismatch { items, discounts };
    283 RiskFundExceeded { cap, requested };
    284 TotalIncreased { total, requested };
    285 CollectionInProgress;
    286 CollectionNotDue { until };
    287 ReturnPeriodOver { until };
    288 ReturnExceeded { total, requested };
    289 ServiceNotAuthorized;
    290 ScoreRefused;
    291 TooManyServiceOrders;
    292 PaymentDeclined;
    310 ServiceNotFound;
    311 ServiceExists;
    312 ServiceUnavailable { stage };
    313 ServiceStageConflict { stage };
    314 CustomerNotInRelease;
    315 ServiceBreakerOpen { until };
    316 RiskCapExceeded { cap, requested };
    317 LicenceMissing;
    318 SandboxGateNotMet { passed, failures };
    319 GrayGateNotMet { users, conversions };
    320 BreakerNotConfigured;
}
