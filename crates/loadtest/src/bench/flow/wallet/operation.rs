//! The operations of the `wallet` workload, and the money that each must move. The rules are
//! implemented independently of the products, so that a bug there is detected.

use strum::{IntoStaticStr, VariantArray};

use crate::verify::Wanted;

/// A payroll needs a payer and three payees.
pub(in crate::bench) const ACCOUNTS_MIN: u32 = 4;

/// The merchant fee: 0.6 %.
pub(in crate::bench) const MERCHANT_FEE_PPM: u32 = 6_000;

/// The fee for a withdrawal or a card-funded repayment: 0.1 %, and at least 0.10 yuan.
const CARD_FEE_PPM: u32 = 1_000;
const CARD_FEE_MIN: u64 = 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq, VariantArray, IntoStaticStr)]
#[strum(serialize_all = "snake_case", const_into_str)]
pub(super) enum Kind {
    TopUp,
    Withdrawal,
    /// Repays the credit card from the account.
    Repayment,
    /// Repays the credit card from the debit card.
    RepaymentByCard,
    /// Pays another account from the debit card.
    CardPayment,
    /// Pays a charge, of which a quarter is refunded.
    Online,
    StaticCode,
    DynamicCode,
    PaymentCode,
    /// Pays a charge, of which a partner gets a fifth and returns half of that.
    Sharing,
    /// Pays three accounts in one batch.
    Payroll,
}

impl Kind {
    /// The name in the run's summary.
    pub(super) const fn name(self) -> &'static str {
        self.into_str()
    }

    /// Whether a card is debited first.
    pub(super) const fn is_funded(self) -> bool {
        matches!(self, Self::TopUp | Self::RepaymentByCard | Self::CardPayment)
    }

    pub(super) const fn is_to_card(self) -> bool {
        matches!(self, Self::Withdrawal | Self::Repayment | Self::RepaymentByCard)
    }

    pub(super) const fn asks_bank(self) -> bool {
        self.is_funded() || self.is_to_card()
    }

    /// Whether a merchant is paid.
    pub(super) const fn is_charge(self) -> bool {
        !self.asks_bank() && !matches!(self, Self::Payroll)
    }
}

/// A holder of money in the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Party {
    Account(u32),
    /// All cards together.
    Bank,
    Fees,
}

/// A movement of money, in fen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Move {
    pub(super) from: Party,
    pub(super) to: Party,
    pub(super) amount: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Operation {
    pub(super) kind: Kind,
    pub(super) payer: u32,
    /// The payee or merchant, the merchant's partner, and a third account. They differ from each
    /// other and from the payer.
    pub(super) others: [u32; 3],
    /// In fen: 1.00 to 11.00 yuan, or twenty times as much for payments to and from a customer's
    /// own cards.
    pub(super) amount: u64,
}

impl Operation {
    /// Derives the operation from a generated transfer. `accounts` must be at least
    /// [`ACCOUNTS_MIN`].
    pub(super) fn of(Wanted { debit, credit, amount }: Wanted, accounts: u32) -> Self {
        let which =
            usize::try_from(amount).ok().and_then(|it| it.checked_rem(Kind::VARIANTS.len()));
        let kind = *which
            .and_then(|which| Kind::VARIANTS.get(which))
            .expect("the remainder is a valid index");
        let mut round = (credit..accounts).chain(0..credit).filter(|other| *other != debit);
        let others = [(); 3].map(|()| round.next().unwrap_or(credit));
        let times = if kind.is_to_card() || kind == Kind::TopUp { 20 } else { 1 };
        Self {
            kind,
            payer: debit,
            others,
            amount: amount.saturating_add(100).saturating_mul(times),
        }
    }

    pub(super) fn refund(&self) -> u64 {
        if self.kind == Kind::Online { self.amount / 4 } else { 0 }
    }

    /// The amount shared with the partner, and the amount that the partner returns.
    pub(super) fn share(&self) -> (u64, u64) {
        if self.kind == Kind::Sharing { (self.amount / 5, self.amount / 10) } else { (0, 0) }
    }

