//! Verifies a run: compares the outcomes that callers received with the ledger.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::Context;

use super::{Scene, Stage};
use crate::bench::cluster::Cluster;
use crate::bench::flow::wallet::{self, Holder, Wallets};
use crate::bench::flow::{self, Customer, Flow};
use crate::bench::history::{self, Books, Told};
use crate::bench::intents::Intents;
use crate::bench::lane::Lane;
use crate::bench::load::Load;
use crate::bench::record::RunRecord;
use crate::bench::replays;
use crate::bench::rush::{self, Judge, Payers, Rush};
use crate::bench::statements::{self, Keep, LedgerAccess};
use crate::bench::summary::Summary;
use crate::verify::{
    Check, Kept, RushRecord, StatementWriter, Verdict, write_envelopes, write_shares,
};

/// Maximum accounts of a run that keeps a full history. The history's last line lists every
/// balance, and is built in memory. A million balances take about 100 MB.
const HISTORY_ACCOUNTS_MAX: u32 = 1_000_000;

impl Stage<'_> {
    /// Verifies a checkout, offer, repayment or wallet run, and writes its history. Returns `None`
    /// for other workloads.
    pub(super) async fn judge_flow(
        &self,
        load: &Load,
        scene: &Scene<'_>,
        cluster: Option<&Cluster>,
        wallets: Option<Arc<Wallets>>,
    ) -> anyhow::Result<Option<flow::Judged>> {
        let Intents { flow, is_wallet, .. } = load.intents;
        if flow.is_none() && !is_wallet {
            return Ok(None);
        }
        let record =
            RunRecord::new(load.intents, load.keys.clone(), load.codes.clone(), load.count());
        self.files.write_json("run.json", &record)?;
        if let Some(cluster) = cluster.filter(|_| flow == Some(Flow::Repayment) || is_wallet) {
            // Turn off the bank's faults, so that the open orders can finish.
            cluster.calm_bank()?;
        }
        let (topology, lane) = (cluster.map(Cluster::topology), Lane::to(scene.gate));
        let (gate, reader, files) = (scene.gate, &scene.reader, self.files);
        let mut judged = if let Some(flow) = flow {
            let maker = Customer::at(&lane, (flow, load.intents))?;
            Box::pin(flow::judge(flow::Judge { load, reader, maker, files, gate, topology }, flow))
                .await?
        } else {
            let maker =
                Holder::at(&lane, (&wallets.context("no cards were bound")?, load.intents))?;
            Box::pin(wallet::judge(flow::Judge { load, reader, maker, files, gate, topology }))
                .await?
        };
        judged.verdict.add(self.all_ended(load), |verdict| &mut verdict.undecided);
        Ok(Some(judged))
    }

    /// Verifies a run of transfers or envelopes, and stores the evidence. Adds the envelopes'
    /// results to the summary.
    pub(super) async fn judge(
        &self,
        load: &Load,
        scene: &Scene<'_>,
        payers: Option<&Payers>,
        summary: &mut Summary,
    ) -> anyhow::Result<Verdict> {
        let mut verdict = Verdict::default();
        verdict.add(self.all_ended(load), |verdict| &mut verdict.undecided);
        let replays = replays::ask(&Lane::to(scene.gate), load).await?;
        verdict.add(replays.same, |verdict| &mut verdict.wrong);
        verdict.add(replays.answered, |verdict| &mut verdict.undecided);

        let record =
            RunRecord::new(load.intents, load.keys.clone(), load.codes.clone(), load.count());
        self.files.write_json("run.json", &record)?;
        let kept = Kept::new(load.intents, load.told().to_vec());
        let whose = LedgerAccess { reader: &scene.reader, before: scene.before.as_ref() };
        if let Some(rush) = load.intents.rush {
            let again = replays::claim_again(&Lane::to(scene.gate), load).await?;
            verdict.add(again.same, |verdict| &mut verdict.wrong);
            verdict.add(again.answered, |verdict| &mut verdict.undecided);
            let judge = Judge { whose, kept: &kept, envelopes: &load.envelopes };
            let record = rush::check(judge, &mut verdict).await?;
            self.keep_rush(rush, load, &kept, &record)?;
            summary.share_sizes = rush::sizes(&record);
            summary.share_sizes_expected = rush::sizes_expected(rush, &record);
            let mut events = rush::reported(load.intents, rush, &load.envelopes, &record);
            if self.plan.is_festival() {
                self.screen.say(format_args!("expiry: waiting for the last envelopes to expire …"));
                let api = (scene.gate, &scene.reader, payers);
                let expiry = rush::expire(api, load.intents, &record, &mut events, &mut verdict);
                summary.expiry = Box::pin(expiry).await?;
            }
            if let Some(payers) = payers {
                summary.sends = Some(Box::pin(payers.judge(&mut verdict)).await?);
            }
            events.check(&scene.reader, &mut verdict).await;
            return Ok(verdict);
        }
        // A history has one leg for each call.
        let fits = !load.intents.is_marketplace && load.intents.accounts <= HISTORY_ACCOUNTS_MAX;
        let keep = if load.calls.are_whole() && fits {
            Keep::Books(Books::default())
        } else {
            Keep::File(StatementWriter::create(&self.files.statements())?)
        };
        match statements::check(whose, &kept, keep, self.screen, &mut verdict).await? {
            Keep::Books(books) => {
                let told = told(load);
                let books = history::last(&told, books)?;
                let path = self.files.history();
                history::write(&path, &load.calls, &told, BTreeMap::new(), &books)?;
            }
            Keep::File(writer) => {
                writer.finish()?;
                kept.write(&self.files.told())?;
            }
        }
        Ok(verdict)
    }

    /// Stores the claims' outcomes and the ledger's record, as a full history if the run is small
    /// enough.
    fn keep_rush(
        &self,
        rush: Rush,
        load: &Load,
        kept: &Kept,
        record: &RushRecord,
    ) -> anyhow::Result<()> {
        if load.calls.are_whole() {
            let sent = rush::sent(rush, load.intents, record.envelopes.len());
            let books = rush::ended(rush, load.intents, record)?;
            let path = self.files.history();
            return history::write(&path, &load.calls, &told(load), sent, &books);
        }
        kept.write(&self.files.told())?;
        write_shares(&self.files.shares(), load.envelopes.shares())?;
        write_envelopes(&self.files.envelopes(), record)
    }

    /// With `--no-retries`, a request that certainly had no effect also counts as finished.
    fn all_ended(&self, load: &Load) -> Check {
        let mut answered = Check::of("every request got a final outcome during the run");
        answered.looked_at(load.requests());
        let not_done = if self.plan.retries { load.tally.not_done } else { 0 };
        answered.violations = load.tally.unknown.saturating_add(not_done);
        answered
    }
}

fn told(load: &Load) -> Told<'_> {
    Told {
        intents: load.intents,
        endings: load.told(),
        codes: &load.codes,
        shares: load.envelopes.shares(),
    }
}
