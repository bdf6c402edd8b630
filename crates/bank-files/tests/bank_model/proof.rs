//! What is booked unasked, what is proposed, and what is only listed.

use bank_files::Profile;
use serde_json::Value;

use super::account::{Account, PAYEE, id, invoice, status};
use super::bank::values;
use super::files::{File, IBAN};
use super::month::{self, Product};

const WIRE: &str = "NTRFNONREF";

fn candidates(finding: &Value) -> String {
    let all = finding["candidates"].as_array().unwrap().iter();
    all.map(|it| it.as_str().unwrap()).collect::<Vec<_>>().join(" ")
}

fn with_rules(more: &str) -> Account {
    let mut account = Account::new();
    let profile = month::profile()
        .replace("rules = [", &format!("transfer_codes = ['N426']\nrules = [{more}, "));
    account.memory.profile = Profile::parse(&profile).unwrap();
    account
}

#[test]
fn a_reference_proves_however_it_is_broken_up_and_only_if_it_is_whole() {
    let mut account = Account::new();
    let reference = account.memory.references().remove(1).to_lowercase();
    let (head, tail) = reference.split_at(9);
    let texts = [
        format!("order7{head}\n:86:{tail}thanks"),
        format!("166?20SVWZ+{head}?21  {tail}"),
        reference[..19].to_owned(),
        format!("{reference} and #88"),
        format!("{reference} for C-7"),
        format!("C-10 {reference} 60,00 C-1042 840,00"),
    ];
    let entries =
        Vec::from_iter((1..).zip(&texts).map(|(amount, text)| (amount, WIRE, text.as_str())));
    let findings = account.state(9, &entries, &["proposed", "ambiguous", "ambiguous", "ambiguous"]);
    assert_eq!(
        (account.booked(), candidates(&findings[0])),
        ("c-10 1, c-10 2".into(), "acc_suspense".into())
    );
}

#[test]
fn a_text_proposes_no_customer_whose_number_may_be_the_start_of_anothers() {
    for (text, kind, expected) in [
        ("for c-10 please", "proposed", "acc_c-10"),
        ("客户C-1042", "proposed", "acc_c-1042"),
        ("top-up C-8\n8", "proposed", "acc_c-88"),
        ("top-up C-1043", "proposed", "acc_suspense"),
        ("top-up C-104", "ambiguous", "acc_c-104 acc_c-1042"),
        ("top-up C-10\n:86:42 thanks", "ambiguous", "acc_c-10 acc_c-104 acc_c-1042"),
        ("/REMI/C-10/NAME/Tea", "ambiguous", "acc_c-10 acc_c-104 acc_c-1042"),
    ] {
        let mut account = Account::new();
        let findings = account.state(9, &[(5, WIRE, text)], &[kind]);
        assert_eq!((candidates(&findings[0]), account.booked()), (expected.into(), String::new()));
        assert!(!account.memory.settle(id(&findings[0]), &[], None), "it cannot be dismissed");
    }
}

#[test]
fn a_thousand_proposals_are_accepted_as_they_were_shown() {
    let mut account = Account::new();
    let count = if std::env::var_os("PAYCORE_FULL").is_some() { 1_000 } else { 40 };
    let shown = account.statement(8, &vec![(1, WIRE, "C-7"); count]);
    let report = account.run(&shown).0;
    assert_eq!(
        (report["findings"].as_array().unwrap().len(), account.booked()),
        (count, String::new())
    );
    let later = account.statement(9, &[(2, WIRE, "C-88")]);
    account.memory.accept_next(report["proposals"].as_str().unwrap());
    account.memory.except = vec![id(&report["findings"][0]).to_owned()];
    account.read(&(shown.clone() + &later), &["proposed"; 2]);
    assert_eq!(account.booked(), vec!["c-7 1"; count - 1].join(", "));

    // The list does not hold for what the rules say now.
    account.memory.profile =
        Profile::parse(&month::profile().replace("acc_c-7", "acc_c-10")).unwrap();
    account.memory.accept_next(report["proposals"].as_str().unwrap());
    account.read(&(shown + &later), &["proposed"; 2]);
}

