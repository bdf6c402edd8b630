//! Plays the scenarios: opens the orders' accounts, runs the program, and reads the balances.
//!
//! The scenarios take turns in one lane, except that each long one has a lane of its own. Lanes share only the cluster.

use std::cell::RefCell;
use std::ffi::OsString;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result};
use app::exit::{Failure, Verdict};
use app::output::{Format, Screen};
use futures::future::{maybe_done, try_join_all};
use serde_json::json;
use tokio::task::LocalSet;

use super::disturb::deliver_delayed;
use super::history::Order;
use super::program::{NotStarted, Program, Unfinished};
use super::proxy::Proxy;
use super::report::{Judged, Report, Row};
use super::round::{Entry, Round};
use super::scenarios::{SCENARIOS, Scenario};
use super::verdict::Books;
use crate::api::{Api, Json, fen};
use crate::cluster::Cluster;

/// A payer can pay its order this often, so that the ledger stops no second payment.
const FUNDED_TIMES: i64 = 1_000;

/// Examines the program that `command` starts, in the scenarios that `only` lists, or in all if it is empty.
pub(crate) async fn play(
    command: &[OsString],
    only: &[u8],
    is_serial: bool,
    screen: &Screen,
) -> Result<(), Failure> {
    screen.say(format_args!("starting three nodes and two gateways"));
    let played =
        LocalSet::new().run_until(Box::pin(play_all(command, only, is_serial, screen))).await;
    let report = played.map_err(|why| match why.downcast::<NotStarted>() {
        Ok(why) => Failure::usage(why.to_string()),
        Err(why) => {
            Failure::verdict(Verdict::Crashed, format!("the exam could not be played: {why:#}"))
        }
    })?;
    screen.show(&report)?;
    report.verdict()
}

async fn play_all(
    command: &[OsString],
    only: &[u8],
    is_serial: bool,
    screen: &Screen,
) -> Result<Report> {
    let client = app::outbound::trusting([]).no_proxy().build()?;
    let (cluster, tenant_key) = Cluster::start_for_exam().await?;
    let cluster = Rc::new(cluster);
    let apis = cluster.gateways.iter().map(|gateway| cluster.api(&client, *gateway)).collect();
    let exam = Exam { cluster, apis, command, tenant_key };

    let show = |text: &str| screen.line(text).map_err(|why| anyhow::anyhow!("{}", why.message()));
    let is_table = screen.format() == Format::Table;
    if is_table {
        show(&screen.paint().dim(Row::HEADER))?;
    }
    let mut rows = Vec::new();
    let mut add = |row: Row| {
        if is_table {
            screen.show(&row).map_err(|why| anyhow::anyhow!("{}", why.message()))?;
        }
        rows.push(row);
        anyhow::Ok(())
    };
    let chosen = SCENARIOS.iter().filter(|it| only.is_empty() || only.contains(&it.number));
    let (long, short): (Vec<_>, Vec<_>) = chosen.partition(|it| it.is_long() && !is_serial);
    let mut beside = Vec::new();
    for scenario in long {
        let lane = exam.lane(&format!("state-{}", scenario.number)).await?;
        beside.push((lane, exam.open_round(scenario).await?));
    }
    let runs = beside.iter().map(|(lane, round)| Box::pin(lane.run(round)));
    let mut runs = Box::pin(maybe_done(try_join_all(runs)));
    let mut in_turn = Box::pin(exam.play_in_turn(&short, &mut add));
    let has_finished = tokio::select! {
        has_finished = &mut in_turn => has_finished,
        () = &mut runs => in_turn.as_mut().await,
    }?;
    drop(in_turn);
    if has_finished {
        runs.as_mut().await;
        let runs = runs.as_mut().take_output().context("the long scenarios have no result")??;
        // Judging restarts the servers, so it had to wait for the scenarios that kill them.
        for ((_, round), run) in beside.iter().zip(runs) {
            add(Box::pin(exam.judge(round, run)).await?)?;
        }
    }
    Ok(Report::new(rows))
}

struct Exam<'a> {
    cluster: Rc<Cluster>,
    /// The operator's access to each gateway, past the proxy.
    apis: Vec<Api>,
    command: &'a [OsString],
    tenant_key: String,
}

/// One copy of the program, with its own ports and folder.
struct Lane<'a> {
    proxy: Rc<Proxy>,
    program: Program<'a>,
}

struct Run {
    unfinished: Option<Unfinished>,
    took: Duration,
}

