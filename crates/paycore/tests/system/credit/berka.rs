//! The loans of the Berka data set (a Czech bank, PKDD'99), from the first grant to the last payment.
//!
//! Each is drawn on its real date as a plan without a fee, or imported at the middle of its term.
//! Either way, autopay repays it.

use std::path::Path;

use client::credit::{
    CreditActivityKind, CreditAutopay, CreditBillState, CreditPlanState, CreditRequest,
    Instalments, LineId, minor,
};
use client::{Client, Currency, Freshness, ListQuery, Money, Request, Time};
use futures::{StreamExt, stream};
use jiff::ToSpan;
use jiff::civil::Date;
use jiff::tz::TimeZone;

use super::scene::Scene;
use crate::support::PATIENCE;
use crate::support::bank::Bank;

const PRODUCT: &str = r#"{"due": {"after_days": 0}, "grace_days": 0, "tolerance_minor": 0,
    "instalment_fees_ppm": {"12": 0, "24": 0, "36": 0, "48": 0, "60": 0}}"#;

struct Loan {
    id: String,
    granted: Date,
    amount: Money,
    months: u16,
    payment: i64,
}

impl Loan {
    fn read(row: &str) -> Self {
        let cells: Vec<_> = row.split('\t').collect();
        Self {
            id: cells[0].to_owned(),
            granted: cells[2].parse().unwrap(),
            amount: Money::parse(cells[3], Currency::from_code("CZK").unwrap()).unwrap(),
            months: cells[4].parse().unwrap(),
            payment: cells[5].replace('.', "").parse().unwrap(),
        }
    }

    fn due(&self, period: u16) -> Date {
        self.granted + i32::from(period).months()
    }

    async fn grant(&self, client: &Client) -> LineId {
        let wallet = client.send(&Request::open_account(self.amount.currency)).await.unwrap();
        let line = LineId::new(wallet.account.unwrap(), "berka");
        for request in [
            CreditRequest::open(&line, self.amount, self.granted.day().unsigned_abs(), &self.id),
            CreditRequest::draw(&line, self.amount, None, Some(Instalments::listed(self.months))),
            CreditRequest::autopay(&line, CreditAutopay::Full, None),
        ] {
            client.credit(&request).await.unwrap();
        }
        line
    }

    /// Imports it with half of its periods paid, for a wallet that has the other half.
    fn import(&self, scene: &Scene) -> LineId {
        let Self { id, granted, amount, months, payment } = self;
        let shown = |minor: i64| amount.currency.display(minor.into());
        let (paid, principal) = (months / 2, shown(amount.amount.minor().cast_signed()));
        let opening = shown(payment * i64::from(months - paid));
        let opened = scene.json(&format!("account open --currency CZK --opening {opening}"));
        let wallet = opened["account"].as_str().unwrap();
        let table = format!(
            "loan_id,account,principal,periods,model,start_date,paid_periods,arrears\n\
             {id},{wallet},{principal},{months},listed,{granted},{paid},0\n"
        );
        std::fs::write(scene.cluster.home.path().join("loan.csv"), table).unwrap();
        scene.json("credit import loan.csv --currency CZK --product berka");
        scene.json(&format!("credit autopay {wallet} full --product berka"));
        LineId::new(wallet.parse().unwrap(), "berka")
    }

    /// Checks the periods from `first` on, and returns the repayments that the cluster has recorded.
    async fn check(&self, client: &Client, line: &LineId, first: u16) -> Vec<i64> {
        let (id, all) = (&self.id, &ListQuery::default().oldest_first().limit(200));
        let expected: Vec<_> =
            (first..=self.months).map(|k| (self.due(k).to_string(), self.payment)).collect();
        let bills = client.credit_bills(line, all).await.unwrap().items;
        assert!(bills.iter().all(|bill| bill.state() == CreditBillState::Paid), "loan {id}");
        let bills: Vec<_> =
            bills.into_iter().map(|it| (it.due_date, minor(it.total.as_ref()))).collect();
        assert_eq!(bills, expected, "the bills of loan {id}");

        let mut paid = client.credit_activities(line, all).await.unwrap().items;
        paid.retain(|activity| activity.kind() == CreditActivityKind::Repayment);
        let paid: Vec<_> =
            paid.into_iter().map(|it| (it.date, minor(it.amount.as_ref()))).collect();
        assert_eq!(paid, expected, "the repayments of loan {id}");
        assert_eq!(client.credit_plan(line, 1).await.unwrap().state(), CreditPlanState::Completed);
        assert_eq!(client.account(line.account, Freshness::Linearizable).await.unwrap().posted, 0);
        paid.into_iter().map(|(_, amount)| amount).collect()
    }
}