#[test]
fn a_text_suffices_beside_a_sender_that_a_person_has_confirmed_for_that_customer_alone() {
    let mut account = Account::new();
    let from = |text: &str| format!("166?20{text}?38DE02500105170137075030");
    let first = account.statement(3, &[(1, WIRE, &from("C-7"))]);
    account.accept(&first, &[]);
    let findings = account.state(4, &[(2, WIRE, &from("C-7"))], &["proposed"]);
    assert!(account.memory.settle(id(&findings[0]), &[], Some("c-7")));
    account.state(5, &[(3, WIRE, &from("C-7"))], &[]);
    account.state(6, &[(4, WIRE, &from("#88"))], &[]);
    account.state(7, &[(5, WIRE, &from("C-7"))], &["proposed"]);
    assert_eq!(account.booked(), "c-7 1, c-7 2, c-7 3, c-88 4");
}

#[test]
fn a_rule_proves_by_an_account_or_by_a_reference_of_ones_own() {
    let mut account = with_rules(
        "{virtual_account = 'V 1001', account = 'acc_c-7'}, {counterparty = 'DE02', account = 'acc_c-10'}, \
         {text = 'RF18 5390 0754 7034', account = 'acc_c-88'}",
    );
    let with = |details: &str| {
        invoice("CRDT", "", "").replace("<RmtInf><Ustrd></Ustrd></RmtInf>", details)
    };
    let party = |role: &str, number: &str| {
        with(&format!("<RltdPties><{role}><Id><IBAN>{number}</IBAN></Id></{role}></RltdPties>"))
    };
    let entries = [
        party("CdtrAcct", "V1001"),
        party("DbtrAcct", "DE02"),
        with("<RmtInf><Strd><CdtrRefInf><Ref>RF18539007547034</Ref></CdtrRefInf></Strd></RmtInf>"),
        with("<RmtInf><Strd><RfrdDocInf><Nb>C-1042</Nb></RfrdDocInf></Strd></RmtInf>"),
    ];
    let findings = account.read_camt(Some(240), &entries, &["proposed"]);
    assert_eq!(
        (account.booked(), candidates(&findings[0])),
        ("c-7 60, c-10 60, c-88 60".into(), "acc_c-1042".into())
    );
}

#[test]
fn a_senders_account_proves_nothing_beside_a_third_party_or_another_addressee() {
    let sender = "<RltdPties><DbtrAcct><Id><IBAN>DE02</IBAN></Id></DbtrAcct></RltdPties><RmtInf>";
    let wire = invoice("CRDT", "", "").replace("<RmtInf>", sender);
    for (from, to, expected) in [
        (
            "</RltdPties>",
            "<UltmtDbtr><Id><OrgId><Othr><Id>7</Id></Othr></OrgId></Id></UltmtDbtr></RltdPties>",
            "proposed",
        ),
        (
            "</RltdPties>",
            "<CdtrAcct><Id><IBAN>V2002</IBAN></Id></CdtrAcct></RltdPties>",
            "proposed",
        ),
        ("<Ntry>", "<Ntry><NtryRef>V1001</NtryRef>", "ambiguous"),
    ] {
        let mut account = with_rules(
            "{virtual_account = 'V1001', account = 'acc_c-7'}, {counterparty = 'DE02', account = 'acc_c-10'}",
        );
        account.read_camt(Some(60), &[wire.replace(from, to)], &[expected]);
    }
}

#[test]
fn nor_does_it_beside_a_keyword_or_tag_that_is_not_known_however_that_is_wrapped() {
    for (text, expected) in [
        ("166?20SVWZ+Rent?31DE02", &[][..]),
        ("/CNTP/DE02/TESTDEFF/Ann///REMI/USTD//Rent/", &[]),
        ("166?20SVWZ+Rent AB?21WA: Bob?31DE02", &["proposed"]),
        ("166?20XY\nZW+Bob?31DE02", &["proposed"]),
        ("/CNTP/DE02/TESTDEFF/Ann///REMI/USTD//x/UL\n:86:TB/Bob//", &["proposed"]),
        ("166?31DE02\n:NS:01Bob", &["proposed"]),
        ("\n:NS:01Bob\n:86:166?31DE02", &["proposed"]),
        ("166?31DE02?32#7", &["ambiguous"]),
        ("166?31DE02\n:NS:01#7", &["ambiguous"]),
    ] {
        let mut account = with_rules("{counterparty = 'DE02', account = 'acc_c-10'}");
        account.state(9, &[(60, WIRE, text)], expected);
    }
}

