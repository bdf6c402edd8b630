//! The `--amount` and `--leg` flags that reverse or post a part of a transaction.

use app::exit::Failure;
use client::{Currency, Money};

use crate::commands::context::read_money;

#[derive(Default)]
pub(in crate::commands) struct Portion {
    amount: Option<Money>,
    legs: Vec<(u8, Money)>,
}

impl Portion {
    /// `codes` has the currency of each leg of the transaction.
    pub(in crate::commands) fn read(
        amount: Option<&str>,
        legs: &[String],
        codes: &[&str],
    ) -> Result<Self, Failure> {
        let first = codes.first().copied().unwrap_or_default();
        let amount = amount.map(|amount| read_money(amount, first)).transpose()?;
        let legs = legs.iter().map(|text| {
            let read = text.split_once(':').and_then(|(index, amount)| {
                let index: u8 = index.parse().ok()?;
                Some((index, codes.get(usize::from(index))?, amount))
            });
            let Some((index, code, amount)) = read else {
                let last = codes.len().saturating_sub(1);
                return Err(Failure::usage(format!(
                    "--leg `{text}` names no leg; write INDEX:AMOUNT with an index of 0 to {last}"
                )));
            };
            Ok((index, read_money(amount, code)?))
        });
        Ok(Self { amount, legs: legs.collect::<Result<_, _>>()? })
    }

    /// The currency of its amounts, if they have only one.
    pub(in crate::commands) fn currency(&self) -> Option<Currency> {
        let mut all = self.amount.iter().chain(self.legs.iter().map(|(_, money)| money));
        let first = all.next()?.currency;
        all.all(|it| it.currency == first).then_some(first)
    }

    /// Passes the amounts to the two methods of a request's builder.
    pub(in crate::commands) fn add_to<T>(
        &self,
        builder: T,
        amount: fn(T, Money) -> T,
        leg: fn(T, u32, Money) -> T,
    ) -> T {
        let builder = self.amount.into_iter().fold(builder, amount);
        self.legs.iter().fold(builder, |it, &(index, money)| leg(it, index.into(), money))
    }
}