impl Lane<'_> {
    async fn run(&self, round: &Rc<Round>) -> Result<Run> {
        self.proxy.until_listening().await?;
        self.proxy.round.replace(Some(Rc::clone(round)));
        let unfinished = self.program.run(&self.proxy, round).await?;
        Ok(Run { unfinished, took: round.began.elapsed() })
    }
}

impl Exam<'_> {
    async fn lane(&self, folder: &str) -> Result<Lane<'_>> {
        let proxy = Proxy::new(Rc::clone(&self.cluster));
        let state = self.cluster.directory().join(folder);
        std::fs::create_dir(&state)?;
        let environment = [
            ("PAYCORE_EXAM_GRPC", proxy.listen(true).await?.into()),
            ("PAYCORE_EXAM_HTTP", proxy.listen(false).await?.into()),
            ("PAYCORE_EXAM_STATE", state.into()),
            ("PAYCORE_API_KEY", self.tenant_key.clone().into()),
        ];
        Ok(Lane { proxy, program: Program { command: self.command, environment } })
    }

    /// Returns whether the program came to an end in every scenario.
    async fn play_in_turn(
        &self,
        scenarios: &[&'static Scenario],
        mut add: impl FnMut(Row) -> Result<()>,
    ) -> Result<bool> {
        let lane = self.lane("state").await?;
        for scenario in scenarios {
            let round = self.open_round(scenario).await?;
            let run = Box::pin(lane.run(&round)).await?;
            let has_finished = run.unfinished.is_none();
            add(Box::pin(self.judge(&round, run)).await?)?;
            // Every further scenario would take as long, and most likely fail for the same reason.
            if !has_finished {
                return Ok(false);
            }
        }
        Ok(true)
    }

    async fn judge(&self, round: &Round, run: Run) -> Result<Row> {
        let _no_more_calls = round.in_flight.write().await;
        if let Some(why) = round.error.take() {
            return Err(why);
        }
        self.cluster.check_alive()?;
        self.cluster.start_nodes()?;
        self.cluster.start_gateways()?;
        deliver_delayed(round, *self.cluster.gateways.first().context("no gateway")?).await?;

        let mut orders = Vec::new();
        for entry in &round.entries {
            let books = self.books(&entry.order).await?;
            let is_shared = round.scenario.has_twins && (entry.is_target || entry.order.is_twin);
            let books = if is_shared { books.share_of(&entry.order) } else { books };
            orders.push(Judged::new(&entry.order, books, &entry.history.borrow()));
        }
        Ok(Row::new(round, orders, run.unfinished, run.took))
    }

    async fn open_round(&self, scenario: &'static Scenario) -> Result<Rc<Round>> {
        // An order in the middle shows a mix-up of a batch's outcomes. One that may be retried for ever must not hold up the others.
        let target = if scenario.is_funded { 'b' } else { 'c' };
        let open = async |(letter, amount): (char, i64)| {
            let is_target = letter == target;
            let is_funded = scenario.is_funded || !is_target;
            let funds = if is_funded { amount.saturating_mul(FUNDED_TIMES) } else { 0 };
            let id = format!("order-{}{letter}", scenario.number);
            let (payer, payee) = (self.open_account(funds).await?, self.open_account(0).await?);
            let order = Order { id, payer, payee, amount, funds, is_twin: false };
            anyhow::Ok(Entry { order, history: RefCell::default(), is_target })
        };
        let mut entries = try_join_all([('a', 1_250), ('b', 8_800), ('c', 499)].map(open)).await?;
        if scenario.has_twins
            && let [.., first, second] = entries.as_mut_slice()
        {
            second.order =
                Order { id: second.order.id.clone(), is_twin: true, ..first.order.clone() };
        }
        Ok(Rc::new(Round::new(scenario, entries)))
    }

    async fn open_account(&self, funds: i64) -> Result<String> {
        let account = match funds {
            0 => json!({"currency_code": "CNY"}),
            _ => json!({"currency_code": "CNY", "opening_balance": fen(funds)}),
        };
        let name = self.apis.first().context("no gateway")?.post("accounts", account).await?;
        Ok(name.trim_start_matches("accounts/").to_owned())
    }

    /// Asks both gateways, so that a restarted one is ready for the next scenario.
    async fn books(&self, order: &Order) -> Result<Books> {
        let balance = async |api: Option<&Api>, account: &str| {
            let account = api.context("no gateway")?.get(&format!("accounts/{account}")).await?;
            account.number("/posted/amount").context("an account has no balance")
        };
        Ok(Books {
            debited: order.funds.saturating_sub(balance(self.apis.first(), &order.payer).await?),
            credited: balance(self.apis.last(), &order.payee).await?,
        })
    }
}