#[test]
fn only_its_own_orders_rejection_releases_a_payout_and_its_debit_is_then_proposed() {
    let mut account = Account::new();
    let order = account.pay("a,7", false).remove(0);
    let report = about_payment(
        &order,
        "PART",
        "@<TxSts>RJCT</TxSts><StsRsnInf><Rsn><Cd>AC01</Cd></Rsn></StsRsnInf>",
    );
    let findings =
        account.read(&report.replace(values(&order, "<MsgId>")[0], "OTHER"), &["different"]);
    assert!(account.memory.settle(id(&findings[0]), &[], None));
    let debit = account.statement(10, &[(-7, &format!("NTRF{}", id(&findings[0])), "")]);
    account.accept(&debit, &[]);
    assert_eq!(account.booked(), "seller -7");
}

#[test]
fn what_is_not_understood_is_not_booked() {
    let mut account = with_rules("{text = 'other', account = 'acc_c-7'}");
    let entries = [
        (1, "N426NONREF", "#7"),
        (2, "N427NONREF", "#7"),
        (3, WIRE, "777?20#7"),
        (900, WIRE, "189?20#7"),
    ];
    account.state(8, &entries, &["proposed", "proposed", "only_at_bank"]);
    assert_eq!(account.booked(), "c-7 1");

    let sums = [(900, WIRE, "/OCMT/EUR60,/REMI/#7"), (900, WIRE, "/NRTX/2/REMI/#7")];
    Account::new().state(8, &sums, &["proposed", "only_at_bank"]);

    let wire = invoice("CRDT", "", "#7");
    let mut tested = Account::new();
    let header = "<Document><GrpHdr><AddtlInf>SPS/2.0/TEST</AddtlInf></GrpHdr>";
    let notice = tested.camt(None, std::slice::from_ref(&wire)).replace("<Document>", header);
    tested.read(&notice, &[]);
    assert_eq!(tested.booked(), "");
    for (from, to, expected) in [
        ("<SubFmlyCd>", "<SubFmlyCd>ZZZZ", &["proposed"][..]),
        ("<Fmly>", "<Fmly><Cd>ICDT</Cd>", &["proposed"]),
        ("<RmtInf>", "<RltdRmtInf><RmtId>1</RmtId></RltdRmtInf><RmtInf>", &["proposed"]),
        (
            "<RmtInf>",
            "<RltdPties><UltmtCdtr><Nm>C-88</Nm></UltmtCdtr></RltdPties><RmtInf>",
            &["ambiguous"],
        ),
        (
            "</RmtInf>",
            "<Strd><CdtrRefInf><Ref>1</Ref></CdtrRefInf></Strd><Strd><RfrdDocInf><Nb>2</Nb></RfrdDocInf></Strd></RmtInf>",
            &["proposed"],
        ),
        ("</Domn>", "</Domn><Prtry><Cd>NTRF+189</Cd></Prtry>", &["only_at_bank"]),
        (
            "<NtryDtls>",
            "<AmtDtls><TxAmt><Amt Ccy='EUR'>5</Amt></TxAmt></AmtDtls><NtryDtls>",
            &["proposed"],
        ),
        (
            "</RmtInf>",
            "<Strd><CdtrRefInf><Ref>1</Ref></CdtrRefInf></Strd><Strd><CdtrRefInf><Ref>2</Ref></CdtrRefInf></Strd></RmtInf>",
            &["proposed"],
        ),
        ("<Sts>", "<RvslInd>maybe</RvslInd><Sts>", &["proposed"]),
        ("<TxDtls>", "<TxDtls><Amt Ccy='EUR'>70</Amt>", &["proposed"]),
        ("<TxDtls>", "<TxDtls><Amt Ccy='CHF'>5</Amt>", &["proposed"]),
        (
            "<TxDtls>",
            "<TxDtls><AmtDtls><CntrValAmt><Amt Ccy='EUR'>5</Amt></CntrValAmt></AmtDtls>",
            &["proposed", "only_at_bank"],
        ),
        (
            "</RmtInf>",
            "<Strd><RfrdDocAmt><RmtdAmt Ccy='EUR'>5</RmtdAmt></RfrdDocAmt></Strd></RmtInf>",
            &["proposed"],
        ),
        ("<TxDtls>", "<Btch><TtlAmt Ccy='EUR'>60</TtlAmt></Btch><TxDtls>", &["only_at_bank"]),
        (
            "<TxDtls>",
            "<Btch><NbOfTxs>1</NbOfTxs></Btch><TxDtls><Amt Ccy='EUR'>5</Amt>",
            &["proposed", "only_at_bank"],
        ),
    ] {
        let mut account = Account::new();
        account.read_camt(Some(60), &[wire.replace(from, to)], expected);
        assert_eq!(account.booked(), "", "{to}");
    }
}

