//! A bank account in memory, with short ways to write its files.

use serde_json::Value;

use super::bank::{CUSTOMERS, FUNDS, values};
use super::files::{File, IBAN, decimal};
use super::memory::Memory;
use super::month::Product;

pub(super) const PAYEE: &str = "DE02120300000000202051";

/// A bank account whose statements follow one another. Amounts are whole euros.
pub(super) struct Account {
    pub(super) memory: Memory,
    pub(super) balance: i64,
}

impl Account {
    pub(super) fn new() -> Self {
        let mut memory = Memory::new();
        memory.begin_day("2027-03-10");
        Self { memory, balance: 2 * FUNDS }
    }

    /// Each entry has its amount, its type and references, and its text.
    pub(super) fn statement(&mut self, day: u8, entries: &[(i64, &str, &str)]) -> String {
        let mut text =
            format!(":20:X\n:25:{IBAN}\n:60F:C2703{day:02}EUR{}\n", decimal(self.balance, ','));
        for (amount, rest, details) in entries {
            let side = if *amount < 0 { 'D' } else { 'C' };
            text += &format!(
                ":61:2703{day:02}03{day:02}{side}{},{rest}\n:86:{details}\n",
                amount.abs()
            );
            self.balance += amount * 100;
        }
        text + &format!(":62F:C2703{day:02}EUR{}\n", decimal(self.balance, ','))
    }

    /// Runs a file in which `#10` stands for the reference of `C-10`.
    pub(super) fn run(&mut self, text: &str) -> (Value, bool) {
        let mut text = text.to_owned();
        for (customer, reference) in CUSTOMERS.iter().zip(self.memory.references()).rev() {
            text = text.replace(&customer.replace("C-", "#"), &reference);
        }
        self.memory.reconcile(&[&File { name: "file".into(), text, ..File::default() }]).unwrap()
    }

    /// Runs a file, and then again with its proposals accepted.
    #[track_caller]
    pub(super) fn accept(&mut self, text: &str, expected: &[&str]) -> Vec<Value> {
        let report = self.run(text).0;
        self.memory.accept_next(report["proposals"].as_str().unwrap_or_else(|| panic!("{report}")));
        self.read(text, expected)
    }

    /// Expects findings of these kinds, and success if there are none.
    #[track_caller]
    pub(super) fn read(&mut self, text: &str, expected: &[&str]) -> Vec<Value> {
        let (report, is_ok) = self.run(text);
        let findings = report["findings"].as_array().unwrap().clone();
        let kinds: Vec<_> = findings.iter().map(|it| it["kind"].as_str().unwrap()).collect();
        assert_eq!((&kinds[..], is_ok), (expected, expected.is_empty()), "{report}");
        findings
    }

    #[track_caller]
    pub(super) fn state(
        &mut self,
        day: u8,
        entries: &[(i64, &str, &str)],
        expected: &[&str],
    ) -> Vec<Value> {
        let text = self.statement(day, entries);
        self.read(&text, expected)
    }

    /// Pays rows of `id,amount`, and returns the orders that appear.
    pub(super) fn pay(&mut self, rows: &str, rewrites: bool) -> Vec<String> {
        let rows: String =
            rows.split(' ').map(|it| format!("{it},acc_seller,Tea,{PAYEE}\n")).collect();
        self.memory.pay(&format!("id,amount,payer,name,bank_account\n{rows}"), rewrites).0
    }

    pub(super) fn booked(&mut self) -> String {
        let all = self
            .memory
            .postings()
            .into_iter()
            .map(|it| format!("{} {}", it.account, it.amount / 100));
        all.collect::<Vec<_>>().join(", ")
    }
}

pub(super) fn id(finding: &Value) -> &str {
    finding["id"].as_str().unwrap()
}

pub(super) fn status(order: &str, code: &str, reason: &str) -> String {
    let reason = if reason.is_empty() {
        String::new()
    } else {
        format!("<StsRsnInf><Rsn><Cd>{reason}</Cd></Rsn></StsRsnInf>")
    };
    format!(
        "<Document><CstmrPmtStsRpt><OrgnlGrpInfAndSts><OrgnlMsgId>{}</OrgnlMsgId><GrpSts>{code}</GrpSts>\
         {reason}</OrgnlGrpInfAndSts></CstmrPmtStsRpt></Document>",
        values(order, "<MsgId>")[0]
    )
}

/// A camt entry of 60.00 with the reference `INVOICE-1`. `code` is the subfamily of its transaction code.
pub(super) fn invoice(side: &str, code: &str, text: &str) -> String {
    format!(
        "<Ntry><Amt Ccy='EUR'>60</Amt><CdtDbtInd>{side}</CdtDbtInd><Sts>BOOK</Sts><BookgDt><Dt>2027-03-09</Dt></BookgDt>\
         <BkTxCd><Domn><Fmly><SubFmlyCd>{code}</SubFmlyCd></Fmly></Domn></BkTxCd><NtryDtls><TxDtls>\
         <Refs><EndToEndId>INVOICE-1</EndToEndId></Refs><RmtInf><Ustrd>{text}</Ustrd></RmtInf></TxDtls></NtryDtls></Ntry>"
    )
}

impl Account {
    /// A statement whose entries add up to `sum`, or else a notification.
    pub(super) fn camt(&mut self, sum: Option<i64>, entries: &[String]) -> String {
        let balance = |code, amount| {
            format!(
                "<Bal><Tp><CdOrPrtry><Cd>{code}</Cd></CdOrPrtry></Tp><Amt Ccy='EUR'>{}</Amt>\
                 <CdtDbtInd>CRDT</CdtDbtInd><Dt><Dt>2027-03-09</Dt></Dt></Bal>",
                decimal(amount, '.')
            )
        };
        let opening = balance("OPBD", self.balance);
        self.balance += sum.unwrap_or(0) * 100;
        let (tag, balances) = match sum {
            Some(_) => ("Stmt", opening + &balance("CLBD", self.balance)),
            None => ("Ntfctn", String::new()),
        };
        let entries = entries.concat();
        format!(
            "<Document><{tag}><Acct><Id><IBAN>{IBAN}</IBAN></Id></Acct>{balances}{entries}</{tag}></Document>"
        )
    }

    #[track_caller]
    pub(super) fn read_camt(
        &mut self,
        sum: Option<i64>,
        entries: &[String],
        expected: &[&str],
    ) -> Vec<Value> {
        let text = self.camt(sum, entries);
        self.read(&text, expected)
    }
}
