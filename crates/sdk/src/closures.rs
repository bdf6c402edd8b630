//! Closing wallets.

use ledger::AccountId;
use wire::convert::account_name;
use wire::proto::v1;
pub use wire::proto::v1::{Closure, ClosureCause, ClosureNotice, ClosureState};

use crate::call::Call;
use crate::client::Client;
use crate::error::Error;
use crate::posted::Posted;
use crate::{CardId, Money};

/// A step in the closing of a wallet.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ClosureRequest {
    /// Closes the wallet, and pays its whole balance to a card.
    SweepToCard(CardId, Money),
    /// Closes the wallet, and keeps its balance for a later claim.
    SweepToUnclaimed,
    /// Pays unclaimed money to a card.
    Claim(CardId, Money),
    /// Sets the idle days after which notice of closure is given. `None` turns that off.
    SetDormancy(Option<u32>),
    /// Freezes the wallet for risk, and gives notice. Operators only.
    Force,
    /// Objects to the notice, with the owner's statement.
    Object(String),
    /// Withdraws the notice. Operators only.
    Cancel,
    /// Dismisses the objection. Operators only.
    Dismiss,
    /// Erases the closed wallet's personal data for good.
    Erase,
}

impl Client {
    /// Takes a step in the closing of a wallet. `key` is the idempotency key.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn change_closure(
        &self,
        wallet: AccountId,
        request: &ClosureRequest,
        key: &str,
    ) -> Result<Posted, Error> {
        let (idempotency_key, account) = (key.to_owned(), account_name(wallet));
        let (card, amount) = if let ClosureRequest::SweepToCard(card, money)
        | ClosureRequest::Claim(card, money) = request
        {
            (card.to_string(), Some((*money).into()))
        } else {
            (String::new(), None)
        };
        let call = match request.clone() {
            ClosureRequest::SweepToCard(..) | ClosureRequest::SweepToUnclaimed => {
                let password = self.password.reveal();
                Call::of(&v1::SweepWalletRequest {
                    idempotency_key,
                    account,
                    card,
                    amount,
                    password,
                })
            }
            ClosureRequest::Claim(..) => {
                Call::of(&v1::ClaimBalanceRequest { idempotency_key, account, card, amount })
            }
            ClosureRequest::SetDormancy(idle_days) => Call::of(&v1::SetDormancyRequest {
                idempotency_key,
                account,
                idle_days,
                is_off: idle_days.is_none(),
            }),
            ClosureRequest::Force => Call::of(&v1::ForceCloseRequest { idempotency_key, account }),
            ClosureRequest::Object(statement) => {
                Call::of(&v1::ObjectToClosureRequest { idempotency_key, account, statement })
            }
            ClosureRequest::Cancel => {
                Call::of(&v1::CancelClosureRequest { idempotency_key, account })
            }
            ClosureRequest::Erase => Call::of(&v1::EraseWalletRequest { idempotency_key, account }),
            ClosureRequest::Dismiss => {
                Call::of(&v1::DismissObjectionRequest { idempotency_key, account })
            }
        };
        self.write(call).await
    }

    /// Reads the state of a wallet's closure, and its unclaimed money.
    ///
    /// # Errors
    /// `ACCOUNT_NOT_FOUND`, or another [`Error`] if the call fails.
    pub async fn closure(&self, wallet: AccountId) -> Result<Closure, Error> {
        self.read(v1::GetClosureRequest { account: account_name(wallet) }).await
    }
}