#[test]
fn a_wire_that_is_booked_again_on_a_swept_account_is_listed() {
    let sweep = "{direction = 'out', counterparty = 'DE02', account = 'acc_fees'}";
    for (references, expected) in [
        (["//B1001", "//B1001"], &["ambiguous"][..]),
        (["", ""], &["ambiguous"; 2]),
        (["//B1001", "//B2001"], &[]),
        (["E2E-1//B1001", "E2E-1//B2001"], &["ambiguous"]),
    ] {
        let mut account = with_rules(sweep);
        for (day, reference, expected) in
            [(6, references[0], &[][..]), (8, references[1], expected)]
        {
            let entries = [
                (60, &*format!("NTRF{reference}"), "#7"),
                (-60, &*format!("{WIRE}//S100{day}"), "116?31DE02"),
            ];
            let text = account
                .statement(day, &entries)
                .replace(":60F:", &format!(":28C:{}/1\n:60F:", day / 2));
            account.read(&text, expected);
        }
        assert_eq!(
            account.booked().matches("c-7").count(),
            1 + usize::from(expected.is_empty()),
            "{references:?}"
        );
    }
    Account::new().state(9, &[(60, "NTRFNONREF//B1001", "#7"); 2], &["ambiguous"]);
    // Here the balances show that the bank has got both.
    let mut account = Account::new();
    for (day, text) in [(6, "March #7"), (8, "April #7")] {
        account.state(day, &[(60, "NTRFNONREF//B1001", text)], &[]);
    }
}

#[test]
fn balances_that_follow_one_another_do_not_make_an_identical_entry_new() {
    for (references, day) in [("NTRFNONREF//B1001", 6), ("NTRFNONREF//B1001", 7), (WIRE, 6)] {
        let (mut account, wire) =
            (Account::new(), [(60, references, "166?20EREF+E2E-1?21SVWZ+#7")]);
        account.state(6, &wire, &[]);
        let again = account.statement(day, &wire);
        assert!(!account.run(&again).1, "{references} {day}");
        assert_eq!(account.booked(), "c-7 60", "{references}");
    }
}

/// A numbered statement of a swept account, whose wire and fee are of the last day.
fn swept(account: &mut Account, day: u8, text: &str) -> String {
    let references = ["NTRF", "NCHG"].map(|it| format!("{it}NONREF//{it}{day}"));
    let text = account.statement(day, &[(60, &references[0], text), (-60, &references[1], "Fee")]);
    text.replace(":60F:", &format!(":28C:{day}/1\n:60F:"))
}

#[test]
fn a_wire_that_is_moved_to_another_day_is_known_by_its_value_date() {
    for (value_date, booked) in [("270302", 1), ("270309", 2)] {
        let mut account = Account::new();
        let first = swept(&mut account, 2, "Decemb #7");
        account.read(&first, &[]);
        let second = swept(&mut account, 9, "December #7");
        account.run(&second.replacen(":61:270309", &format!(":61:{value_date}"), 1));
        assert_eq!(account.booked().matches("c-7").count(), booked);
    }
}

#[test]
fn statements_that_cover_the_same_days_do_not_tell_wires_apart_by_their_numbers() {
    for last_day in [6, 7] {
        let mut account = Account::new();
        for (day, last_day) in [(6, 6), (4, last_day)] {
            let text = swept(&mut account, day, "#7")
                .replace(&format!(":60F:C27030{day}"), ":60F:C270302")
                .replace(&format!(":62F:C27030{day}"), &format!(":62F:C27030{last_day}"));
            assert_eq!(account.run(&text).1, day == 6);
        }
        assert_eq!(account.booked().matches("c-7").count(), 1);
    }
}

#[test]
fn a_payouts_memo_has_no_other_customers_reference() {
    let account = Account::new();
    let table = |memo: &str| {
        format!("id,amount,payer,name,bank_account,memo\na,7,acc_seller,Tea,{PAYEE},Order {memo}\n")
    };
    let (orders, result) = account.memory.try_pay(&table(&account.memory.references()[0]), false);
    assert!(
        orders.is_empty()
            && result.unwrap_err().message().contains("another customer's wire reference")
    );
    assert_eq!(account.memory.try_pay(&table("RF43D331E50YW4WKK9GT"), false).0.len(), 1);
}

