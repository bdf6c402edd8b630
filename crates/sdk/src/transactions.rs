//! Atomic transactions, and partial reversals.

use std::time::Duration;

use ledger::{AccountId, Currency, TransferId, ValueDate};
use wire::convert::{account_name, transaction_name, transfer_name};
use wire::proto::v1;
use wire::proto::v1::request::Command;
pub use wire::proto::v1::{Transaction, TransactionLegDetails, TransactionState};

use crate::call::Call;
use crate::client::Client;
use crate::error::Error;
use crate::list_query::{ListPage, ListQuery};
use crate::money::Money;
use crate::posted::Posted;
use crate::request::Request;

/// A transaction to create or dry-run. It has up to 64 legs: first the individual legs, then those
/// of the split, then those of the exchange.
#[derive(Clone, Debug, Default, PartialEq)]
#[must_use]
pub struct NewTransaction(v1::CreateTransactionRequest);

/// A currency exchange through two liquidity accounts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Exchange {
    /// The payer.
    pub debit: AccountId,
    /// The payee.
    pub credit: AccountId,
    /// What the payer pays.
    pub amount: Money,
    /// The payee's currency.
    pub target_currency: Currency,
    /// The exchange rate as a decimal: major units of the target currency per major unit of the
    /// payer's. The payee's amount is rounded down.
    pub rate: String,
    /// The account that receives the payer's currency.
    pub source_liquidity: AccountId,
    /// The account that pays the target currency.
    pub target_liquidity: AccountId,
}

impl NewTransaction {
    /// Adds a leg. It may spend money that an earlier leg credited.
    pub fn leg(self, debit: AccountId, credit: AccountId, amount: Money) -> Self {
        self.with_leg(debit, credit, amount, false)
    }

    /// Adds a leg that takes as much as the payer has at this point, up to `most` and without an overdraft. It is left out if it comes
    /// to nothing.
    pub fn leg_up_to(self, debit: AccountId, credit: AccountId, most: Money) -> Self {
        self.with_leg(debit, credit, most, true)
    }

    fn with_leg(mut self, debit: AccountId, credit: AccountId, amount: Money, up_to: bool) -> Self {
        self.0.legs.push(v1::TransactionLeg {
            debit_account: account_name(debit),
            credit_account: account_name(credit),
            amount: Some(amount.into()),
            up_to,
        });
        self
    }

    /// Divides an amount by percentages, such as `"2.5"`, that add up to 100. It replaces an earlier split.
    pub fn split(mut self, debit: AccountId, amount: Money, shares: &[(AccountId, &str)]) -> Self {
        let shares = shares.iter().map(|(credit, percent)| v1::SplitShare {
            credit_account: account_name(*credit),
            percent: (*percent).to_owned(),
        });
        self.0.split = Some(v1::TransactionSplit {
            debit_account: account_name(debit),
            amount: Some(amount.into()),
            shares: shares.collect(),
        });
        self
    }

    /// Exchanges one currency for another. It replaces an earlier exchange.
    pub fn exchange(mut self, exchange: Exchange) -> Self {
        self.0.exchange = Some(v1::TransactionExchange {
            debit_account: account_name(exchange.debit),
            credit_account: account_name(exchange.credit),
            amount: Some(exchange.amount.into()),
            target_currency: exchange.target_currency.code().to_owned(),
            rate: exchange.rate,
            source_liquidity_account: account_name(exchange.source_liquidity),
            target_liquidity_account: account_name(exchange.target_liquidity),
        });
        self
    }

    /// Holds the transaction instead of posting it. It expires after `ttl`, which is 1 ms to 400 days.
    pub fn hold(mut self, ttl: Duration) -> Self {
        let too_long = prost_types::Duration { seconds: i64::MAX, nanos: 0 };
        self.0.ttl = Some(ttl.try_into().unwrap_or(too_long));
        self
    }

    /// Sets the value date: today or earlier.
    pub fn value_date(mut self, date: ValueDate) -> Self {
        self.0.value_date = date.to_string();
        self
    }

    /// Sets the memo that every payer and payee sees, of up to 256 bytes.
    pub fn memo(mut self, memo: impl Into<String>) -> Self {
        self.0.memo = memo.into();
        self
    }

    /// Sets up to 20 metadata pairs for the caller's own use.
    pub fn metadata(mut self, pairs: impl IntoIterator<Item = (String, String)>) -> Self {
        self.0.metadata = pairs.into_iter().collect();
        self
    }
}

/// The part of a held transaction to post. The rest is released. The default is all of it.
#[derive(Clone, Debug, Default, PartialEq)]
#[must_use]
pub struct NewPost(v1::PostTransactionRequest);

