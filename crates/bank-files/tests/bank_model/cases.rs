//! Single situations that the model's months do not have, or whose exact result matters.

use bank_files::cluster::Text;
use serde_json::{Value, json};

use super::bank::{FUNDS, values};
use super::files::{File, IBAN, decimal};
use super::memory::Memory;
use super::month::Product;

const PAYEE: &str = "DE02120300000000202051";

/// A bank account whose statements follow one another. Amounts are whole euros.
struct Account {
    memory: Memory,
    balance: i64,
}

impl Account {
    fn new() -> Self {
        let mut memory = Memory::new();
        memory.begin_day("2027-03-10");
        Self { memory, balance: 2 * FUNDS }
    }

    /// Each entry has its amount, its type and references, and its text.
    fn statement(&mut self, day: u8, entries: &[(i64, &str, &str)]) -> String {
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

    /// Expects findings of these kinds, and success if there are none.
    #[track_caller]
    fn read(&mut self, text: &str, expected: &[&str]) -> Vec<Value> {
        let file = File { name: "file".into(), text: text.into(), ..File::default() };
        let (report, is_ok) = self.memory.reconcile(&[&file]).unwrap();
        let findings = report["findings"].as_array().unwrap().clone();
        let kinds: Vec<_> = findings.iter().map(|it| it["kind"].as_str().unwrap()).collect();
        assert_eq!((&kinds[..], is_ok), (expected, expected.is_empty()), "{report}");
        findings
    }

    #[track_caller]
    fn state(&mut self, day: u8, entries: &[(i64, &str, &str)], expected: &[&str]) -> Vec<Value> {
        let text = self.statement(day, entries);
        self.read(&text, expected)
    }

    /// Pays rows of `id,amount`, and returns the orders that appear.
    fn pay(&mut self, rows: &str, rewrites: bool) -> Vec<String> {
        let rows: String =
            rows.split(' ').map(|it| format!("{it},acc_seller,Tea,{PAYEE}\n")).collect();
        self.memory.pay(&format!("id,amount,payer,name,bank_account\n{rows}"), rewrites).0
    }

    fn booked(&mut self) -> String {
        let all = self
            .memory
            .postings()
            .into_iter()
            .map(|it| format!("{} {}", it.account, it.amount / 100));
        all.collect::<Vec<_>>().join(", ")
    }
}

fn id(finding: &Value) -> &str {
    finding["id"].as_str().unwrap()
}

fn status(order: &str, code: &str, reason: &str) -> String {
    format!(
        "<Document><CstmrPmtStsRpt><OrgnlGrpInfAndSts><OrgnlMsgId>{}</OrgnlMsgId><GrpSts>{code}</GrpSts>\
         <StsRsnInf><AddtlInf>{reason}</AddtlInf></StsRsnInf></OrgnlGrpInfAndSts></CstmrPmtStsRpt></Document>",
        values(order, "<MsgId>")[0]
    )
}

#[test]
fn a_payout_is_made_once_in_whichever_encoding_its_id_is_read() {
    let mut account = Account::new();
    assert_eq!(account.pay("谢强,5", false).len(), 1);
    // The id's GB18030 bytes, read as UTF-8.
    assert_eq!(account.pay("лǿ,5", false).len(), 0);
    assert_eq!(account.memory.held(), 500);
}

#[test]
fn a_statement_is_booked_once_in_whichever_encoding_it_is_read() {
    let mut account = Account::new();
    let entries = [(1, "NTRFNONREF", "Miete für C-10"), (1, "NTRFNONREF", "Grüße von C-88")];
    let text = account.statement(9, &entries);
    account.read(&text, &[]);
    let misread = encoding_rs::WINDOWS_1252.decode(text.as_bytes()).0;
    account.read(&misread, &[]);
    assert_eq!(account.booked(), "c-10 1, c-88 1");
}

#[test]
fn a_rule_reads_the_senders_whole_words() {
    let mut account = Account::new();
    let entries = [
        (1, "NTRFNONREF", "for c-10."),
        (2, "NTRFNONREF", "客户C-104"),
        (3, "NTRFNONREF//C-10", "gift"),
        (4, "NTRFNONREF", "top-up C-10\nmany thanks"),
        (5, "NTRFNONREF", "top-up C-8\n8"),
        (6, "NTRFNONREF", "top-up C-10\n42"),
        (7, "NTRFNONREF", "051>20A TOP-UP FOR MY WALLET C-10>2199"),
        (8, "NTRFFOR WALLET, C-10", ""),
    ];
    let findings = account.state(9, &entries, &["ambiguous"; 3]);
    assert_eq!(account.booked(), "c-10 1, c-104 2, suspense 3, c-10 4, c-88 5");
    assert_eq!(findings[0]["candidates"].as_array().unwrap().len(), 2);
    assert!(
        !account.memory.settle(id(&findings[0]), &[], None),
        "a real entry cannot be dismissed"
    );
    assert!(findings.iter().all(|it| account.memory.settle(id(it), &[], Some("c-1042"))));
    assert!(!account.memory.settle(id(&findings[0]), &[], Some("c-10")));
    account.state(10, &[], &[]);
}

#[test]
fn no_credit_passes_the_closing_balance() {
    let mut account = Account::new();
    let wire = [(60, "NTRFNONREF", "C-10")];
    account.state(8, &wire, &[]);
    // The bank issues the same statement again under the next day's date.
    account.balance = 2 * FUNDS;
    account.state(9, &wire, &["not_booked", "missing_statement"]);
    assert_eq!(account.booked(), "c-10 60");
}

#[test]
fn a_dismissed_entry_can_still_be_booked_once() {
    for today in ["2027-03-10", "2027-08-01"] {
        let mut account = Account::new();
        account.state(9, &[(60, "NTRFNONREF", "C-10")], &[]);
        // The bank corrects its statement: the wire was one of 70.
        account.balance = 2 * FUNDS;
        let corrected =
            account.statement(9, &[(70, "NTRFNONREF", "C-10"), (-10, "NCHGNONREF", "")]);
        let file = File { name: "file".into(), text: corrected, ..File::default() };
        let report = account.memory.reconcile(&[&file]).unwrap().0;
        let findings = report["findings"].as_array().unwrap();
        let entry = id(findings.iter().find(|it| it["amount"] == 7_000).unwrap());
        assert!(account.memory.settle(entry, &[], None), "{report}");
        account.memory.begin_day(today);
        assert!(account.memory.settle(entry, &[], Some("c-7")));
        assert!(!account.memory.settle(entry, &[], Some("c-7")));
        account.memory.reconcile(&[&file]).unwrap();
        assert_eq!(account.booked().matches("c-7 70").count(), 1);
    }
}

#[test]
fn the_earlier_records_are_recognised() {
    let mut account = Account::new();
    let span = json!({"date": 20_886, "opening": 2 * FUNDS, "closing": 2 * FUNDS + 6_000});
    let book = json!({"account": account.memory.accounts["c-7"].to_string(), "memo": "C-10", "value_date": 20_886});
    let records = json!([
        {"Seen": {
            "movement": "2027-03-09.0001", "format": "Camt053", "date": 20_886, "value_date": 20_886,
            "has_booking_date": true, "span": span, "amount": 6_000, "fingerprint": "AB", "bank_reference": "",
            "end_to_end": "", "party_account": "", "text": "TOPUP", "is_doubtful": false,
        }},
        {"Covered": {"span": span, "format": "Camt053", "number": null}},
        {"Decided": {"item": "2027-03-09.0001", "attempt": 0, "amount": 6_000, "action": {"Book": book}}},
    ]);
    let commit = json!({"summary": {"latest": 20_886, "last_covered": null}, "records": {"digest": "D", "chunks": 1}});
    let bookmarks = [("register/0", commit), ("blob/D/0", records)].map(|(name, json)| {
        (format!("bank/{}/{name}", account.memory.accounts["bank"]), json.to_string())
    });
    account.memory.state.borrow_mut().bookmarks.extend(bookmarks);
    account.state(9, &[(60, "NTRFNONREF", "C-10"), (5, "NTRFNONREF", "C-88")], &[]);
    assert_eq!(account.booked(), "c-7 60, c-88 5");
}

#[test]
fn a_wire_that_was_booked_by_hand_is_not_booked_again() {
    let mut account = Account::new();
    account.state(1, &[], &[]);
    let transfer = account.memory.transfer("c-7", 3_000, "2027-03-02");
    let other = account.statement(3, &[(30, "NTRFNONREF", "gift")]);
    account.read(&other, &["ambiguous"]);
    let own = account.statement(9, &[(30, "NTRFNONREF", "C-7")]);
    let findings = account.read(&own, &["ambiguous"; 2]);
    assert!(account.memory.settle(id(&findings[1]), &[transfer], None));
    account.read(&other, &[]);
    assert_eq!(account.booked(), "c-7 30, suspense 30");
}

/// A camt entry of 60.00 with the reference `INVOICE-1`. `code` is the subfamily of its transaction code.
fn invoice(side: &str, code: &str, text: &str) -> String {
    format!(
        "<Ntry><Amt Ccy='EUR'>60</Amt><CdtDbtInd>{side}</CdtDbtInd><Sts>BOOK</Sts><BookgDt><Dt>2027-03-09</Dt></BookgDt>\
         <BkTxCd><Domn><Fmly><SubFmlyCd>{code}</SubFmlyCd></Fmly></Domn></BkTxCd><NtryDtls><TxDtls>\
         <Refs><EndToEndId>INVOICE-1</EndToEndId></Refs><RmtInf><Ustrd>{text}</Ustrd></RmtInf></TxDtls></NtryDtls></Ntry>"
    )
}

impl Account {
    /// A statement whose entries add up to `sum`, or else a notification.
    fn camt(&mut self, sum: Option<i64>, entries: &[String]) -> String {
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
    fn read_camt(&mut self, sum: Option<i64>, entries: &[String], expected: &[&str]) {
        let text = self.camt(sum, entries);
        self.read(&text, expected);
    }
}

#[test]
fn a_reference_that_two_senders_use_confirms_only_the_notified_wire() {
    for (text, other) in [("C-1042", "c-1042"), ("gift", "suspense")] {
        let mut account = Account::new();
        account.state(8, &[], &[]);
        account.read_camt(None, &[invoice("CRDT", "", "C-10")], &[]);
        assert_eq!(account.booked(), "c-10 60");
        account.read_camt(Some(120), &[text, "C-10"].map(|it| invoice("CRDT", "", it)), &[]);
        assert_eq!(account.booked(), format!("c-10 60, {other} 60"));
    }
}

#[test]
fn a_reference_does_not_outweigh_a_rule_for_another_customer() {
    let others = [invoice("CRDT", "", "C-1042")];
    let mut notified = Account::new();
    notified.state(8, &[], &[]);
    notified.read_camt(None, &[invoice("CRDT", "", "C-10")], &[]);
    notified.read_camt(Some(60), &others, &["ambiguous"]);
    assert_eq!(notified.booked(), "c-10 60");

    let mut by_hand = Account::new();
    by_hand.state(8, &[], &[]);
    let text = Text { memo: "INVOICE-1".into(), ..Text::default() };
    by_hand.memory.state.borrow_mut().post(by_hand.memory.accounts["c-10"], 6_000, None, text);
    by_hand.read_camt(Some(60), &others, &["ambiguous"]);

    let mut reversed = Account::new();
    reversed.read_camt(Some(60), &[invoice("CRDT", "", "C-10")], &[]);
    reversed.read_camt(Some(-60), &[invoice("DBIT", "RRTN", "C-1042")], &["only_at_bank"]);
    assert_eq!(reversed.booked(), "c-10 60");
}

#[test]
fn an_unpaid_direct_debit_is_taken_back_from_its_customer() {
    let mut account = Account::new();
    account.read_camt(Some(60), &[invoice("CRDT", "ESDD", "C-10")], &[]);
    account.read_camt(Some(-60), &[invoice("DBIT", "UPDD", "C-10")], &[]);
    assert_eq!(account.booked(), "c-10 60, c-10 -60");
}

#[test]
fn a_debit_that_a_payout_could_explain_is_no_fee() {
    let mut account = Account::new();
    let order = account.pay("a,400 b,100", false).remove(0);
    let entries = [
        (-5, "NTRFNONREF", "Postage"),
        (-400, "NTRFNONREF", "/MARF/M-1/EREF/BILL-17"),
        (-412, "NTRFNONREF", "Transfer"),
    ];
    let findings = account.state(10, &entries, &["ambiguous"]);
    assert_eq!(account.booked(), "fees -5, fees -400");
    assert!(account.pay("a,400 b,100", true).is_empty());
    let payout = [values(&order, "<EndToEndId>")[0].to_owned()];
    assert!(!account.memory.settle(id(&findings[0]), &payout, None));
    assert!(account.memory.settle(id(&findings[0]), &payout, Some("fees")));
    assert_eq!(account.booked(), "fees -5, fees -400, seller -400, fees -12");

    account.memory.begin_day("2027-12-01");
    let findings = account.read(
        &format!(":20:X\n:25:{IBAN}\n:60F:C271201EUR19183,\n:62F:C271201EUR19183,"),
        &["overdue"],
    );
    assert!(account.memory.settle(id(&findings[0]), &[], None));
    assert_eq!(account.memory.held(), 0);
}

#[test]
fn a_blank_debit_settles_only_a_payout_that_the_bank_has_reported_as_paid() {
    let debit = [(-7, "NTRFNONREF", "")];
    let mut held = Account::new();
    let order = held.pay("a,7", false).remove(0);
    let findings = held.state(10, &debit, &["ambiguous"]);
    assert_eq!((held.booked().as_str(), held.memory.held()), ("", 700));
    let payout = [values(&order, "<EndToEndId>")[0].to_owned()];
    for account in ["seller", "fees"] {
        assert!(!held.memory.settle(id(&findings[0]), &[], Some(account)), "its hold would stay");
    }
    assert!(held.memory.settle(id(&findings[0]), &payout, None));
    assert_eq!(held.booked(), "seller -7");

    let mut other = Account::new();
    other.pay("a,7", false);
    let findings = other.state(10, &debit, &["ambiguous"]);
    assert!(other.memory.settle(id(&findings[0]), &["no-payout".into()], Some("seller")));
    assert_eq!((other.booked().as_str(), other.memory.held()), ("seller -7", 700));

    let mut paid = Account::new();
    let order = paid.pay("a,7", false).remove(0);
    paid.read(&status(&order, "ACSC", ""), &[]);
    paid.state(10, &debit, &[]);
    assert_eq!(paid.booked(), "seller -7");
}

#[test]
fn a_rejection_that_may_be_of_a_copy_releases_nothing() {
    for (is_accepted, reason, held) in [
        (false, "0815;Duplicate message", 700),
        (false, "Filen har redan mottagits", 700),
        (true, "FF01", 700),
        (false, "FF01", 0),
        (true, "AM04", 0),
    ] {
        let mut account = Account::new();
        let order = account.pay("a,7", false).remove(0);
        account.read(&status(&order, if is_accepted { "ACSP" } else { "RCVD" }, ""), &[]);
        account.read(&status(&order, "RJCT", reason), if held == 0 { &[] } else { &["different"] });
        assert_eq!(account.memory.held(), held, "{reason}");
    }
}

#[test]
fn a_lost_payout_stops_new_ones_and_is_not_paid_again() {
    for is_by_hand in [false, true] {
        let mut account = Account::new();
        account.memory.back_up();
        let order = account.pay("a,7", false).remove(0);
        account.memory.restore();
        let debit = account
            .statement(10, &[(-7, &format!("NTRF{}", values(&order, "<EndToEndId>")[0]), "")]);
        let findings = account.read(&debit, &["unknown_payout", "restored"]);
        if is_by_hand {
            assert!(account.pay("b,9", false).is_empty());
            assert!(account.memory.settle(id(&findings[0]), &["row:a".into()], Some("seller")));
        } else {
            assert!(account.pay("b,9 a,7", false).is_empty());
        }
        account.read(&debit, &["restored"]);
        assert_eq!(resume(&mut account, "b,9 a,7"), "9.00");
        assert_eq!(account.booked(), "seller -7");
    }
}

#[test]
fn a_transfer_that_names_a_debit_does_not_say_which_rows_were_lost() {
    let mut account = Account::new();
    lose(&mut account, "a,7");
    let debit = account.statement(10, &[(-7, "NTRFNONREF", "")]);
    let findings = account.read(&debit, &["unknown_payout", "restored"]);
    let text = Text { memo: id(&findings[0]).into(), ..Text::default() };
    account.memory.state.borrow_mut().post(account.memory.accounts["seller"], -700, None, text);
    account.read(&debit, &["unknown_payout", "restored"]);
}

/// Pays the rows, and loses them in a restore. Returns their order.
fn lose(account: &mut Account, rows: &str) -> String {
    account.state(9, &[], &[]);
    account.memory.back_up();
    let order = account.pay(rows, false).remove(0);
    account.memory.restore();
    order
}

/// Lets a week pass, confirms the restore, and returns the amounts that the rows then pay.
fn resume(account: &mut Account, rows: &str) -> String {
    assert!(!account.memory.settle("restore", &[], None), "the bank may still pay an order");
    account.memory.begin_day("2027-03-17");
    account.state(17, &[], &["restored"]);
    assert!(account.memory.settle("restore", &[], None));
    values(&account.pay(rows, false).concat(), "Ccy=\"EUR\">").join(" ")
}

#[test]
fn a_lost_payout_without_a_reference_is_no_fee_and_is_not_paid_again() {
    let mut account = Account::new();
    lose(&mut account, "1003,7");
    assert!(account.pay("1003,7", false).is_empty());
    let entries = [(-7, "NTRFNONREF", "Transfer"), (-5, "NTRFNONREF", "Postage")];
    let findings = account.state(10, &entries, &["unknown_payout", "unknown_payout", "restored"]);
    assert_eq!(account.booked(), "");
    assert!(!account.memory.settle(id(&findings[0]), &[], Some("seller")));
    assert!(!account.memory.settle(id(&findings[0]), &["row:1030".into()], Some("seller")));
    assert!(account.memory.settle(id(&findings[0]), &["row:1003.0".into()], Some("seller")));
    assert!(!account.memory.settle(id(&findings[1]), &["row:1003".into()], Some("seller")));
    assert!(account.memory.settle(id(&findings[1]), &["no-payout".into()], Some("fees")));
    assert_eq!(resume(&mut account, "1003,7 b,9"), "9.00");
    account.state(18, &[(-2, "NTRFNONREF", "Postage")], &[]);
    assert_eq!(account.booked(), "seller -7, fees -5, fees -2");

    account.memory.back_up();
    account.memory.begin_day("2027-03-18");
    assert_eq!(account.pay("c,4", false).len(), 1);
    account.memory.restore();
    assert!(account.pay("c,4", false).is_empty(), "a second restore is noticed too");
    account.memory.begin_day("2027-03-25");
    account.state(25, &[(-4, "NTRFNONREF", "")], &["unknown_payout", "overdue", "restored"]);
    assert!(!account.memory.settle("restore", &[], None), "a debit is open");
}

#[test]
fn a_lost_order_is_settled_only_with_all_of_its_rows() {
    let mut account = Account::new();
    let order = lose(&mut account, "a,7 b,8");
    let quoted = format!("NTRF{}", values(&order, "<MsgId>")[0]);
    let file = account.statement(10, &[(-15, &quoted, "")]);
    let file = File { name: "file".into(), text: file, ..File::default() };
    let report = account.memory.reconcile(&[&file]).unwrap().0;
    let mut settle = |with: &[&str]| {
        let with: Vec<_> = with.iter().map(|it| (*it).to_owned()).collect();
        account.memory.settle(id(&report["findings"][0]), &with, Some("seller"))
    };
    for with in [&[][..], &["no-payout"], &["row:a"], &["row:a", "row:c"]] {
        assert!(!settle(with), "{with:?}");
    }
    assert!(settle(&["row:a", &format!("row:{}", values(&order, "<EndToEndId>")[1])]));
    assert_eq!(resume(&mut account, "b,8 c,9 a,7"), "9.00");
    assert_eq!(account.booked(), "seller -15");
}

#[test]
fn an_id_is_paid_once_in_any_spelling() {
    let mut account = Account::new();
    assert_eq!(account.pay("1003,4 2027.10,5 1.000,6", false).len(), 1);
    for again in
        ["1003.0,4", "\"1,003\",4", "01003,4", "1.003,4", "\"1,003.00\",4", "2027.1,5", "1000,6"]
    {
        assert!(account.pay(again, false).is_empty(), "{again}");
    }
    assert_eq!(account.pay("1,4 10030,4 1003.5,4", false).len(), 1);
    assert_eq!(account.memory.held(), 2_700);
}

#[test]
fn a_killed_run_never_writes_its_file_as_new_again() {
    for point in 0..40 {
        let mut account = Account::new();
        account.memory.kill_next(point);
        let files = [account.pay("a,7", false), account.pay("a,7", false)].concat();
        let again = account.pay("a,7", true);
        assert!(again.len() == 1 && (files.is_empty() || files == again), "{point}");
    }
}

#[test]
fn an_order_is_one_that_a_bank_accepts() {
    let account = Account::new();
    let pay = |rows: &str| {
        let titles = "id,payer,amount,name,bank_account,bic,memo,address_town,address_country";
        let rows: String =
            rows.lines().zip(1..).map(|(it, id)| format!("x{id},acc_seller,1,{it}\n")).collect();
        account.memory.try_pay(&format!("{titles}\n{rows}"), false)
    };
    for (row, fault) in [
        ("A,DEO2120300000000202051,BYLADEM1,,,", "mistyped IBAN"),
        ("A,IBAN DE02120300000000202051,BYLADEM1,,,", "mistyped IBAN"),
        ("A,DE03120300000000202051,BYLADEM1,,,", "wrong check digits"),
        ("A,DE5137040044053201300,,,,", "wrong length"),
        ("A,CH9300762011623852957,,,Bern,Schweiz", "not a code"),
    ] {
        let error = pay(row).1.unwrap_err();
        assert!(
            error.message().contains("row 2: ") && error.message().contains(fault),
            "{error:?}"
        );
    }
    let (orders, report) = pay(&format!(
        "Müller & Co,{PAYEE},,No_7,,\nA,CH9300762011623852957,,,Bern,ch\nB,CH9300762011623852957,,,,\n\
         C,TR330006100519786457841326,,,Izmir,TR"
    ));
    let warnings = report.unwrap()["warnings"].to_string();
    assert_eq!(values(&warnings.replace(':', "<"), "row "), ["2", "2", "4", "5"], "{warnings}");
    let sepa = orders.iter().find(|it| it.contains("SEPA")).unwrap();
    assert_eq!((orders.len(), values(sepa, "<Cdtr><Nm>")), (2, vec!["Muller + Co", "A", "B"]));
    assert!(sepa.contains("<PstlAdr><TwnNm>Bern</TwnNm><Ctry>CH</Ctry></PstlAdr>"), "{sepa}");
    let state = account.memory.state.borrow();
    assert!(!state.bookmarks.values().any(|it| it.contains(PAYEE) || it.contains("Bern")));
}