#[test]
fn no_field_that_contradicts_a_reference_is_passed_over() {
    for text in ["166?00RUECKUEBERWEISUNG?20#7", "166?20#7?34903", "Rücküber\nweisung #7"] {
        Account::new().state(9, &[(60, WIRE, text)], &["proposed"]);
    }
    Account::new().state(9, &[(60, WIRE, "166?20Rückzahlung #7?34000")], &[]);
    let wire = invoice("CRDT", "", "#7").replace("<Refs>", "<Refs><InstrId>#88</InstrId>");
    Account::new().read_camt(Some(60), &[wire], &["ambiguous"]);
}

#[test]
fn a_text_may_go_on_in_an_entry_without_an_amount() {
    let mut account = Account::new();
    account.state(9, &[(130, WIRE, "60,00 #7 and"), (0, WIRE, "70,00 #88")], &["proposed"]);
}

#[test]
fn another_customers_reference_tells_a_wire_apart() {
    for (text, expected) in [("#88", &[][..]), ("#7", &["ambiguous"]), ("#7 #88", &["ambiguous"])] {
        let mut account = Account::new();
        account.state(6, &[(60, WIRE, "Rent #7"), (-60, "NCHGNONREF", "Fee")], &[]);
        account.state(8, &[(60, WIRE, text)], expected);
    }
}

#[test]
fn a_fee_that_may_be_a_repeat_holds_back_no_wire_of_its_amount() {
    let (mut account, fee) = (Account::new(), (-20, "NCHGNONREF", "Fee"));
    account.state(6, &[fee, (20, WIRE, "#7")], &[]);
    account.state(8, &[(20, WIRE, "#88"), fee, (50, WIRE, "#10")], &["ambiguous", "not_booked"]);
    assert_eq!(account.booked(), "c-7 20, fees -20, c-88 20");
}

#[test]
fn another_bank_reference_tells_a_wire_apart_once_downloads_have_kept_theirs() {
    for (reference, is_listed) in [("B1002", false), ("X0001", true)] {
        let (mut account, mut download) = (Account::new(), Account::new());
        account.state(2, &[(10, "NTRFNONREF//B1001", "#88")], &[]);
        account.state(3, &[(20, "NTRFNONREF//B1002", "#10")], &[]);
        let both =
            [(10, "NTRFNONREF//B1001", "#88"), (20, &*format!("{WIRE}//{reference}"), "#10")];
        let both = download.statement(3, &both).replace(":60F:C270303", ":60F:C270302").replacen(
            ":61:2703030303",
            ":61:2703020302",
            1,
        );
        account.read(&both, &[]);
        let swept = [(60, "NTRFNONREF//B1003", "#7"), (-60, "NCHGNONREF//B1004", "Fee")];
        let swept = account.statement(6, &swept);
        account.run(&swept);
        let next = account.statement(8, &[(60, "NTRFNONREF//B1005", "#7")]);
        let findings = account.run(&next).0["findings"].to_string();
        assert_eq!(findings.contains("another report"), is_listed, "{findings}");
    }
}

#[test]
fn so_is_one_that_comes_again_in_a_batch() {
    let wires = ["#7", "#88"]
        .map(|it| invoice("CRDT", "", it).replace("<TxDtls>", "<TxDtls><Amt Ccy='EUR'>60</Amt>"));
    let second = &wires[1][wires[1].find("<TxDtls>").unwrap()..];
    let batch = wires[0].replacen(">60<", ">120<", 1).replace("</NtryDtls></Ntry>", second);
    let sweep = invoice("DBIT", "CHRG", "").replace(">60<", ">120<");
    for forms in [[wires.concat(), batch.clone()], [batch, wires.concat()]] {
        let mut account = Account::new();
        account.read_camt(Some(0), &[forms[0].clone(), sweep.clone()], &[]);
        let again = account.camt(Some(0), &[forms[1].clone(), sweep.clone()]);
        account.read(&again.replace("03-09", "03-10"), &["ambiguous"; 3]);
        assert_eq!(account.memory.postings().len(), 3);
    }
}

