//! Money, debts and decisions that reach a wallet after its close find its owner. The ways are in `late.txt`.

use std::collections::BTreeSet;

use super::scene::{Client, Scene, moved};
use super::script::{blocks, write_methods};
use super::site::{Phase, Site};
use crate::stored::api::eventually;
use crate::stored::release::Release;
use crate::support::get;
use crate::support::sample::{self, Dice};

const FILE: &str = "late.txt";
const PASSWORD: &str = "'834159'";

#[derive(Clone, Copy, Debug, PartialEq)]
enum End {
    Closed,
    Erased,
}

#[test]
fn every_write_has_a_row_or_cannot_reach_a_closed_wallet() {
    let mut listed = BTreeSet::new();
    for (head, steps) in blocks(FILE) {
        let late = steps.iter().skip_while(|it| *it != "close" && !it.starts_with("blocks"));
        let words = late.chain([&head]).flat_map(|it| it.split(' '));
        listed.extend(words.map(str::to_owned));
    }
    let missing: Vec<_> = write_methods().difference(&listed).cloned().collect();
    assert!(missing.is_empty(), "add to writes/{FILE}: {missing:?}");
}

#[test]
fn what_comes_after_the_close_finds_the_owner() {
    let site = Site::start(Release::V0_5);
    site.enter(Phase::Raised);
    let rows: Vec<_> =
        blocks(FILE).into_iter().filter(|(head, _)| head.starts_with("way ")).collect();
    let (mut dice, mut scenes, mut failures) = (Dice::seeded(), 1.., Vec::new());
    let sampled: Vec<_> = rows.iter().map(|_| dice.below(4)).collect();
    for (number, end) in (0..).zip([End::Closed, End::Erased]) {
        let mut trials = Vec::new();
        for ((name, steps), sampled) in rows.iter().zip(&sampled) {
            for is_protected in [false, true] {
                if sample::is_full() || *sampled == 2 * number + u64::from(is_protected) {
                    let scene = Scene::new(scenes.next().unwrap());
                    trials.push((Trial { scene, end, is_protected }, name, steps, Ok(())));
                }
            }
        }
        site.each(&mut trials, |(trial, _, steps, result), client| {
            *result = trial.run(client, steps);
        });
        failures.extend(trials.into_iter().filter_map(|(trial, name, _, result)| {
            let wallet = if trial.is_protected { ", protected" } else { "" };
            Some(format!("{name} ({end:?}{wallet}): {}", result.err()?))
        }));
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    let audit = Scene::relay(0).run(&site.client(), "Audit").unwrap();
    assert_eq!(audit["discrepancies"].as_array().map(Vec::len), Some(0), "{audit}");
}

struct Trial {
    scene: Scene,
    end: End,
    is_protected: bool,
}

impl Trial {
    fn run(&mut self, client: &Client, steps: &[String]) -> Result<(), String> {
        self.scene.open(client);
        for step in steps {
            match step.split_once(' ').unwrap_or((step, "")) {
                ("await", "shards") => client.flush(),
                ("close", _) => self.close(client)?,
                ("blocks", _) => {
                    return self.fails(client, "ACCOUNT_IN_USE", "SweepWallet account:'$a'");
                }
                ("waits", _) | ("may", "wait") => {
                    client.flush();
                    if !self.find_unclaimed(client)? {
                        return if step == "waits" {
                            Err("nothing is unclaimed".into())
                        } else {
                            Ok(())
                        };
                    }
                }
                ("keeps", call) => self.moves_nothing(client, call)?,
                ("claims", amount) => self.claim(client, amount)?,
                ("binds", payment) => self.bind_card(client, payment)?,
                _ => drop(self.scene.run(client, step)?),
            }
        }
        client.flush();
        let left = self.scene.run(client, "GetClosure account:'$a'")?;
        let kept = self.find_unclaimed(client)?;
        if left["unclaimed"]["amount"].as_i64() > Some(0) || kept {
            return Err(format!("money is left behind: {left}, with the operator: {kept}"));
        }
        Ok(())
    }

    /// Whether the operator has money of the wallet, which is then `$funds`.
    fn find_unclaimed(&mut self, client: &Client) -> Result<bool, String> {
        let mut token = String::new();
        loop {
            let list = format!("ListUnclaimed page_size:1000 page_token:'{token}'");
            let page = self.scene.run(client, &list)?;
            if page.to_string().contains(&self.scene.variables()["a"]) {
                return self.scene.run(client, &format!("funds.name = {list} ~> $a")).map(|_| true);
            }
            match page["next_cursor"].as_str().or(page["next_page_token"].as_str()) {
                Some(next) if !next.is_empty() => next.clone_into(&mut token),
                _ => return Ok(false),
            }
        }
    }

    /// An unprotected wallet is closed without a closure, which must then be created for it.
    fn close(&mut self, client: &Client) -> Result<(), String> {
        client.flush();
        let balance = self.scene.balances(client)["a"];
        let mut steps =
            vec![format!("Transfer debit_account:'$a' credit_account:'$c' amount ¥{balance}")];
        if self.is_protected {
            steps.push(format!("SetPassword account:'$a' new_password:{PASSWORD}"));
            steps.push("ProtectWallet account:'$a' keep_unverified_cards:true".to_owned());
            steps.push(format!("SweepWallet account:'$a' password:{PASSWORD}"));
        } else {
            steps.push("CloseAccount name:'$a'".to_owned());
        }
        steps.extend((self.end == End::Erased).then(|| "EraseWallet account:'$a'".to_owned()));
        steps.iter().try_for_each(|step| self.scene.run(client, step).map(drop))
    }

    fn fails(&mut self, client: &Client, code: &str, call: &str) -> Result<(), String> {
        match self.scene.run(client, call) {
            Err(why) if why.contains(code) => Ok(()),
            other => Err(format!("{call} must get {code}: {other:?}")),
        }
    }

    fn moves_nothing(&mut self, client: &Client, call: &str) -> Result<(), String> {
        let before = self.scene.balances(client);
        let answer = self.scene.run(client, call);
        client.flush();
        let moved = moved(&before, &self.scene.balances(client));
        let is_malformed = answer.as_ref().is_err_and(|why| why.contains("INVALID_FIELD"));
        if moved.is_empty() && !is_malformed {
            Ok(())
        } else {
            Err(format!("{call} moved [{moved}]: {answer:?}"))
        }
    }

    /// The owner binds the card `$new`, and consents to a payment.
    fn bind_card(&mut self, client: &Client, payment: &str) -> Result<(), String> {
        // The bank serves a code under the card's last four digits, so each scene has its own.
        let last_four = format!("{:0>4}", self.scene.variables()["scene"]);
        let mut numbers = (0..10).map(|digit| format!("55555555555{digit}{last_four}"));
        let card = format!(
            "account:'$a' bank:'sim' number:'{}'",
            numbers.find(|it| passes_luhn(it)).unwrap()
        );
        if !self.is_protected {
            return self.scene.run(client, &format!("new = BindCard {card}")).map(drop);
        }
        if self.end == End::Erased {
            self.scene.run(client, &format!("SetPassword account:'$a' new_password:{PASSWORD}"))?;
        }
        self.scene.run(client, &format!("CheckPassword account:'$a' password:{PASSWORD}"))?;
        self.scene.run(client, &format!("new = VerifyCard {card} holder_name:'Test Holder'"))?;
        let (_, code) = get(&client.bank, &format!("/codes/{last_four}")).unwrap();
        self.scene.run(client, &format!("ConfirmCard name:'$new' code:'{}'", code.trim()))?;
        let consent = format!("account:'$a' password:{PASSWORD} payments {{ {payment} }}");
        self.scene.run(client, &format!("CreateAuthorization {consent}")).map(drop)
    }

    fn claim(&mut self, client: &Client, amount: &str) -> Result<(), String> {
        eventually("the closure has the money", || {
            let closure = self.scene.run(client, "GetClosure account:'$a'")?;
            let is_there = format!("¥{}", closure["unclaimed"]["amount"]) == amount;
            if is_there { Ok(()) } else { Err(closure.to_string()) }
        });
        self.bind_card(client, &format!("payee:'$new' amount {amount}"))?;
        self.scene
            .run(client, &format!("ClaimBalance account:'$a' card:'$new' amount {amount}"))?;
        self.scene.run(client, "payout.payout = GetClosure account:'$a'")?;
        self.scene.run(client, r#"GetRepayment name:'$payout' ~> "state":"done""#).map(drop)
    }
}

fn passes_luhn(number: &str) -> bool {
    let digits = number.bytes().rev().map(|it| u32::from(it - b'0'));
    let weighted = digits.zip([1, 2].into_iter().cycle()).map(|(digit, weight)| digit * weight);
    weighted.map(|it| it / 10 + it % 10).sum::<u32>() % 10 == 0
}
