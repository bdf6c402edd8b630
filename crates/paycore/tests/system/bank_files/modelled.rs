//! The model bank's months on real processes. `bank-files` has the model, and runs many more months in memory.

#[path = "../../../../bank-files/tests/bank_model/bank.rs"]
mod bank;
#[path = "../../../../bank-files/tests/bank_model/blind.rs"]
mod blind;
#[path = "../../../../bank-files/tests/bank_model/changes.rs"]
mod changes;
#[path = "../../../../bank-files/tests/bank_model/files.rs"]
mod files;
#[path = "../../../../bank-files/tests/bank_model/month.rs"]
mod month;
#[path = "../../../../bank-files/tests/bank_model/operator.rs"]
mod operator;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};

use client::{Time, WireReference};
use serde_json::Value;

use self::blind::Sample;
use self::files::{File, decimal};
use self::month::{Month, Posting, Product, Tally};
use super::tenant::Tenant;
use crate::support::{BINARY, Cluster};

const FIRST_DAY: &str = "2027-03-01";

struct Processes {
    tenant: Tenant,
    names: BTreeMap<String, String>,
    /// The day on which this build takes over from another, as the CLI and then as the servers.
    upgrade: Option<&'static str>,
    is_upgraded: bool,
    kill: Option<u32>,
    accepted: Option<String>,
    last_run: Duration,
}

impl Processes {
    fn start(program: &Path, upgrade: Option<&'static str>) -> Self {
        let clock = "[test_clock]\nstart = \"2027-02-28T12:00:00+08:00\"\n";
        let tenant = Tenant(Cluster::builder().program(program).shards(2).config(clock).start());
        tenant.0.introduced();
        tenant.0.json("treasury cap 0 90000 --currency EUR");
        tenant.0.json("account open --currency EUR --kind external --limit 90000 --alias acc_bank");
        tenant.write("bank.toml", &month::profile());
        let names = month::accounts().into_iter().map(|name| {
            let opened = tenant.0.json(&format!("account open --currency EUR --alias acc_{name}"));
            (opened["account"].as_str().unwrap().to_owned(), name)
        });
        let (names, last_run) = (names.collect(), Duration::ZERO);
        let mut all = Self {
            tenant,
            names,
            upgrade,
            is_upgraded: false,
            kill: None,
            accepted: None,
            last_run,
        };
        for account in ["seller", "fees"] {
            all.transfer(account, bank::FUNDS, "2027-01-01");
        }
        all
    }

    /// The report and the exit code, unless the run is killed.
    fn run(&mut self, words: &str) -> Option<(Value, i32)> {
        let words = format!("{words} --profile bank.toml -o json");
        if let Some(point) = self.kill.take() {
            let mut command = self.tenant.0.command(&words);
            let mut child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
            // This waits for nothing: the result must be right wherever the kill lands.
            std::thread::sleep(self.last_run * (point % 20) / 20);
            child.kill().unwrap();
            child.wait().unwrap();
            return None;
        }
        let began = Instant::now();
        let (code, out, err) = self.tenant.0.run(&words);
        self.last_run = began.elapsed();
        assert!(code < 70, "{words}: {err}");
        Some((serde_json::from_str(&out).unwrap_or_default(), code))
    }
}

impl Product for Processes {
    fn begin_day(&mut self, date: &str) {
        let cluster = &mut self.tenant.0;
        cluster.json("clock advance 1d");
        if self.upgrade == Some(date) {
            cluster.set_program(BINARY.as_ref());
            self.is_upgraded = true;
        } else if std::mem::take(&mut self.is_upgraded) {
            cluster.stop_gateway();
            cluster.stop_node(1);
            cluster.start_all();
            cluster.introduced();
        }
    }

    /// They are worked out here, since an earlier release does not show them.
    fn references(&self) -> Vec<String> {
        let reference = |customer: &&str| {
            let shown =
                self.tenant.0.json(&format!("account show acc_{}", customer.to_lowercase()));
            let time: jiff::Timestamp = shown["open_time"].as_str().unwrap().parse().unwrap();
            let id = shown["account"].as_str().unwrap().parse().unwrap();
            WireReference::new(id, Time(time.as_millisecond().cast_unsigned())).to_string()
        };
        bank::CUSTOMERS.iter().map(reference).collect()
    }

    fn takes(&mut self, file: &File) -> bool {
        self.tenant.write(&file.name, &file.text);
        let (code, out, _) = self.tenant.0.run(&format!("bank read {}", file.name));
        code == 0 && (out.contains(files::IBAN) || out.contains("pain.002"))
    }

    fn accept_next(&mut self, list: &str) {
        self.accepted = Some(format!("--accept {list}"));
    }

    fn kill_next(&mut self, point: u32) {
        self.kill = Some(point);
    }

