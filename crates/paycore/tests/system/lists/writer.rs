//! Writes objects of every list, and remembers their ids.

use std::collections::BTreeMap;
use std::time::Duration;

use client::{
    AccountId, Amount, ChargeRequest, Currency, Money, NewEnvelope, Posted, Request, Split,
};
use ledger::Shards;

use crate::support::bank::Bank;
use crate::support::{Cluster, until};

const SHARDS: u16 = 3;

/// The ids in each list, in the order of writing. A refund has the id of its transfer here.
pub(super) type Written = BTreeMap<&'static str, Vec<String>>;

pub(super) struct Writer {
    pub(super) bank: Bank,
    pub(super) written: Written,
    rounds: u16,
}

/// The account that a round opens. Number 0 is the shop.
pub(super) fn account(round: u16) -> AccountId {
    let slot = Shards::new(SHARDS).unwrap().first_slot(round % SHARDS);
    AccountId::in_slot(u128::from(round + 1) << 64, slot)
}

/// A cluster after some rounds. The first half of them is in volumes.
pub(super) fn start(nodes: u64, rounds: u16) -> (Cluster, Writer) {
    let cluster = Cluster::builder()
        .nodes(nodes)
        .shards(SHARDS)
        .config("\n[store]\ncheckpoint_log_bytes = 65536\n")
        .start();
    cluster.introduced();
    let mut writer =
        Writer { bank: Bank::open(&cluster.endpoint), written: Written::new(), rounds: 0 };
    writer.open(Request::open_account(Currency::CNY));
    (0..rounds / 2).for_each(|_| writer.round());
    for shard in 0..SHARDS {
        let status = || cluster.status_of(cluster.leader_of(shard.into()), shard.into());
        let written = until("the leader answers", status).applied_index;
        until("a checkpoint has the first rounds", || {
            // Rejected requests fill the log, and appear in no list.
            let filler: Vec<_> = (0..500).map(|_| Request::close_account(account(shard))).collect();
            writer.bank.answers(&filler.iter().collect::<Vec<_>>());
            status().filter(|status| status.checkpoint_index >= written)
        });
    }
    (rounds / 2..rounds).for_each(|_| writer.round());
    (cluster, writer)
}

impl Writer {
    /// Adds a row to each list, with the metadata `third` set to the round modulo 3. Round 2n also
    /// takes the hold, the charge and the envelope of round n to their final states.
    pub(super) fn round(&mut self) {
        self.rounds += 1;
        let (own, shop) = (account(self.rounds), account(0));
        let tag = || [("third", (self.rounds % 3).to_string())];
        let amount = Amount::from_minor(100).unwrap();
        let money = Money { amount, currency: Currency::CNY };
        let open = Request::open_account(Currency::CNY).with_metadata(tag());
        let hold =
            Request::place_hold(own, shop, money, Duration::from_secs(3_600)).with_metadata(tag());
        let charge = ChargeRequest::create(own, money, true).with_metadata(tag());
        let envelope = NewEnvelope::new(own, money, Split::Even(1)).with_metadata(tag());
        let tag = tag();

        self.open(open);
        self.note("transfers", &self.send(&Request::transfer(own, shop, money)).transfer);
        self.note("holds", &self.send(&hold).hold.unwrap());
        let charge = self.charge(&charge).charge.unwrap();
        self.note("charges", &charge);
        self.charge(&ChargeRequest::pay(charge, shop, money));
        let refund = ChargeRequest::refund(charge, Amount::from_minor(1).unwrap());
        self.note("refunds", &self.charge(&refund.with_metadata(tag)).transfer);
        let sent = self.bank.runtime.block_on(self.bank.client.send_envelope(&envelope));
        self.note("envelopes", &sent.unwrap().envelope.unwrap());

        if self.rounds.is_multiple_of(2) {
            let older = |list: &str| &self.written[list][usize::from(self.rounds / 2 - 1)];
            self.send(&Request::void_hold(older("holds").parse().unwrap()));
            self.charge(&ChargeRequest::settle(older("charges").parse().unwrap()));
            self.send(&Request::claim_envelope(older("envelopes").parse().unwrap(), shop));
        }
    }

    /// The ids of all events, read account by account once no money is in transit.
    pub(super) fn events(&self) -> Vec<String> {
        let Bank { client, runtime, .. } = &self.bank;
        // An audit's markers follow all earlier messages through the channels.
        until("the audit answers", || runtime.block_on(client.audit()).ok());
        let mut ids = Vec::new();
        for account in (0..=self.rounds).map(account) {
            let mut after = None;
            loop {
                let page = runtime.block_on(client.events(account, after, 1_000)).unwrap();
                let Some(last) = page.last() else { break };
                after = Some(last.id);
                ids.extend(page.iter().map(|event| event.id.to_string()));
            }
        }
        ids
    }

    fn open(&mut self, request: Request) {
        let (id, opening) = (account(self.rounds), Amount::from_minor(1_000_000).unwrap());
        self.send(&request.with_account(id).with_opening(opening));
        self.note("accounts", &id);
    }

    fn note(&mut self, list: &'static str, id: &impl ToString) {
        self.written.entry(list).or_default().push(id.to_string());
    }

    fn send(&self, request: &Request) -> Posted {
        self.bank.answers(&[request]).remove(0).unwrap()
    }

    fn charge(&self, request: &ChargeRequest) -> Posted {
        self.bank.runtime.block_on(self.bank.client.send_charge(request)).unwrap()
    }
}