    /// A payroll's payees and amounts.
    pub(super) fn rows(&self) -> [(u32, u64); 3] {
        let [first, second, third] = self.others;
        [(first, self.amount), (second, self.amount / 2), (third, self.amount / 3)]
    }

    /// The net fee. A refund returns a proportional part of the merchant's fee.
    pub(super) fn fee(&self) -> u64 {
        let part = |ppm: u32| rounded(self.amount.saturating_mul(ppm.into()), 1_000_000);
        if self.kind.is_charge() {
            let fee = part(MERCHANT_FEE_PPM);
            fee.saturating_sub(rounded(fee.saturating_mul(self.refund()), self.amount))
        } else if matches!(self.kind, Kind::Withdrawal | Kind::RepaymentByCard) {
            part(CARD_FEE_PPM).max(CARD_FEE_MIN)
        } else {
            0
        }
    }

    /// The card debit, if there is one. The money stays in the payer's account if the rest of the
    /// operation fails.
    pub(super) fn funding(&self) -> Option<Move> {
        let (to, amount) = (Party::Account(self.payer), self.amount.saturating_add(self.fee()));
        self.kind.is_funded().then_some(Move { from: Party::Bank, to, amount })
    }

    /// The other net movements of a completed operation.
    pub(super) fn moves(&self) -> Vec<Move> {
        let [payee, partner, _] = self.others.map(Party::Account);
        let (given, returned) = self.share();
        let (shared, fee) = (given.saturating_sub(returned), self.fee());
        let paid = match self.kind {
            Kind::TopUp => Vec::new(),
            Kind::Withdrawal | Kind::Repayment | Kind::RepaymentByCard => {
                vec![(Party::Bank, self.amount), (Party::Fees, fee)]
            }
            Kind::CardPayment => vec![(payee, self.amount)],
            Kind::Online
            | Kind::StaticCode
            | Kind::DynamicCode
            | Kind::PaymentCode
            | Kind::Sharing => {
                let net =
                    [self.refund(), shared, fee].into_iter().fold(self.amount, u64::saturating_sub);
                vec![(payee, net), (partner, shared), (Party::Fees, fee)]
            }
            Kind::Payroll => self.rows().map(|(to, amount)| (Party::Account(to), amount)).into(),
        };
        let from = Party::Account(self.payer);
        let some = paid.into_iter().filter(|(_, amount)| *amount > 0);
        some.map(|(to, amount)| Move { from, to, amount }).collect()
    }
}

/// Divides, rounding half up.
fn rounded(numerator: u64, denominator: u64) -> u64 {
    numerator.saturating_add(denominator / 2).checked_div(denominator).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn paid(kind: Kind, amount: u64) -> Vec<(Party, u64)> {
        let operation = Operation { kind, payer: 0, others: [1, 2, 3], amount };
        operation
            .funding()
            .into_iter()
            .chain(operation.moves())
            .map(|it| (it.to, it.amount))
            .collect()
    }

    #[test]
    fn fees_are_those_of_the_rules() {
        use Party::{Account, Bank, Fees};
        assert_eq!(paid(Kind::Repayment, 2_000), [(Bank, 2_000)]);
        assert_eq!(paid(Kind::Withdrawal, 2_000), [(Bank, 2_000), (Fees, 10)]);
        let by_card = [(Account(0), 20_521), (Bank, 20_500), (Fees, 21)];
        assert_eq!(paid(Kind::RepaymentByCard, 20_500), by_card);
        // A quarter of the 6 fen fee is 1.5 fen.
        assert_eq!(paid(Kind::Online, 1_000), [(Account(1), 746), (Fees, 4)]);
        assert_eq!(paid(Kind::Sharing, 1_000), [(Account(1), 894), (Account(2), 100), (Fees, 6)]);
    }

    #[test]
    fn every_kind_is_drawn_and_payees_differ_from_the_payer() {
        let operation =
            |amount| Operation::of(Wanted { debit: 0, credit: 3, amount }, ACCOUNTS_MIN);
        assert_eq!(
            [11, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10].map(|amount| operation(amount).kind),
            Kind::VARIANTS
        );
        assert_eq!(operation(12).others, [3, 1, 2]);
    }
}
