//! Single situations that the model's months do not have, or whose exact result matters.

use app::exit::Failure;
use bank_files::Profile;
use bank_files::cluster::Text;
use serde_json::{Value, json};

use super::account::{Account, PAYEE, id, invoice, status};
use super::bank::{FUNDS, values};
use super::files::{File, IBAN};
use super::month::{self, Product};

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
    let entries = [(1, "NTRFNONREF", "Miete für #10"), (1, "NTRFNONREF", "Grüße von #88")];
    let text = account.statement(9, &entries);
    account.read(&text, &[]);
    let misread = encoding_rs::WINDOWS_1252.decode(text.as_bytes()).0;
    account.read(&misread, &[]);
    assert_eq!(account.booked(), "c-10 1, c-88 1");
}

#[test]
fn no_credit_passes_the_closing_balance() {
    let mut account = Account::new();
    let wire = [(60, "NTRFNONREF", "#10")];
    account.state(8, &wire, &[]);
    // The bank issues the same statement again under the next day's date.
    account.balance = 2 * FUNDS;
    account.state(9, &wire, &["ambiguous", "missing_statement"]);
    // Nor does a wire that is unlike it fit.
    account.balance = 2 * FUNDS;
    account.state(
        10,
        &[(5, "NTRFNONREF", "#7")],
        &["ambiguous", "not_booked", "missing_statement", "missing_statement"],
    );
    assert_eq!(account.booked(), "c-10 60");
}

