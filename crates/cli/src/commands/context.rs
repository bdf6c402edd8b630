//! The context of a client command: resolves aliases, sends requests and explains errors.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, IsTerminal, Read};
use std::sync::Arc;
use std::time::{Duration, Instant};

use client::{Account, AccountId, Client, Freshness, Money, Posted, Request, Subject};
use ledger::{Blocker, Currency, Rejection};
use serde::Serialize;

use super::own_endpoint::{check_endpoint, check_key};
use super::resolver::Resolver;
use app::context::Aliases;
use app::exit::Failure;
use app::options::{Credentials, KeyArg};
use app::output::{Screen, time};
use app::{Invocation, Unanswered};

/// The timeout for reading balances to show with a result. It is short, so that it does not hold up
/// the confirmation.
pub(super) const READ_BACK_MAX: Duration = Duration::from_secs(2);

pub(super) struct CliContext<'a> {
    invocation: &'a Invocation,
    resolver: Resolver,
}

/// The result of a directory change.
#[derive(Debug, Serialize)]
pub(super) struct Asked {
    /// The request's position in the meta group's log.
    pub(super) transfer: String,
    pub(super) replayed: bool,
    pub(super) idempotency_key: String,
}

/// A successful request, with its idempotency key and the client that sent it.
pub(super) struct Sent {
    pub(super) posted: Posted,
    pub(super) key: String,
    pub(super) elapsed: Duration,
    pub(super) client: Client,
}

impl<'a> CliContext<'a> {
    /// Reads the context file, without connecting yet.
    pub(super) fn new(invocation: &'a Invocation) -> Result<Self, Failure> {
        let (aliases, client) = (invocation.aliases()?, &invocation.settings.client);
        check_endpoint(invocation, &aliases)?;
        check_key(invocation, &aliases)?;
        Ok(Self { invocation, resolver: Resolver::new(client.clone(), aliases) })
    }

    pub(super) const fn screen(&self) -> &Screen {
        &self.invocation.screen
    }

    pub(super) const fn timeout(&self) -> Duration {
        self.invocation.settings.client.timeout()
    }

    /// The credential flags as typed. Settings do not fill them in.
    pub(super) const fn credentials(&self) -> &Credentials {
        &self.invocation.connection.credentials
    }

    pub(super) const fn aliases(&self) -> &Aliases {
        &self.resolver.aliases
    }

    /// Resolves an account id or alias.
    ///
    /// # Errors
    /// If the name is unknown, the context file contradicts the cluster, or the cluster is
    /// unreachable.
    pub(super) fn account(&self, text: &str) -> Result<AccountId, Failure> {
        self.find_account(text)?.ok_or_else(|| self.aliases().unknown(text))
    }

    /// Like [`Self::account`], but returns `None` for an unknown name.
    pub(super) fn find_account(&self, text: &str) -> Result<Option<AccountId>, Failure> {
        self.resolver.meaning(text)
    }

    /// An alias that was created on this machine and still refers to the account.
    pub(super) fn alias_of(&self, account: AccountId) -> Option<&str> {
        let mut labels = self.aliases().labels_of(account).into_iter();
        labels.find(|alias| self.find_account(alias) == Ok(Some(account)))
    }

    /// Whether the command has resolved an alias.
    pub(super) fn has_used_alias(&self) -> bool {
        self.resolver.has_found_any()
    }

    /// Resolves a payee if it is an account. Charges and codes have no aliases.
    pub(super) fn payee(&self, text: &str) -> Result<String, Failure> {
        let is_charge = ["chg_", "charges/"].iter().any(|first| text.starts_with(first));
        Ok(if is_charge || text.contains(':') {
            text.to_owned()
        } else {
            self.account(text)?.to_string()
        })
    }