impl NewPost {
    /// Divides an amount among the legs in proportion. They must all have the same payer.
    pub fn amount(mut self, amount: Money) -> Self {
        self.0.amount = Some(amount.into());
        self
    }

    /// Lets the legs that are not named post nothing.
    pub fn release_other_legs(mut self) -> Self {
        self.0.release_other_legs = true;
        self
    }

    /// Posts an amount of the only leg, whose index is 0.
    pub fn leg(mut self, leg: u32, amount: Money) -> Self {
        self.0.legs.push(v1::LegPost { leg, amount: Some(amount.into()), ..Default::default() });
        self
    }

    /// Posts an amount of the leg with this zero-based index, which must be from `debit` to `credit`. Name every leg, or
    /// [release the others](Self::release_other_legs).
    pub fn leg_between(
        mut self,
        leg: u32,
        debit: AccountId,
        credit: AccountId,
        amount: Money,
    ) -> Self {
        let [debit_account, credit_account] = [debit, credit].map(account_name);
        self.0.legs.push(v1::LegPost {
            leg,
            amount: Some(amount.into()),
            debit_account,
            credit_account,
        });
        self
    }
}

/// The part of a transaction or a transfer to reverse. The default is all that is left.
#[derive(Clone, Debug, Default, PartialEq)]
#[must_use]
pub struct NewReversal(v1::ReverseTransactionRequest);

impl NewReversal {
    /// Takes an amount from the legs in proportion to what is left of them. They must all have the same payer.
    pub fn amount(mut self, amount: Money) -> Self {
        self.0.amount = Some(amount.into());
        self
    }

    /// Reverses an amount of the only leg, whose index is 0.
    pub fn leg(mut self, leg: u32, amount: Money) -> Self {
        self.0.legs.push(v1::LegReversal {
            leg,
            amount: Some(amount.into()),
            ..Default::default()
        });
        self
    }

    /// Reverses an amount of the leg with this zero-based index, which must be from `debit` to `credit`. Call it once for each leg.
    pub fn leg_between(
        mut self,
        leg: u32,
        debit: AccountId,
        credit: AccountId,
        amount: Money,
    ) -> Self {
        let [debit_account, credit_account] = [debit, credit].map(account_name);
        self.0.legs.push(v1::LegReversal {
            leg,
            amount: Some(amount.into()),
            debit_account,
            credit_account,
        });
        self
    }

    /// Forces the reversal: this overdraft or external account pays what the payees cannot.
    pub fn debt_account(mut self, account: AccountId) -> Self {
        self.0.debt_account = account_name(account);
        self
    }

    /// Sets the value date: today or earlier.
    pub fn value_date(mut self, date: ValueDate) -> Self {
        self.0.value_date = date.to_string();
        self
    }

    /// Sets the memo that every payer and payee sees, of up to 256 bytes.
    pub fn memo(mut self, memo: impl Into<String>) -> Self {
        self.0.memo = memo.into();
        self
    }

    /// Sets up to 20 metadata pairs for the caller's own use.
    pub fn metadata(mut self, pairs: impl IntoIterator<Item = (String, String)>) -> Self {
        self.0.metadata = pairs.into_iter().collect();
        self
    }

    fn request(&self, name: String, key: &str) -> v1::ReverseTransactionRequest {
        let rest = self.0.amount.is_none() && self.0.legs.is_empty();
        v1::ReverseTransactionRequest {
            idempotency_key: key.to_owned(),
            name,
            rest,
            ..self.0.clone()
        }
    }
}

/// Selects transactions. The default is all of the tenant's.
#[derive(Clone, Debug, Default, PartialEq)]
#[must_use]
pub struct TransactionFilter(v1::ListTransactionsRequest);

impl TransactionFilter {
    /// Keeps the transactions in a state.
    pub fn state(mut self, state: TransactionState) -> Self {
        self.0.set_state(state);
        self
    }

    /// Keeps the transactions in which an account pays or is paid, or was held.
    pub fn account(mut self, account: AccountId) -> Self {
        self.0.account = Some(account_name(account));
        self
    }

    /// Keeps the transactions with a metadata pair. It replaces an earlier pair.
    pub fn metadata(mut self, key: impl Into<String>, value: impl Into<String>) -> Self {
        self.0.metadata = [(key.into(), value.into())].into();
        self
    }
}

/// Transactions for [`Client::send`], a batch or a session.
impl Request {
    /// Posts all legs or none, or holds them.
    #[must_use]
    pub fn create_transaction(new: NewTransaction) -> Self {
        Self::fresh(Command::CreateTransaction(Box::new(new.0)))
    }

