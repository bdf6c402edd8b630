//! What a raise changes in the recorded reads. All others must stay as they are.

use serde_json::{Value, json};

use super::api::{Api, eventually};
use super::fixture::Fixture;
use super::products;
use super::recording::{Recording, compare};

impl Fixture {
    /// Waits for the cluster, which has raised itself to the floor.
    pub(super) fn expect_floor(&mut self, api: &Api) {
        let recording = &mut self.manifest.recording;
        recording.await_directory(api);
        if self.release.level < 3 {
            products::expect_level_3(recording);
        }
        if self.release.level == 1 {
            for account in recording.expect_event(api, "frozen account", "account.frozen") {
                let read = recording.reads.iter_mut().find(|read| read.request.path == account);
                let version = &mut read.unwrap().answer["version"];
                *version = json!(version.as_u64().unwrap() + 1);
            }
        }
    }

    /// Wallets that were closed before there was retirement lose their cards.
    pub(super) fn expect_uniform_rules(&mut self, api: &Api) {
        if matches!(self.release.level, 2 | 3) {
            self.manifest.recording.expect_event(api, "paid-out wallet", "card.unbound");
        }
    }
}

impl Recording {
    /// A restore ends the sessions, and leaves the keys of merchants and devices unconfirmed.
    pub(super) fn expect_restore(&mut self) {
        for read in &mut self.reads {
            for list in ["credentials", "device_keys"] {
                let Some(Value::Array(all)) = read.answer.get_mut(list) else { continue };
                all.retain(|one| one["kind"] != "customer_session");
                all.iter_mut().for_each(|key| key["needs_confirmation"] = json!(true));
            }
        }
    }

    /// Checks that each round's account of this label has gained one event, and records it. Returns the accounts.
    fn expect_event(&mut self, api: &Api, label: &str, kind: &str) -> Vec<String> {
        let accounts: Vec<_> = self.rounds.iter().map(|round| round.names[label].clone()).collect();
        for account in &accounts {
            let path = format!("{account}/events?limit=100");
            let read = self.reads.iter_mut().find(|read| read.request.path == path).unwrap();
            let recorded = read.answer["data"].as_array().unwrap().len();
            let answer = eventually(&path, || {
                let answer = api.get(&path);
                if answer["data"].get(recorded).is_some() { Ok(answer) } else { Err(answer) }
            });
            let mut expected = read.answer["data"].clone();
            expected.as_array_mut().unwrap().push(json!({ "type": format!("paycore.{kind}.v1") }));
            assert_eq!(compare(&path, &expected, &answer["data"]), [""; 0]);
            read.answer = answer;
        }
        accounts
    }
}