    /// Sends a directory change under the given key or a new one, and prints the result.
    pub(super) fn change<F>(
        &self,
        key: &KeyArg,
        ask: impl FnOnce(Client, String) -> F,
    ) -> Result<(), Failure>
    where
        F: Future<Output = Result<Posted, client::Error>>,
    {
        let key = key.idempotency_key.clone().unwrap_or_else(client::new_key);
        let asked = app::block_on(async { Ok(ask(self.connect().await?, key.clone()).await?) });
        let posted = asked.map_err(|failure| failure.with_key(&key))?;
        self.screen().show(&Asked {
            transfer: posted.transfer.to_string(),
            replayed: posted.replayed,
            idempotency_key: key,
        })
    }

    /// Reads a secret line from standard input, with a prompt on a terminal.
    pub(super) fn read_secret(&self, what: &'static str) -> Result<String, Failure> {
        let from = format_args!("cannot read {what} from standard input");
        let stdin = std::io::stdin();
        if stdin.is_terminal() {
            // Input is not echoed.
            let typed = rpassword::prompt_password(format!("{what}: "));
            return typed.map_err(|why| Failure::io(from, &why));
        }
        let mut line = String::new();
        let read = stdin.lock().take(app::input::DOCUMENT_BYTES_MAX).read_line(&mut line);
        // End of input differs from an empty line.
        if read.map_err(|why| Failure::io(from, &why))? == 0 {
            return Err(Failure::usage(format!(
                "standard input ended before {what}; supply it on a line of its own"
            )));
        }
        Ok(line.trim_end_matches(['\r', '\n']).to_owned())
    }

    /// An account's alias, or else its id.
    pub(super) fn name(&self, account: AccountId) -> String {
        self.alias_of(account).map_or_else(|| account.to_string(), str::to_owned)
    }

    pub(super) async fn connect(&self) -> Result<Client, Failure> {
        self.invocation.settings.client.connect().await
    }

    /// Sends a request under the given key or a new one. `currency` formats the amounts in a
    /// rejection.
    ///
    /// The key is always printed with the result or the failure. A generated key is also printed
    /// before sending if the output is not interactive.
    ///
    /// # Errors
    /// If the request is rejected, fails or is interrupted.
    pub(super) async fn send(
        &self,
        request: Request,
        currency: Option<Currency>,
        key: &KeyArg,
    ) -> Result<Sent, Failure> {
        let request = match &key.idempotency_key {
            Some(key) => request.with_key(key),
            None => request,
        };
        let made = request.key().to_owned();
        let send = async |client: &Client| client.send(&request).await;
        self.tell(made, key, currency, send).await
    }

    /// Like [`Self::send`], for any other call. `send` receives the key.
    pub(super) async fn send_new(
        &self,
        currency: impl Into<Option<Currency>>,
        key: &KeyArg,
        send: impl AsyncFnOnce(&Client, &str) -> Result<Posted, client::Error>,
    ) -> Result<Sent, Failure> {
        let made = key.idempotency_key.clone();
        let made = made.unwrap_or_else(client::new_key);
        let named = made.clone();
        let send = async |client: &Client| send(client, &named).await;
        self.tell(made, key, currency.into(), send).await
    }

    async fn tell(
        &self,
        made: String,
        key: &KeyArg,
        currency: Option<Currency>,
        send: impl AsyncFnOnce(&Client) -> Result<Posted, client::Error>,
    ) -> Result<Sent, Failure> {
        let proof = key.proof_for(&self.invocation.settings.client.endpoint)?;
        self.remember(key, &made)?;
        let (unanswered, own_key) = (Arc::clone(&self.invocation.unanswered), made.clone());
        let guard = move |fingerprint: u64| unanswered.begin_request(fingerprint, &own_key);
        let keyed = |failure: Failure| failure.with_key(&made);
        let sending = async {
            let client = self.connect().await.map_err(keyed)?;
            let client = self.resolver.declare(client).with_payment_guard(guard);
            let client = match &proof {
                Some(proof) => client.with_proof(proof).map_err(|error| keyed(error.into()))?,
                None => client,
            };
            let began = Instant::now();
            let posted = send(&client).await.map_err(|error| {
                let refusal = error.earlier_key().map(Unanswered::refusal);
                refusal.unwrap_or_else(|| keyed(told(error, currency)))
            })?;
            Ok((posted, began.elapsed(), client))
        };
        let sent: Result<_, Failure> = tokio::select! {
            sent = sending => sent,
            () = interrupted() => Err(keyed(Failure::coded(
                "OUTCOME_UNKNOWN",
                "interrupted; the request may still have taken effect",
            ))),
        };
        let (posted, elapsed, client) = sent?;
        self.invocation.unanswered.posted();
        Ok(Sent { posted, key: made, elapsed, client })
    }