    /// Posts a held transaction, whole or in part.
    #[must_use]
    pub fn post_transaction(id: TransferId, what: NewPost) -> Self {
        let name = transaction_name(id);
        Self::fresh(Command::PostTransaction(v1::PostTransactionRequest { name, ..what.0 }))
    }

    /// Releases a held transaction.
    #[must_use]
    pub fn void_transaction(id: TransferId) -> Self {
        let message =
            v1::VoidTransactionRequest { name: transaction_name(id), ..Default::default() };
        Self::fresh(Command::VoidTransaction(message))
    }

    /// Reverses a transaction or a transfer, whole or in part.
    #[must_use]
    pub fn reverse_transaction(id: TransferId, what: &NewReversal) -> Self {
        Self::fresh(Command::ReverseTransaction(Box::new(what.request(transaction_name(id), ""))))
    }
}

impl Client {
    /// Posts all legs or none, or holds them. [`Posted::transfer`] is the transaction's id. `key` is the idempotency key.
    ///
    /// # Errors
    /// As [`Client::send`]. `LEG_REJECTED` has `leg`, `side` and `cause` in its metadata.
    pub async fn create_transaction(
        &self,
        new: &NewTransaction,
        key: &str,
    ) -> Result<Posted, Error> {
        let message =
            v1::CreateTransactionRequest { idempotency_key: key.to_owned(), ..new.0.clone() };
        self.write(Call::of(&message)).await
    }

    /// A dry run: the legs that a transaction would post now.
    ///
    /// # Errors
    /// The rejection that it would get, or another [`Error`] if the call fails.
    pub async fn check_transaction(
        &self,
        new: &NewTransaction,
    ) -> Result<Vec<TransactionLegDetails>, Error> {
        let v1::CreateTransactionRequest { legs, split, exchange, value_date, .. } = new.0.clone();
        let message = v1::CheckTransactionRequest { legs, split, exchange, value_date };
        self.write_and_read(Call::of(&message), |response| Ok(response.legs)).await
    }

    /// Posts all of a held transaction. [`Request::post_transaction`] can post a part.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn post_transaction(&self, id: TransferId, key: &str) -> Result<Posted, Error> {
        let message = v1::PostTransactionRequest {
            idempotency_key: key.to_owned(),
            name: transaction_name(id),
            ..Default::default()
        };
        self.write(Call::of(&message)).await
    }

    /// Releases a held transaction.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn void_transaction(&self, id: TransferId, key: &str) -> Result<Posted, Error> {
        let message = v1::VoidTransactionRequest {
            idempotency_key: key.to_owned(),
            name: transaction_name(id),
        };
        self.write(Call::of(&message)).await
    }

    /// Reverses a transaction, whole or in part. The reversal is a transaction of its own.
    ///
    /// # Errors
    /// As [`Client::send`]. `REVERSAL_EXCEEDED` if less is left.
    pub async fn reverse_transaction(
        &self,
        id: TransferId,
        what: &NewReversal,
        key: &str,
    ) -> Result<Posted, Error> {
        let message = what.request(transaction_name(id), key);
        self.write(Call::of(&message)).await
    }

    /// [`Self::reverse_transaction`] for a transfer, a multi-leg transfer or a posted hold.
    ///
    /// # Errors
    /// As [`Self::reverse_transaction`].
    pub async fn create_transfer_reversal(
        &self,
        id: TransferId,
        what: &NewReversal,
        key: &str,
    ) -> Result<Posted, Error> {
        let v1::ReverseTransactionRequest {
            idempotency_key,
            name,
            amount,
            legs,
            rest,
            debt_account,
            memo,
            metadata,
            value_date,
        } = what.request(transfer_name(id), key);
        let message = v1::CreateTransferReversalRequest {
            idempotency_key,
            name,
            amount,
            legs,
            rest,
            debt_account,
            memo,
            metadata,
            value_date,
        };
        self.write(Call::of(&message)).await
    }

    /// Reads a transaction.
    ///
    /// # Errors
    /// `TRANSACTION_NOT_FOUND`, or another [`Error`] if the call fails.
    pub async fn transaction(&self, id: TransferId) -> Result<Transaction, Error> {
        self.read(v1::GetTransactionRequest { name: transaction_name(id) }).await
    }

    /// Reads a page of the tenant's transactions across all shards.
    ///
    /// # Errors
    /// When the cursor belongs to another list, or a shard does not answer.
    pub async fn list_transactions(
        &self,
        filter: &TransactionFilter,
        query: &ListQuery,
    ) -> Result<ListPage<Transaction>, Error> {
        let request =
            v1::ListTransactionsRequest { query: Some(query.to_proto()), ..filter.0.clone() };
        let page = self.read(request).await?;
        Ok(ListPage::new(page.transactions, page.next_page_token))
    }
}
