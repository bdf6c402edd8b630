//! A transaction that is stored between its two phases.
//!
//! Its coordinator has decided to commit, and has posted its own part. The shard in the other group
//! has prepared its part, and has not heard the decision.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::api::Request;
use super::deployment::Deployment;
use super::round::{account_name, cny, transfer};
use crate::support::ask;

const OPENING: i64 = 10_000;

/// What goes from the coordinator's account to the participant's, and what comes back.
const SENT: i64 = 700;
const RETURNED: i64 = 900;

/// Long enough for the gateway to pass two requests on. No condition shows that it has.
const SUSPENSION: Duration = Duration::from_secs(1);

#[derive(Serialize, Deserialize)]
pub(super) struct Prepared {
    /// The coordinator's account and the participant's.
    accounts: [String; 2],
    /// The transaction, whose outcome the client has not heard.
    request: Request,
    /// A transfer between the same shards.
    escort: Request,
}

impl Prepared {
    /// Opens the accounts. The first and the last shard must be in different groups.
    pub(super) fn open_accounts(deployment: &Deployment) -> Self {
        let open = |number: usize| {
            [0, deployment.shards - 1].map(|shard| {
                let account = account_name(0, number, shard, deployment.shards);
                let body = json!({ "account": account, "currency_code": "CNY", "opening_balance": cny(OPENING) });
                deployment.api.post("accounts", body);
                account
            })
        };
        let (accounts, [payer, payee]) = (open(100), open(101));
        let [here, there] = &accounts;
        // With two payers in `legs`, the gateway would record their order first, and miss the escort.
        let shares = [json!({ "credit_account": here, "percent": "100" })];
        let split = json!({ "debit_account": there, "amount": cny(RETURNED), "shares": shares });
        let body = json!({ "legs": [transfer(here, there, SENT)], "split": split });
        Self {
            request: Request::post("transactions", "prepared", body),
            escort: Request::post("transfers", "escort", transfer(&payer, &payee, 1)),
            accounts,
        }
    }

    /// Sends the transaction, and has the node die between the phases.
    ///
    /// Only a transfer's messages have failpoints. So a transfer escorts the transaction: the node
    /// is suspended until it has both, and then the vote travels with the transfer's answer.
    pub(super) fn interrupt(&self, deployment: &mut Deployment) {
        let (address, key) =
            (deployment.cluster.http.clone(), deployment.api.operator_key().to_owned());
        let cluster = &mut deployment.cluster;
        std::fs::write(cluster.failpoints().join("answer.applied"), "").unwrap();
        std::thread::scope(|scope| {
            for (turn, request) in [(1, &self.request), (2, &self.escort)] {
                let body = request.body.to_string();
                let head = format!(
                    "POST /v1/{} HTTP/1.1\r\nAuthorization: Bearer {key}\r\nIdempotency-Key: {}\r\n\
                     Content-Type: application/json\r\nContent-Length: {}\r\n",
                    request.path,
                    request.key.as_ref().unwrap(),
                    body.len()
                );
                let address = &address;
                scope.spawn(move || {
                    std::thread::sleep(SUSPENSION * turn / 4);
                    ask(address, &head, &body)
                });
            }
            cluster.suspend_node(1, SUSPENSION);
            cluster.end_of(1);
            cluster.kill_gateway();
        });
    }

    /// A backup has the transaction if the money of its commit message is in transit.
    pub(super) fn assert_in_backup(checked: &Value) {
        let sums = checked["manifest"]["sums"].as_array().unwrap();
        let sum = sums.iter().find(|sum| sum["currency"] == "CNY").unwrap();
        assert_eq!(sum["under_way"], SENT - RETURNED, "no transaction is between its phases");
    }

    /// The transaction completes by itself.
    pub(super) fn assert_completes(&self, deployment: &Deployment) {
        for (account, gain) in self.accounts.iter().zip([RETURNED - SENT, SENT - RETURNED]) {
            deployment.api.expect(account, "/posted/amount", OPENING + gain);
            deployment.api.expect(account, "/held/amount", 0);
        }
    }

    /// A retry gets the outcome that the client missed.
    pub(super) fn assert_replays(&self, deployment: &Deployment) {
        for request in [&self.request, &self.escort] {
            assert_eq!(deployment.api.send(request).success()["replayed"], true);
        }
    }
}
