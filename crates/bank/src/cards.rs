//! The gateway's side of the bank protocol: card tokens, holder checks, card bills, payment
//! notifications, and the lists that a restored cluster asks for.

use std::sync::Arc;

use futures::FutureExt;
use futures::future::BoxFuture;
use products::BusinessDate;
use products::bank::Word;
use products::customer::{BankVerdict, CheckId};
use products::repayment::Action;
use wire::card_banks::{
    BankNews, BankSaid, CardBanks, CardBill, CardToken, FilePage, HolderCheck, ListPage, ListQuery,
    News, NoList,
};
use wire::convert::{CardNumber, key};

use super::external_calls::Banks;
use super::lists;
use super::protocol::{Answer, Status, read_reference};
use app::config::Topology;
use app::exit::Failure;

/// Creates a gateway's bank clients. `None` if no banks are configured.
pub fn card_banks(topology: &Topology) -> Result<Option<Arc<dyn CardBanks>>, Failure> {
    let banks = Banks::new(topology)?;
    Ok((!banks.is_empty()).then(|| Arc::new(banks) as Arc<dyn CardBanks>))
}

impl CardBanks for Banks {
    fn token(&self, bank: u16, number: CardNumber) -> BoxFuture<'static, BankSaid<CardToken>> {
        let banks = Arc::clone(&self.clients);
        async move {
            match banks.get(&bank) {
                Some(bank) => bank.token(number.reveal()).await,
                None => BankSaid::Nothing,
            }
        }
        .boxed()
    }

    fn check_holder(
        &self,
        bank: u16,
        reference: CheckId,
        check: HolderCheck,
    ) -> BoxFuture<'static, BankSaid<BankVerdict>> {
        let banks = Arc::clone(&self.clients);
        async move {
            match banks.get(&bank) {
                Some(bank) => bank.check_holder(reference, check).await,
                None => BankSaid::Nothing,
            }
        }
        .boxed()
    }

    fn bill(&self, bank: u16, token: String) -> BoxFuture<'static, BankSaid<CardBill>> {
        let banks = Arc::clone(&self.clients);
        async move {
            match banks.get(&bank) {
                Some(bank) => bank.bill(&token).await,
                None => BankSaid::Nothing,
            }
        }
        .boxed()
    }

    fn list(&self, bank: u16, query: ListQuery) -> BoxFuture<'static, Result<ListPage, NoList>> {
        let Self { cluster, clients } = self.clone();
        async move {
            let bank =
                clients.get(&bank).ok_or_else(|| NoList::Silent("it is not configured".into()))?;
            lists::page(bank, &cluster, query).await
        }
        .boxed()
    }

    fn file(
        &self,
        bank: u16,
        date: BusinessDate,
        after: String,
    ) -> BoxFuture<'static, Option<FilePage>> {
        let banks = Arc::clone(&self.clients);
        // A download may outlast its caller's deadline. It goes on, so that the retry finds the file.
        let download = async move { banks.get(&bank)?.file(&date.to_string()).await };
        async move { Some(lists::file_page(&*tokio::spawn(download).await.ok()??, &after)) }.boxed()
    }

    fn hear(&self, bank: u16, news: News<'_>) -> BankSaid<BankNews> {
        let Some(answer) = self.clients.get(&bank).and_then(|bank| bank.hear(news)) else {
            return BankSaid::NotKnown;
        };
        said(bank, &answer).map_or(BankSaid::Nothing, BankSaid::This)
    }
}

/// Converts a final payment status into an action. Repeated notifications get the same idempotency
/// key.
fn said(bank: u16, Answer { reference, status }: &Answer) -> Option<BankNews> {
    let word = match status {
        Status::Paid => Word::Paid,
        Status::Declined => Word::Declined,
        Status::Processing | Status::NotFound => return None,
    };
    let (repayment, side) = read_reference(reference)?;
    let key = key(&format!("news {bank} {reference} {word:?}")).ok()?;
    let action = Action::HearFrom(bank, side, word).encode();
    Some(BankNews { order: repayment.order(), action, key })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Outcomes are stored under these keys, which hash the `Debug` names of the variants.
    #[test]
    fn the_keys_of_bank_notifications_never_change() {
        for (prefix, status, expected) in [
            ("", Status::Paid, 0xdaff_06e2_cecf_8d75_82b7_9614_d7b3_5e60),
            ("from_", Status::Declined, 0xb37a_80a8_983b_8c27_bf36_1048_b5bf_a273),
        ] {
            let reference = format!("{prefix}rep_00000000000084008000000000001234");
            assert_eq!(said(7, &Answer { reference, status }).unwrap().key.to_u128(), expected);
        }
    }
}