async fn advance(client: &Client, date: Date) {
    let ms = date.to_zoned_datetime(TimeZone::UTC).unwrap().timestamp().as_millisecond();
    client.clone().with_timeout(PATIENCE).advance_clock_to(Time(ms.unsigned_abs())).await.unwrap();
}

/// CI takes every 60th loan. `PAYCORE_BERKA_STEP=1` takes them all.
fn sample() -> Vec<Loan> {
    let data = std::env::var_os("PAYCORE_TEST_DATA").expect("PAYCORE_TEST_DATA is set");
    let step = std::env::var("PAYCORE_BERKA_STEP").map_or(60, |step| step.parse().unwrap());
    let text = std::fs::read_to_string(Path::new(&data).join("berka/fin_loan.tsv")).unwrap();
    text.lines().step_by(step).map(Loan::read).collect()
}

/// A cluster on the day before `first`, from which the product is offered.
fn scene_before(nodes: u64, first: Date) -> Scene {
    let scene = Scene::empty(nodes, &(first - 1.day()).to_string());
    std::fs::write(scene.cluster.home.path().join("berka.json"), PRODUCT).unwrap();
    scene.json(&format!(
        "tables publish credit.berka --effective {first}T00:00:00Z --file berka.json"
    ));
    scene.json(&format!(
        "tables publish limit_currencies --effective {first}T00:00:00Z --set scale_ppm.CZK=1000000"
    ));
    scene
}

#[test]
#[ignore = "needs berka/fin_loan.tsv in PAYCORE_TEST_DATA; run by `make ignored`"]
fn loans_from_real_data_are_repaid_on_every_due_date() {
    let mut loans = sample();
    loans.sort_by_key(|loan| loan.granted);
    let scene = scene_before(3, loans[0].granted);
    let Bank { client, runtime, .. } = &Bank::open(&scene.cluster.endpoint);
    let mut lines = Vec::new();
    for loan in &loans {
        runtime.block_on(advance(client, loan.granted));
        lines.push(runtime.block_on(loan.grant(client)));
    }
    scene.json("audit");
    runtime.block_on(advance(client, loans.iter().map(|it| it.due(it.months)).max().unwrap()));

    let checks =
        stream::iter(loans.iter().zip(&lines)).map(|(loan, line)| loan.check(client, line, 1));
    let payments = runtime.block_on(checks.buffered(8).concat());
    let totals = (loans.len(), payments.len(), payments.iter().sum::<i64>());
    eprintln!("loans, periods and minor units repaid: {totals:?}");
    assert!(loans.len() < 682 || totals == (682, 24_888, 1_032_617_400));
    scene.json("audit");
    let (_, export, _) = scene.cluster.run("credit export");
    assert_eq!(export.matches(",granted,").count(), loans.len());
}

#[test]
#[ignore = "needs berka/fin_loan.tsv in PAYCORE_TEST_DATA; run by `make full`"]
fn loans_from_real_data_end_the_same_when_imported_at_half_term() {
    let (mut loans, middle) = (sample(), |loan: &Loan| loan.due(loan.months / 2));
    loans.sort_by_key(middle);
    let scene = scene_before(1, middle(&loans[0]));
    let Bank { client, runtime, .. } = &Bank::open(&scene.cluster.endpoint);
    let mut lines = Vec::new();
    for loan in &loans {
        runtime.block_on(advance(client, middle(loan)));
        lines.push(loan.import(&scene));
    }
    scene.json("audit");
    runtime.block_on(advance(client, loans.iter().map(|it| it.due(it.months)).max().unwrap()));

    let checks = stream::iter(loans.iter().zip(&lines))
        .map(|(loan, line)| loan.check(client, line, loan.months / 2 + 1));
    let payments = runtime.block_on(checks.buffered(8).concat());
    let totals = (loans.len(), payments.len(), payments.iter().sum::<i64>());
    eprintln!("loans, periods and minor units repaid after the import: {totals:?}");
    assert!(loans.len() < 682 || totals == (682, 24_888 / 2, 1_032_617_400 / 2));
    scene.json("audit");
}