    fn reconcile(&mut self, files: &[&File]) -> Option<(Value, bool)> {
        files.iter().for_each(|it| self.tenant.write(&it.name, &it.text));
        let names: Vec<_> = files.iter().map(|it| it.name.as_str()).collect();
        let flag = self.accepted.take().unwrap_or_default();
        let (report, code) = self.run(&format!("bank reconcile {} {flag}", names.join(" ")))?;
        Some((report, code == 0))
    }

    fn pay(&mut self, table: &str, rewrites: bool) -> (Vec<String>, Option<Value>) {
        self.tenant.write("out.csv", table);
        std::fs::create_dir_all(self.tenant.0.home.path().join("outbox")).unwrap();
        let flag = if rewrites { "--rewrite" } else { "" };
        let report = self.run(&format!("bank payout out.csv --out outbox --totals-row no {flag}"));
        (self.tenant.upload(), report.map(|(report, _)| report))
    }

    fn settle(&mut self, id: &str, with: &[String], account: Option<&str>) -> bool {
        let flags = with.iter().map(|it| format!("--with {it} "));
        let flags: String = flags.chain(account.map(|it| format!("--account acc_{it}"))).collect();
        let flags = if flags.is_empty() { "--dismiss" } else { &flags };
        self.run(&format!("bank settle {id} {flags}")).is_some_and(|(_, code)| code == 0)
    }

    fn transfer(&mut self, account: &str, amount: i64, date: &str) -> String {
        let (from, to) = if amount > 0 { ("bank", account) } else { (account, "bank") };
        let amount = decimal(amount, '.');
        let words =
            format!("transfer acc_{from} acc_{to} {amount} --currency EUR --value-date {date}");
        self.tenant.0.json(&words)["transfer"].as_str().unwrap().to_owned()
    }

    fn postings(&mut self) -> Vec<Posting> {
        let page =
            self.tenant.0.json("statement acc_bank --by-value-date --from 2027-02-01 --limit 1000");
        let text = |it: &Value| it.as_str().unwrap().to_owned();
        let posting = |it: &Value| Posting {
            id: text(it["metadata"].get("bank_booking").unwrap_or(&it["transfer"])),
            account: self.names[&text(&it["counter_account"])].clone(),
            amount: it["amount"]["amount"].as_i64().unwrap()
                * if it["side"] == "debit" { 1 } else { -1 },
            date: text(&it["value_date"]),
        };
        page["data"].as_array().unwrap().iter().map(posting).collect()
    }

    fn held(&mut self) -> i64 {
        self.tenant.balance("acc_seller")[1] * 100
    }
}

fn run(seed: u64, program: &Path, upgrade: Option<&'static str>) -> Result<Tally, String> {
    let mut processes = Processes::start(program, upgrade);
    let result = Month::new(seed, FIRST_DAY, &processes).run(&mut processes);
    match &result {
        Ok(Tally { entries, by_hand }) => {
            eprintln!("seed {seed}: {entries} entries, {by_hand} by hand");
        }
        Err(fault) => eprintln!("seed {seed}: {fault}"),
    }
    result
}

fn change_blindly(seed: u64, program: &Path) -> Result<usize, String> {
    let mut processes = Processes::start(program, None);
    let result = Sample::new(seed, &mut processes).try_changed(seed, 0.05, &mut processes);
    eprintln!("seed {seed}: {result:?}");
    result
}

#[test]
#[ignore = "slow; run by `make full`"]
fn modelled_months_end_as_at_the_bank() {
    for seed in 0..6 {
        run(seed, BINARY.as_ref(), None).unwrap();
        change_blindly(seed, BINARY.as_ref()).unwrap();
    }
}

/// `PAYCORE_RELEASED` is the last release that booked by a wire's text.
mod released {
    use super::bank::Bank;
    use super::{FIRST_DAY, PathBuf, change_blindly, run};

    const SEEDS: std::ops::Range<u64> = 0..5;

    fn program() -> PathBuf {
        std::fs::canonicalize(std::env::var_os("PAYCORE_RELEASED").unwrap()).unwrap()
    }

    #[test]
    #[ignore = "needs PAYCORE_RELEASED; run by hand"]
    fn blind_changes_find_its_faults() {
        // A careless bank's month has findings even without a change, and so seldom ends with exit code 0.
        let is_careful =
            |seed: &u64| Bank::new(*seed, FIRST_DAY, Vec::new()).habits.keeps_references;
        let mut faults =
            (0..60).filter(is_careful).filter_map(|seed| change_blindly(seed, &program()).err());
        assert!(faults.any(|it| it.starts_with("exit code 0")));
    }

    #[test]
    #[ignore = "needs PAYCORE_RELEASED; run by hand"]
    fn a_month_that_it_began_is_finished() {
        let results = SEEDS.map(|seed| run(seed, &program(), Some("2027-03-09")));
        // A fault that it has made itself ends the month before this build takes over.
        let is_its_own = |fault: &String| fault.as_str() < "2027-03-09";
        let results: Vec<_> = results.filter(|it| !it.as_ref().is_err_and(is_its_own)).collect();
        assert!(results.len() > 2 && results.iter().all(Result::is_ok), "{results:?}");
    }
}