    /// Records and announces the key `made`, unless the user gave it.
    ///
    /// # Errors
    /// If an earlier run of this command ended without an answer.
    fn remember(&self, key: &KeyArg, made: &str) -> Result<(), Failure> {
        if key.idempotency_key.is_none() {
            self.invocation.unanswered.begin(made)?;
            if !self.screen().progress_is_live() {
                self.screen().say(format_args!("idempotency key {made}"));
            }
        }
        Ok(())
    }

    /// Writes a rejection's amounts in the currency of the request's subject, which is read only if there are any. They
    /// stay in minor units if it cannot be read.
    pub(super) async fn in_currency_of(&self, subject: Subject, failure: Failure) -> Failure {
        if !failure.has_minor_units() {
            return failure;
        }
        let Ok(client) = self.connect().await else { return failure };
        let (client, any) = (client.with_timeout(READ_BACK_MAX), Freshness::StaleOk);
        let read = async {
            Ok::<_, client::Error>(match subject {
                Subject::Account(id) | Subject::Customer(id) | Subject::Endpoint(id) => {
                    client.account(id, any).await?.currency
                }
                Subject::Hold(id) => client.hold(id, any).await?.currency,
                Subject::Envelope(id) => client.envelope(id, any).await?.currency,
                Subject::Offer(id) => client.offer(id, any).await?.currency,
                Subject::Charge(id) => client.charge_details(id, any).await?.charge.currency,
            })
        };
        failure.in_currency(Box::pin(read).await.ok())
    }

    /// Reads accounts for display after a request. Errors are ignored because the request has
    /// already succeeded: an account may be another tenant's, or the leader may just have failed.
    pub(super) async fn read_back(
        client: &Client,
        accounts: BTreeSet<AccountId>,
    ) -> BTreeMap<AccountId, Account> {
        let client = client.clone().with_timeout(READ_BACK_MAX);
        let reads = accounts.into_iter().map(|id| client.account(id, Freshness::Linearizable));
        let read = futures::future::join_all(reads).await;
        read.into_iter().flatten().map(|account| (account.id, account)).collect()
    }
}

/// How to remove something that blocks closing an account.
const fn remedy_for(blocker: Blocker) -> &'static str {
    match blocker {
        Blocker::Balance => {
            "pay out the balance (`paycore transfer`), or sweep it (`paycore closure sweep`)"
        }
        Blocker::Holds => {
            "end its holds (`paycore hold void`) and held transactions, or let them expire"
        }
        Blocker::Payments => {
            "wait until its payments to other shards have arrived, and end the held transactions that name it (`paycore list transactions --state held --account ACCOUNT`)"
        }
        Blocker::Charges => {
            "close unpaid charges, or wait 7 days, and settle paid ones (`paycore charge close`, `settle`)"
        }
        Blocker::Repayments => {
            "wait for the banks' final results (3 days after a failed card debit)"
        }
        Blocker::Offers => {
            "accept or return its incoming offers (`paycore offer accept`, `return`)"
        }
        Blocker::Buckets => {
            "freeze it instead, since an account with buckets cannot close (`paycore account freeze`)"
        }
        Blocker::Debt => "repay its credit (`paycore credit repay`)",
        Blocker::ServiceOrders => "have its service orders paid or cancelled",
        Blocker::CourtOrder => "wait until the court lifts its freeze",
        Blocker::Payout => "wait for the bank's final result of its payout",
        Blocker::Sent => "wait up to a day for its envelopes and offers to be claimed or returned",
        Blocker::Unclaimed => {
            "unfreeze it, then wait up to a day for its unclaimed funds (`paycore account unfreeze`)"
        }
    }
}