/// A camt entry of 120.00. Without `references` it has no details, and else a payment of 60.00 for each.
fn batch(bank_reference: &str, references: &[String]) -> String {
    let details = references.iter().map(|it| {
        format!("<TxDtls><Amt Ccy='EUR'>60</Amt><RmtInf><Ustrd>{it}</Ustrd></RmtInf></TxDtls>")
    });
    format!(
        "<Ntry><Amt Ccy='EUR'>120</Amt><CdtDbtInd>CRDT</CdtDbtInd><Sts>BOOK</Sts><BookgDt><Dt>2027-03-09</Dt></BookgDt>\
         <AcctSvcrRef>{bank_reference}</AcctSvcrRef><NtryDtls>{}</NtryDtls></Ntry>",
        details.collect::<String>()
    )
}

#[test]
fn a_batch_is_found_as_single_entries_beside_a_new_wire() {
    for is_batch_first in [true, false] {
        let (mut account, mut download) = (Account::new(), Account::new());
        let references = account.memory.references();
        let singles = [(60, "NTRFNONREF//B1001", "#7"), (60, "NTRFNONREF//B1001", "#10")];
        let batch = batch("B1001", &references[..2]);
        let files = if is_batch_first {
            let all = [singles[0], singles[1], (60, "NTRFNONREF//B1002", "#88")];
            [account.camt(Some(120), &[batch]), download.statement(9, &all)]
        } else {
            let all = [batch, invoice("CRDT", "", "#88")];
            [account.statement(9, &singles), download.camt(Some(180), &all)]
        };
        for file in &files {
            account.read(file, &[]);
        }
        assert_eq!(account.memory.postings().len(), 3);
    }
}

#[test]
fn a_notification_itemises_an_entry_by_a_short_reference_only_on_its_day() {
    for (own, day, count) in [("7", "03-09", 2), ("8", "03-09", 0), ("7", "03-08", 0)] {
        let mut account = Account::new();
        let references = account.memory.references();
        let notice = account.camt(None, &[batch(own, &references[..2])]).replace("03-09", day);
        let [notice, statement] = [notice, account.camt(Some(120), &[batch("7", &[])])]
            .map(|text| File { name: text.len().to_string(), text, ..File::default() });
        let (report, is_ok) = account.memory.reconcile(&[&notice, &statement]).unwrap();
        assert_eq!((account.memory.postings().len(), is_ok), (count, count > 0), "{report}");
    }
}

#[test]
fn a_wire_that_is_reversed_is_never_spendable() {
    let wires = |text| {
        ["CRDT", "DBIT", "CRDT"]
            .map(|side| invoice(side, if side == "DBIT" { "RRTN" } else { "" }, text))
    };
    for point in 0..20 {
        let mut account = Account::new();
        let text =
            account.camt(Some(60), &wires("@")).replace('@', &account.memory.references()[0]);
        account.memory.kill_next(point);
        account.memory.reconcile(&[&File { text: text.clone(), ..Default::default() }]);
        account.read(&text, &[]);
        assert_eq!(account.booked(), "c-7 60");
    }
    let mut unproven = Account::new();
    unproven.read_camt(Some(60), &wires("C-7"), &["proposed"]);

    // Nothing marks this debit as a reversal.
    let mut unmarked = Account::new();
    let entries = [(60, WIRE, "#7"), (100, WIRE, "#88"), (-60, WIRE, "Correction")];
    let findings = unmarked.state(9, &entries, &["not_booked", "proposed"]);
    assert!(unmarked.memory.settle(id(&findings[1]), &[id(&findings[0]).to_owned()], None));
    unmarked.state(10, &[], &[]);
    assert_eq!(unmarked.booked(), "c-88 100");

    let mut reduced = Account::new();
    reduced.state(9, &[(60, WIRE, "#7"), (-58, WIRE, "#7")], &["not_booked", "ambiguous"]);
}

#[test]
fn a_notified_reversal_takes_the_wire_back_once() {
    let mut account = Account::new();
    account.state(8, &[(60, WIRE, "#7")], &[]);
    let reversal = [invoice("DBIT", "RRTN", "#7")];
    for sum in [None, None, Some(-60)] {
        account.read_camt(sum, &reversal, &[]);
        assert_eq!(account.booked(), "c-7 60, c-7 -60");
    }
}

