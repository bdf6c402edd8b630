//! The `--amount` and `--leg` flags that reverse or post a part of a transaction.

use app::exit::Failure;
use client::{AccountId, Currency, Money};

use crate::commands::context::{CliContext, read_money};

#[derive(Default)]
pub(in crate::commands) struct Portion {
    amount: Option<Money>,
    legs: Vec<Leg>,
}

struct Leg {
    index: u8,
    amount: Money,
    /// Its payer and its payee, if the flag names them.
    accounts: Option<(AccountId, AccountId)>,
}

impl Portion {
    /// `codes` has the currency of each leg of the transaction.
    pub(in crate::commands) fn read(
        amount: Option<&str>,
        legs: &[String],
        codes: &[&str],
        context: &CliContext<'_>,
    ) -> Result<Self, Failure> {
        let first = codes.first().copied().unwrap_or_default();
        let amount = amount.map(|amount| read_money(amount, first)).transpose()?;
        let legs = legs.iter().map(|text| Leg::read(text, codes, context));
        Ok(Self { amount, legs: legs.collect::<Result<_, _>>()? })
    }

    /// The currency of its amounts, if they have only one.
    pub(in crate::commands) fn currency(&self) -> Option<Currency> {
        let mut all = self.amount.iter().chain(self.legs.iter().map(|leg| &leg.amount));
        let first = all.next()?.currency;
        all.all(|it| it.currency == first).then_some(first)
    }

    /// Passes the amounts to the methods of a request's builder.
    pub(in crate::commands) fn add_to<T>(
        &self,
        builder: T,
        amount: fn(T, Money) -> T,
        leg: fn(T, u32, Money) -> T,
        between: fn(T, u32, AccountId, AccountId, Money) -> T,
    ) -> T {
        let builder = self.amount.into_iter().fold(builder, amount);
        self.legs.iter().fold(builder, |builder, it| match it.accounts {
            Some((debit, credit)) => between(builder, it.index.into(), debit, credit, it.amount),
            None => leg(builder, it.index.into(), it.amount),
        })
    }
}

impl Leg {
    fn read(text: &str, codes: &[&str], context: &CliContext<'_>) -> Result<Self, Failure> {
        let usage = || {
            let last = codes.len().saturating_sub(1);
            Failure::usage(format!(
                "--leg `{text}` names no leg; write INDEX:AMOUNT or INDEX:AMOUNT:DEBIT:CREDIT, with an index of 0 to {last}"
            ))
        };
        let (index, amount, accounts) = match text.split(':').collect::<Vec<_>>()[..] {
            [index, amount] => (index, amount, None),
            [index, amount, debit, credit] => {
                (index, amount, Some((context.account(debit)?, context.account(credit)?)))
            }
            _ => return Err(usage()),
        };
        let index: u8 = index.parse().ok().ok_or_else(usage)?;
        let code = codes.get(usize::from(index)).ok_or_else(usage)?;
        Ok(Self { index, amount: read_money(amount, code)?, accounts })
    }
}

/// Says how to confirm a leg on the command line, if that is what a refusal asks for.
pub(in crate::commands) fn with_leg_hint(failure: Failure) -> Failure {
    if failure.code() == Some("INVALID_FIELD") && failure.message().contains("is ambiguous") {
        return failure.with_hint(
            "find the leg with `paycore transaction show`, and write --leg INDEX:AMOUNT:DEBIT:CREDIT",
        );
    }
    if failure.message().contains("`release_other_legs`") {
        return failure.with_hint("give --leg for every leg, or add --release-other-legs");
    }
    failure
}
