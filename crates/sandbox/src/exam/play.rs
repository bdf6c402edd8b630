//! Plays the scenarios in turn: opens the orders' accounts, runs the program, and reads the balances.

use std::cell::RefCell;
use std::ffi::OsString;
use std::rc::Rc;

use anyhow::{Context, Result};
use app::exit::{Failure, Verdict};
use app::output::{Format, Screen};
use futures::future::try_join_all;
use serde_json::json;
use tokio::task::LocalSet;

use super::disturb::deliver_delayed;
use super::history::Order;
use super::program::{NotStarted, Program};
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
    screen: &Screen,
) -> Result<(), Failure> {
    screen.say(format_args!("starting three nodes and two gateways"));
    let played = LocalSet::new().run_until(Box::pin(play_all(command, only, screen))).await;
    let report = played.map_err(|why| match why.downcast::<NotStarted>() {
        Ok(why) => Failure::usage(why.to_string()),
        Err(why) => {
            Failure::verdict(Verdict::Crashed, format!("the exam could not be played: {why:#}"))
        }
    })?;
    screen.show(&report)?;
    report.verdict()
}

async fn play_all(command: &[OsString], only: &[u8], screen: &Screen) -> Result<Report> {
    let client = reqwest::Client::builder().no_proxy().tls_built_in_root_certs(false).build()?;
    let (cluster, tenant_key) = Cluster::start_for_exam().await?;
    let cluster = Rc::new(cluster);
    let proxy = Proxy::new(Rc::clone(&cluster));
    let state = cluster.directory().join("state");
    std::fs::create_dir(&state)?;
    let environment = [
        ("PAYCORE_EXAM_GRPC", proxy.listen(true).await?.into()),
        ("PAYCORE_EXAM_HTTP", proxy.listen(false).await?.into()),
        ("PAYCORE_EXAM_STATE", state.into()),
        ("PAYCORE_API_KEY", tenant_key.into()),
    ];
    let apis = cluster.gateways.iter().map(|gateway| cluster.api(&client, *gateway)).collect();
    let exam = Exam { cluster, apis, proxy, program: Program { command, environment } };

    let show = |text: &str| screen.line(text).map_err(|why| anyhow::anyhow!("{}", why.message()));
    let is_table = screen.format() == Format::Table;
    if is_table {
        show(&screen.paint().dim(Row::HEADER))?;
    }
    let mut rows = Vec::new();
    for scenario in SCENARIOS.iter().filter(|it| only.is_empty() || only.contains(&it.number)) {
        let (row, has_finished) = Box::pin(exam.play(scenario)).await?;
        if is_table {
            screen.show(&row).map_err(|why| anyhow::anyhow!("{}", why.message()))?;
        }
        rows.push(row);
        // Every further scenario would take as long, and most likely fail for the same reason.
        if !has_finished {
            break;
        }
    }
    Ok(Report::new(rows))
}

struct Exam<'a> {
    cluster: Rc<Cluster>,
    /// The operator's access to each gateway, past the proxy.
    apis: Vec<Api>,
    proxy: Rc<Proxy>,
    program: Program<'a>,
}

impl Exam<'_> {
    /// Also returns whether the program came to an end.
    async fn play(&self, scenario: &'static Scenario) -> Result<(Row, bool)> {
        let round = Rc::new(Round::new(scenario, self.open_orders(scenario).await?));
        self.proxy.round.replace(Some(Rc::clone(&round)));
        let unfinished = self.program.run(&self.proxy, &round).await?;
        let _no_more_calls = round.in_flight.write().await;
        if let Some(why) = round.error.take() {
            return Err(why);
        }
        self.cluster.check_alive()?;
        self.cluster.start_nodes()?;
        self.cluster.start_gateways()?;
        deliver_delayed(&round, *self.cluster.gateways.first().context("no gateway")?).await?;

        let mut orders = Vec::new();
        for entry in &round.entries {
            let books = self.books(&entry.order).await?;
            orders.push(Judged::new(&entry.order, books, &entry.history.borrow()));
        }
        let has_finished = unfinished.is_none();
        Ok((Row::new(&round, orders, unfinished), has_finished))
    }

    async fn open_orders(&self, scenario: &Scenario) -> Result<Vec<Entry>> {
        // An order in the middle shows a mix-up of a batch's outcomes. One that may be retried for ever must not hold up the others.
        let target = if scenario.is_funded { 'b' } else { 'c' };
        let open = async |(letter, amount): (char, i64)| {
            let is_target = letter == target;
            let is_funded = scenario.is_funded || !is_target;
            let funds = if is_funded { amount.saturating_mul(FUNDED_TIMES) } else { 0 };
            let id = format!("order-{}{letter}", scenario.number);
            let (payer, payee) = (self.open_account(funds).await?, self.open_account(0).await?);
            let order = Order { id, payer, payee, amount, funds };
            anyhow::Ok(Entry { order, history: RefCell::default(), is_target })
        };
        try_join_all([('a', 1_250), ('b', 8_800), ('c', 499)].map(open)).await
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
