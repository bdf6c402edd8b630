//! Reading many statements at once: the requested accounts, and the page size for each.
//!
//! Every account gets an equal share of the response. Its size is thus bounded before anything is
//! read, and no shard needs to know what another has found.

use ledger::AccountId;

use super::context::{TenantContext, read_alias};
use super::invalid;
use super::reads::page_size;
use super::refusal::Refusal;
use crate::limits::{BATCH_ACCOUNTS_MAX, BATCH_POSTINGS_MAX, PAGE_SIZE_MAX};
use crate::proto::v1;

/// A validated request for several statements.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WantedStatements {
    /// In the order of the request. `None` for an unknown alias.
    pub accounts: Vec<Option<AccountId>>,
    /// Maximum postings of each account.
    pub limit: u32,
}

impl WantedStatements {
    pub fn read(
        asked: &v1::BatchListPostingsRequest,
        context: TenantContext<'_>,
    ) -> Result<Self, Refusal> {
        if !(1..=BATCH_ACCOUNTS_MAX).contains(&asked.parents.len()) {
            return Err(Refusal::field(
                "parents",
                invalid::list(asked.parents.len(), BATCH_ACCOUNTS_MAX),
            ));
        }
        let limit = batch_page_size(page_size(asked.page_size)?, asked.parents.len());
        let account = |(place, name): (usize, &String)| match context.account(name) {
            Ok(account) => Ok(Some(account)),
            Err(_) if read_alias(name).is_some() => Ok(None),
            Err(why) => Err(Refusal::field(format!("parents[{place}]"), invalid::id(name, &why))),
        };
        let accounts = asked.parents.iter().enumerate().map(account).collect::<Result<_, _>>()?;
        Ok(Self { accounts, limit })
    }
}

/// The page size for each account in a batch of `accounts`, so that the whole response stays
/// bounded.
#[must_use]
pub fn batch_page_size(asked: u32, accounts: usize) -> u32 {
    let share = BATCH_POSTINGS_MAX.checked_div(accounts).and_then(|share| share.try_into().ok());
    asked.min(share.unwrap_or(PAGE_SIZE_MAX)).clamp(1, PAGE_SIZE_MAX)
}

#[cfg(test)]
mod tests {
    use ledger::{Time, TransferId};
    use prost::Message;

    use super::super::names::{repayment_name, transfer_name};
    use super::super::page::PageToken;
    use super::super::reads::position;
    use super::*;
    use crate::limits::MESSAGE_BYTES_MAX;

    #[test]
    fn the_longest_answer_fits_a_message() {
        let name =
            transfer_name(TransferId { shard: u16::MAX, index: u64::MAX, position: u16::MAX });
        let money = Some(v1::Money { currency_code: "CNY".to_owned(), units_minor: -1 });
        // The last millisecond of the year 9999.
        let position = position(u64::MAX, Time(253_402_300_799_999));
        let posting = v1::Posting {
            transfer: name.clone(),
            leg: 127,
            side: v1::Side::Credit.into(),
            amount: money.clone(),
            balance: money,
            counter_account: repayment_name(ledger::OrderId::from_u128(1).into()),
            post_time: position.log_time,
            kind: v1::JournalKind::Reversal.into(),
            reverses: name,
            exact_kind: "x".repeat(16),
            repayment_kind: v1::RepaymentKind::Unspecified.into(),
            ..Default::default()
        };
        let token = PageToken { account: AccountId::from_u128(1), cursor: vec![0; 11] };
        for (accounts, lines) in [(1, 1_000), (16, 1_000), (17, 941), (BATCH_ACCOUNTS_MAX, 16)] {
            assert_eq!(batch_page_size(u32::MAX, accounts), lines);
            let page = Some(v1::ListPostingsResponse {
                postings: vec![posting.clone(); usize::try_from(lines).unwrap()],
                next_page_token: token.text(),
                position: Some(position),
            });
            let statements = vec![v1::AccountPostings { page }; accounts];
            let bytes = v1::BatchListPostingsResponse { statements }.encoded_len();
            assert!(bytes < MESSAGE_BYTES_MAX, "{bytes} bytes for {accounts} accounts");
        }
    }
}