/// Converts an SDK error for display, with minor units formatted as money.
pub(super) fn told(error: client::Error, currency: Option<Currency>) -> Failure {
    if let Some(split) = error.returned_split() {
        return super::multi_transfer::returned(error.into(), &split);
    }
    let rejection = error.rejection();
    let failure = Failure::from(error);
    if let Some(Rejection::PasswordLocked { until }) = rejection {
        let until = time(until);
        return failure
            .saying(format!("too many wrong attempts; the password is locked until {until}"));
    }
    if let Some(Rejection::BankMayStillPay { until }) = rejection {
        return failure.saying(format!("the bank may still pay until {}", time(until)));
    }
    if let Some(Rejection::AccountInUse { blockers }) = rejection {
        let ways: Vec<_> = blockers.iter().map(remedy_for).collect();
        return failure.with_hint(ways.join("; "));
    }
    failure.in_currency(currency)
}

/// Completes on SIGINT or SIGTERM.
pub(super) async fn interrupted() {
    use tokio::signal::unix::{SignalKind, signal};

    // If the handler cannot be installed, the signal's default action ends the process.
    let hear = async |kind| match signal(kind) {
        Ok(mut signal) => drop(signal.recv().await),
        Err(_) => std::future::pending().await,
    };
    tokio::select! {
        () = hear(SignalKind::interrupt()) => {}
        () = hear(SignalKind::terminate()) => {}
    }
}

/// Parses an amount and a currency from the command line.
///
/// # Errors
/// If the amount has too many decimals, is not positive, or is too large.
pub(super) fn read_money(amount: &str, currency: &str) -> Result<Money, Failure> {
    let currency = read_currency(currency)?;
    Money::parse(amount, currency).map_err(|rejection| {
        let most = currency.display(i128::from(ledger::AMOUNT_MAX));
        Failure::coded(rejection.code(), format!("`{amount}` is not a valid {currency} amount"))
            .with_hint(format!(
                "write it with at most {} decimals, above 0, and up to {most}",
                currency.exponent()
            ))
    })
}

/// A limit or a cap in minor units. Unlike an amount, it may be 0.
pub(super) fn read_bound(amount: &str, currency: Currency) -> Result<i64, Failure> {
    if amount.starts_with('0') && amount.replacen('.', "", 1).bytes().all(|digit| digit == b'0') {
        return Ok(0);
    }
    Ok(read_money(amount, currency.code())?.amount.minor().cast_signed())
}

/// Parses a currency code, ignoring case.
pub(super) fn read_currency(code: &str) -> Result<Currency, Failure> {
    Currency::from_code(&code.to_ascii_uppercase()).map_err(|rejection| {
        Failure::coded(rejection.code(), format!("`{code}` is not a known currency")).with_hint(
            "use an ISO 4217 code such as CNY, or an asset with its scale, such as PTS/0",
        )
    })
}

#[cfg(test)]
mod tests {
    use strum::IntoEnumIterator as _;

    use super::*;

    #[test]
    fn a_refused_close_has_a_hint_for_each_blocker() {
        let names = Blocker::iter().map(Blocker::name).collect::<Vec<_>>().join(",");
        let refused = client::Error::Rejected {
            code: "ACCOUNT_IN_USE".to_owned(),
            message: String::new(),
            metadata: vec![("blockers".to_owned(), names)],
            replayed: false,
        };
        let failure = told(refused, None);
        let ways: Vec<_> = failure.hint().unwrap().split("; ").collect();
        assert_eq!(ways, Blocker::iter().map(remedy_for).collect::<Vec<_>>());
    }
}