#[test]
fn a_notified_wire_is_credited_once_and_listed_if_a_later_statement_lacks_it() {
    let mut account = Account::new();
    account.state(8, &[], &[]);
    let wire = invoice("CRDT", "", "#7");
    for entry in [wire.clone(), wire.replace(">60<", ">58<"), wire.replace("INVOICE-1", "INVOI")] {
        account.read_camt(None, &[entry], &[]);
    }
    account.state(10, &[], &["only_in_books"]);
    assert_eq!(account.booked(), "c-7 60");
}

#[test]
fn a_notification_does_not_credit_the_payments_of_a_sum_that_is_booked() {
    let mut account = Account::new();
    let sum = account.statement(8, &[(120, "NTRFNONREF//B1001", "")]);
    account.accept(&sum, &[]);
    let second =
        "<TxDtls><Amt Ccy='EUR'>60</Amt><RmtInf><Ustrd>#88</Ustrd></RmtInf></TxDtls></NtryDtls>";
    let batch = invoice("CRDT", "", "#7")
        .replace(">60<", ">120<")
        .replace("<TxDtls>", "<TxDtls><Amt Ccy='EUR'>60</Amt>");
    account.read_camt(None, &[batch.replace("</NtryDtls>", second)], &[]);
    assert_eq!(account.booked(), "suspense 120");
}

#[test]
fn a_notification_with_a_wrong_day_is_still_the_statements_wire() {
    for is_first in [true, false] {
        let mut account = Account::new();
        account.memory.begin_day("2027-03-25");
        let notice = account.camt(None, &[invoice("CRDT", "", "#7")]).replace("03-09", "03-25");
        let mut files = [notice, account.statement(9, &[(60, WIRE, "166?20#7?31DE02")])];
        files.rotate_left(usize::from(!is_first));
        for file in &files {
            account.read(file, &[]);
        }
        assert_eq!(account.booked(), "c-7 60");
    }
}

#[test]
fn notified_wires_count_against_the_balance_and_against_an_entry_of_their_sum() {
    let other =
        invoice("CRDT", "", "#88").replace(">60<", ">70<").replace("INVOICE-1", "INVOICE-2");
    for (day, amount, expected) in
        [(9, 130, &["ambiguous"][..]), (10, 125, &["not_booked", "only_in_books", "only_in_books"])]
    {
        let mut account = Account::new();
        account.state(8, &[], &[]);
        account.read_camt(None, &[invoice("CRDT", "", "#7"), other.clone()], &[]);
        account.state(day, &[(amount, WIRE, "166?20#7?31DE02")], expected);
        assert_eq!(account.booked(), "c-7 60, c-88 70");
    }
}

#[test]
fn a_credit_that_may_be_an_unmarked_return_goes_to_no_other_customer() {
    let mut account = Account::new();
    let order = account.pay("a,400", false).remove(0);
    account.state(10, &[(-400, &format!("NTRF{}", values(&order, "<EndToEndId>")[0]), "")], &[]);
    account.state(11, &[(390, WIRE, &format!("166?20RETOURE #7?31{PAYEE}"))], &["ambiguous"]);
    let quoted = format!("NTRF{}", values(&order, "<EndToEndId>")[0]);
    let stranger = account.statement(12, &[(400, &quoted, "166?31DE02500105170137075030")]);
    assert!(account.run(&stranger).0["proposals"].is_string());
    assert_eq!(account.booked(), "seller -400");
}

#[test]
fn a_debit_whose_payee_or_code_speaks_against_the_rest_is_not_booked() {
    let mut account = Account::new();
    let order = account.pay("a,400 b,70", false).remove(0);
    let quoted = format!("NTRF{}", values(&order, "<EndToEndId>")[0]);
    let drawn = format!("105?31{PAYEE}");
    let entries = [(-400, &*quoted, "116?31DE02500105170137075030"), (-70, "NDDTNONREF", &*drawn)];
    account.state(10, &entries, &["proposed", "ambiguous"]);
    assert_eq!(account.booked(), "");
}