#[test]
fn a_dismissed_entry_can_still_be_booked_once() {
    for today in ["2027-03-10", "2027-08-01"] {
        let mut account = Account::new();
        account.state(9, &[(60, "NTRFNONREF", "#10")], &[]);
        // The bank corrects its statement: the wire was one of 70.
        account.balance = 2 * FUNDS;
        let corrected = account.statement(9, &[(70, "NTRFNONREF", "#10"), (-10, "NCHGNONREF", "")]);
        let report = account.run(&corrected).0;
        let findings = report["findings"].as_array().unwrap();
        let entry = id(findings.iter().find(|it| it["amount"] == 7_000).unwrap());
        assert!(account.memory.settle(entry, &[], None), "{report}");
        account.memory.begin_day(today);
        assert!(account.memory.settle(entry, &[], Some("c-7")));
        assert!(!account.memory.settle(entry, &[], Some("c-7")));
        account.run(&corrected);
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
    account.state(9, &[(60, "NTRFNONREF", "#10"), (5, "NTRFNONREF", "#88")], &[]);
    assert_eq!(account.booked(), "c-7 60, c-88 5");
}

#[test]
fn a_wire_that_was_booked_by_hand_is_not_booked_again() {
    let mut account = Account::new();
    account.state(1, &[], &[]);
    let transfer = account.memory.transfer("c-7", 3_000, "2027-03-02");
    let other = account.statement(3, &[(30, "NTRFNONREF", "gift")]);
    account.read(&other, &["proposed"]);
    let own = account.statement(9, &[(30, "NTRFNONREF", "#7")]);
    let findings = account.read(&own, &["ambiguous"; 2]);
    assert!(account.memory.settle(id(&findings[1]), &[transfer], None));
    account.accept(&other, &[]);
    assert_eq!(account.booked(), "c-7 30, suspense 30");
}

#[test]
fn a_reference_that_two_senders_use_confirms_only_the_notified_wire() {
    let mut account = Account::new();
    account.state(8, &[], &[]);
    account.read_camt(None, &[invoice("CRDT", "", "#10")], &[]);
    assert_eq!(account.booked(), "c-10 60");
    account.read_camt(Some(120), &["#1042", "#10"].map(|it| invoice("CRDT", "", it)), &[]);
    assert_eq!(account.booked(), "c-10 60, c-1042 60");
}

#[test]
fn a_reference_does_not_outweigh_a_rule_for_another_customer() {
    let others = [invoice("CRDT", "", "#1042")];
    let mut notified = Account::new();
    notified.state(8, &[], &[]);
    notified.read_camt(None, &[invoice("CRDT", "", "#10")], &[]);
    notified.read_camt(Some(60), &others, &["ambiguous"]);
    assert_eq!(notified.booked(), "c-10 60");

    let mut by_hand = Account::new();
    by_hand.state(8, &[], &[]);
    let text = Text { memo: "INVOICE-1".into(), ..Text::default() };
    by_hand.memory.state.borrow_mut().post(by_hand.memory.accounts["c-10"], 6_000, None, text);
    by_hand.read_camt(Some(60), &others, &["ambiguous"]);

    let mut reversed = Account::new();
    reversed.read_camt(Some(60), &[invoice("CRDT", "", "#10")], &[]);
    reversed.read_camt(Some(-60), &[invoice("DBIT", "RRTN", "#1042")], &["only_at_bank"]);
    assert_eq!(reversed.booked(), "c-10 60");
}

#[test]
fn an_unpaid_direct_debit_is_taken_back_from_its_customer() {
    let mut account = Account::new();
    account.read_camt(Some(60), &[invoice("CRDT", "ESDD", "#10")], &[]);
    account.read_camt(Some(-60), &[invoice("DBIT", "UPDD", "#10")], &[]);
    assert_eq!(account.booked(), "c-10 60, c-10 -60");
}

#[test]
fn a_debit_that_a_payout_could_explain_is_no_fee() {
    let mut account = Account::new();
    let order = account.pay("a,400 b,100", false).remove(0);
    let entries = [
        (-5, "NCHGNONREF", "Postage"),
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
fn a_debit_without_a_reference_is_only_proposed_for_a_payout() {
    let debit = [(-7, "NTRFNONREF", "")];
    let mut held = Account::new();
    let order = held.pay("a,7", false).remove(0);
    let findings = held.state(10, &debit, &["proposed"]);
    assert_eq!((held.booked().as_str(), held.memory.held()), ("", 700));
    let payout = [values(&order, "<EndToEndId>")[0].to_owned()];
    assert!(!held.memory.settle(&payout[0], &[], None), "the bank may have paid it");
    for account in ["seller", "fees"] {
        assert!(!held.memory.settle(id(&findings[0]), &[], Some(account)), "its hold would stay");
    }
    assert!(held.memory.settle(id(&findings[0]), &payout, None));
    assert_eq!(held.booked(), "seller -7");

    let mut other = Account::new();
    other.pay("a,7", false);
    let findings = other.state(10, &debit, &["proposed"]);
    assert!(other.memory.settle(id(&findings[0]), &["no-payout".into()], Some("seller")));
    assert_eq!((other.booked().as_str(), other.memory.held()), ("seller -7", 700));

    let mut paid = Account::new();
    let order = paid.pay("a,7", false).remove(0);
    paid.read(&status(&order, "ACSC", ""), &[]);
    let text = paid.statement(10, &debit);
    paid.accept(&text, &[]);
    assert_eq!(paid.booked(), "seller -7");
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
    account.state(18, &[(-2, "NCHGNONREF", "Postage")], &[]);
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
    assert_eq!(account.pay("1003,4 1.000,6", false).len(), 1);
    for again in ["1003.0,4", "\"1,003\",4", "01003,4", "1.003,4", "\"1,003.00\",4", "1000,6"] {
        assert!(account.pay(again, false).is_empty(), "{again}");
    }
    assert_eq!(account.pay("1,4 10030,4", false).len(), 1);
    assert_eq!(account.memory.held(), 1_800);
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

const QR: &str = "CH4431999123000889012";
const SWISS: &str = "CH9300762011623852957";

/// Pays rows from the name on, each of 1.00 and under a new id.
fn pay_to(account: &Account, rows: &str) -> (Vec<String>, Result<Value, Failure>) {
    let titles =
        "id,payer,amount,name,bank_account,bic,memo,address_town,address_country,reference";
    let rows: String =
        rows.lines().zip(1..).map(|(it, id)| format!("x{id},acc_seller,1,{it}\n")).collect();
    account.memory.try_pay(&format!("{titles}\n{rows}"), false)
}

#[test]
fn a_row_that_a_bank_would_refuse_or_misread_is_refused_first() {
    let mut account = Account::new();
    for (row, fault) in [
        ("A,DEO2120300000000202051,BYLADEM1,,,,", "mistyped IBAN"),
        ("A,IBAN DE02120300000000202051,BYLADEM1,,,,", "mistyped IBAN"),
        ("A,DE03120300000000202051,BYLADEM1,,,,", "wrong check digits"),
        ("A,DE5137040044053201300,,,,,", "wrong length"),
        ("A,123456789.0,TESTUS33,,Boston,US,", "changed by a spreadsheet"),
        ("A,6222021234567890000,ICBKCNBJ,,Wuxi,CN,", "rounded by a spreadsheet"),
        (&format!("A,{SWISS},,,Bern,Schweiz,"), "not a code"),
        (&format!("A,{SWISS},,,,,"), "the payee's address_town"),
        (&format!("A,{SWISS},,,Bern,CH,"), "your own `address`"),
        (&format!("A,{QR},,210000000003139471430009017,Bern,CH,"), "needs the bill's QR reference"),
        (&format!("A,{SWISS},,,Bern,CH,210000000003139471430009017"), "needs the bill's QR-IBAN"),
        (&format!("A,{PAYEE},,,,,RF19539007547034"), "check digits"),
        (&format!("A,{PAYEE},,Tea,,,RF18539007547034"), "not both"),
    ] {
        let error = pay_to(&account, row).1.unwrap_err();
        assert!(
            error.message().contains("row 2: ") && error.message().contains(fault),
            "{error:?}"
        );
    }
    for id in ["3-1", "01-Mar", "2027/03/01", "2027.10", "12E3", "1234567890123456"] {
        let table = format!("id,payer,amount,name,bank_account\n{id},acc_seller,1,A,{PAYEE}\n");
        let error = account.memory.try_pay(&table, false).1.unwrap_err();
        assert!(error.message().contains("begin it with a letter"), "{error:?}");
    }
    assert_eq!(account.memory.held(), 0);
}

#[test]
fn an_order_is_one_that_a_bank_accepts() {
    let mut account = Account::new();
    let profile = format!("address = {{town = 'Kiel', country = 'DE'}}\n{}", month::profile());
    account.memory.profile = Profile::parse(&profile).unwrap();
    let rows = format!(
        "Müller & Co,{PAYEE},,No_7,,,\nA,{SWISS},,,Bern,ch,rf18 5390 0754 7034\nB,{QR},,Tea,Chur,CH,210000000003139471430009017"
    );
    let (orders, report) = pay_to(&account, &rows);
    let warnings = report.unwrap()["warnings"].to_string();
    assert_eq!(values(&warnings.replace(':', "<"), "row "), ["2", "2", "4"], "{warnings}");
    let (sepa, other): (Vec<_>, Vec<_>) = orders.iter().partition(|it| it.contains("SEPA"));
    assert_eq!(values(sepa[0], "<Cdtr><Nm>"), ["Muller + Co", "A"]);
    assert_eq!(values(sepa[0], "<TwnNm>"), ["Kiel", "Bern"]);
    assert!(sepa[0].contains("<Cd>SCOR</Cd></CdOrPrtry></Tp><Ref>RF18539007547034<"), "{sepa:?}");
    assert!(
        other[0].contains("QRR</Prtry></CdOrPrtry></Tp><Ref>210000000003139471430009017<"),
        "{other:?}"
    );
    let moved = pay_to(&account, &rows.replace("Bern", "Biel")).1.unwrap_err();
    assert!(moved.message().contains("already pays 1.00"), "{moved:?}");
    let state = account.memory.state.borrow();
    assert!(!state.bookmarks.values().any(|it| it.contains(PAYEE) || it.contains("Bern")));
}