#[test]
fn an_orders_status_holds_for_no_payment_that_its_counts_exclude() {
    for (code, reason, counted) in [
        ("RJCT", "AC01", &["RJCT", "ACSP"][..]),
        ("ACSC", "", &["ACSC", "PDNG"]),
        ("ACSC", "", &["ACSC"]),
    ] {
        let mut account = Account::new();
        let order = account.pay("a,7 b,9", false).remove(0);
        let counts = counted.iter().map(|it| {
            format!(
                "<NbOfTxsPerSts><DtldNbOfTxs>1</DtldNbOfTxs><DtldSts>{it}</DtldSts></NbOfTxsPerSts>"
            )
        });
        let end = counts.collect::<String>() + "</OrgnlGrpInfAndSts>";
        account.read(
            &status(&order, code, reason).replace("</OrgnlGrpInfAndSts>", &end),
            &["different"; 2],
        );
        assert_eq!(account.memory.held(), 1_600);
    }
}

/// A status report with one line.
fn about_payment(order: &str, group: &str, line: &str) -> String {
    let block =
        format!("<OrgnlPmtInfAndSts><TxInfAndSts>{line}</TxInfAndSts></OrgnlPmtInfAndSts></Cstmr");
    let id = format!("<OrgnlEndToEndId>{}</OrgnlEndToEndId>", values(order, "<EndToEndId>")[0]);
    status(order, group, "").replace("</Cstmr", &block.replace('@', &id))
}

#[test]
fn a_hold_is_released_only_if_no_copy_of_its_order_can_be_paid() {
    let rejected = |reason: &str| {
        format!("@<TxSts>RJCT</TxSts><StsRsnInf><Rsn><Cd>{reason}</Cd></Rsn></StsRsnInf>")
    };
    let other_amount = "<OrgnlTxRef><Amt><InstdAmt Ccy='EUR'>8</InstdAmt></Amt></OrgnlTxRef>";
    for (before, group, line, listed, held) in [
        ("RCVD", "PART", rejected("AC04"), 0, 900),
        ("ACSP", "PART", rejected("AC04"), 1, 1_600),
        ("ACSP", "RJCT", rejected("DT01"), 2, 1_600),
        ("RCVD", "RJCT", rejected("AM04"), 2, 1_600),
        ("RCVD", "PART", rejected("AC04") + other_amount, 1, 1_600),
        ("RCVD", "ACSC", rejected("AC04").replace('@', ""), 2, 1_600),
        ("RCVD", "ACSC", rejected("AC04"), 2, 1_600),
        ("RCVD", "RVNM", "@<TxSts>ACTC</TxSts>".into(), 2, 1_600),
        ("RCVD", "RVCM", "@<TxSts>RVNM</TxSts>".into(), 1, 1_600),
        ("RCVD", "ACCP", "@<TxSts>ZZZZ</TxSts>".into(), 1, 1_600),
        ("RCVD", "PART", String::new(), 2, 1_600),
        ("RCVD", "ACCP", String::new(), 0, 1_600),
    ] {
        let mut account = Account::new();
        let order = account.pay("a,7 b,9", false).remove(0);
        account.read(&status(&order, before, ""), &[]);
        account.read(&about_payment(&order, group, &line), &vec!["different"; listed]);
        assert_eq!(account.memory.held(), held, "{group} {line}");
        // It stays listed without the report.
        let empty = format!(":25:{IBAN}\n:60F:C270310EUR20000,\n:62F:C270310EUR20000,");
        account.read(&empty, &vec!["different"; listed]);
    }
}

#[test]
fn an_acceptance_of_a_rejected_payout_is_listed_until_a_person_confirms_the_rejection() {
    let mut account = Account::new();
    let order = account.pay("a,7", false).remove(0);
    account.read(&status(&order, "PDNG", ""), &[]);
    assert!(account.pay("a,7", true).is_empty(), "the bank has it");
    account.read(&status(&order, "RJCT", "AC02"), &[]);
    let findings = account.read(&status(&order, "ACSP", ""), &["different"]);
    assert!(account.memory.settle(id(&findings[0]), &[], None));
    account.read(&status(&order, "ACSP", ""), &[]);
}

#[test]
fn a_return_needs_the_payouts_reference_and_its_amount() {
    let mut account = Account::new();
    let order = account.pay("a,400", false).remove(0);
    let quoted = format!("NTRF{}", values(&order, "<EndToEndId>")[0]);
    let findings =
        account.state(10, &[(-400, &quoted, ""), (3, &quoted, "Refund")], &["different"]);
    assert!(account.memory.settle(id(&findings[0]), &[], Some("fees")));
    account.state(11, &[(388, &quoted, "/RTRN/AC04/CHGS/EUR12,/")], &[]);
    assert_eq!(account.booked(), "seller -400, fees 3, seller 388");
}
