use std::path::Path;

use encoding_rs::{GB18030, WINDOWS_1252};

use super::Verdict;
use super::file::{Content, parse};
use crate::statement::Statement;

const MT940: &str = ":20:X\n:25:123\n:28C:7/1\n:60F:D251231EUR1,\n\
    :61:2512310102CR12,5NTRFNONREF//B1\n:86:166?00GUTSCHRIFT?20SVWZ+Miete für 12\n:20:00?31DE02?32Café\n\
    :61:260102RC0,50NMSCA7\n:62F:C260102EUR11,\n-";

const BILL: &str = "交易时间,商户号,微信订单号,商户订单号,交易状态,货币种类,应结订单金额,微信退款单号,商户退款单号,退款金额,商品名称,商户数据包,手续费\n\
    `2026-01-02 10:00:00,`19,`42,`A1,`SUCCESS,`CNY,`10.00,`0,`0,`0.00,`茶,`,`0.06000\n\
    `2026-01-02 11:00:00,`19,`42,`A1,`REFUND,`CNY,`0.00,`50,`R1,`5.00,`茶,`,`-0.03000\n\
    总交易单数,应结订单总金额,退款总金额,手续费总金额\n`2,`10.00,`5.00,`0.03\n";

const NOTIFICATION: &str = r#"<?xml version="1.0" encoding="UTF-8"?>
<Document><Ntfctn><Acct><Id><IBAN>X</IBAN></Id></Acct>
<Ntry><Amt Ccy="EUR">3.00</Amt><CdtDbtInd>CRDT</CdtDbtInd><Sts>BOOK</Sts><BookgDt><Dt>2026-01-02</Dt></BookgDt>
<NtryDtls><TxDtls><Amt Ccy="EUR">1</Amt><RmtInf><Ustrd>Café &amp; Co</Ustrd></RmtInf></TxDtls>
<TxDtls><Amt Ccy="EUR">2.000</Amt></TxDtls></NtryDtls></Ntry>
<Ntry><Amt Ccy="EUR">9.00</Amt><Sts><Cd>PDNG</Cd></Sts></Ntry></Ntfctn></Document>"#;

/// Also checks that other line ends and encodings give the same result.
fn read(text: &str) -> Result<Content, String> {
    let read_as =
        |bytes: &[u8], named| parse("f", bytes, named).map_err(|why| why.message().to_owned());
    let read = |bytes: &[u8]| read_as(bytes, None);
    let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
    let legacy = if text.contains('交') { GB18030 } else { WINDOWS_1252 };
    let (expected, marked) = (read(text.as_bytes()), format!("\u{feff}{text}"));
    for variant in [
        text.replace('\n', "\r\n").into_bytes(),
        text.replace('\n', "\r").into_bytes(),
        marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        marked.into_bytes(),
    ] {
        assert_eq!(read(&variant), expected);
    }
    let declared = text.replace("UTF-8", "ISO-8859-1");
    assert_eq!(read_as(&legacy.encode(&declared).0, Some(legacy)), expected);
    expected
}

fn statement(text: &str) -> Statement {
    read(text).unwrap().statements.remove(0)
}

#[test]
fn each_format_gives_signed_entries() {
    let amounts = |text| statement(text).entries.iter().map(|it| it.amount).collect::<Vec<_>>();
    assert_eq!(amounts(MT940), [1_250, -50]);
    assert_eq!(amounts(BILL), [1_000, -6, -500, 3]);
    assert_eq!(amounts(NOTIFICATION), [300]);
    let wire = &statement(MT940).entries[0];
    assert_eq!(
        [&wire.date().to_string(), &wire.bank_reference, &wire.party, &wire.text],
        ["2026-01-02", "B1", "Café", "GUTSCHRIFT SVWZ+Miete für 12:20:00"]
    );
    assert_eq!(statement(NOTIFICATION).entries[0].parts[0].text, "Café & Co");
}

#[test]
fn a_declaration_outranks_the_flag_and_nothing_is_guessed() {
    let western = |text: &str| WINDOWS_1252.encode(text).0.into_owned();
    let expected = read(NOTIFICATION).ok();
    for bytes in [
        NOTIFICATION.into(),
        format!(" {NOTIFICATION}").replace("UTF-8", "utf-16").into_bytes(),
        western(&NOTIFICATION.replace("UTF-8", "ISO-8859-1")),
    ] {
        assert_eq!(parse("f", &bytes, Some(GB18030)).ok(), expected);
    }
    for (bytes, line, remedy) in [
        (western(MT940), 6, "--encoding windows-1252"),
        (GB18030.encode(BILL).0.into_owned(), 1, "--encoding gb18030"),
        (western(NOTIFICATION), 4, "XML declaration"),
    ] {
        let refused = parse("f", &bytes, None).unwrap_err();
        assert_eq!(refused.message(), format!("f, line {line}: the text is not UTF-8"));
        assert!(refused.hint().unwrap().contains(remedy), "{refused}");
    }
}

#[test]
fn ordinary_deviations_are_read() {
    for (from, to) in [("CR12,5N", "CR12,5 N"), ("CR12,5N", "CR\n12,5N"), ("CR12,5N", "CR12,5\nN")]
    {
        assert_eq!(statement(&MT940.replace(from, to)).entries[0].amount, 1_250, "{to}");
    }
    let balance = |code: &str, amount: u8| {
        format!(
            "<Bal><Tp><CdOrPrtry><Cd>{code}</Cd></CdOrPrtry></Tp><Amt Ccy='EUR'>{amount}</Amt><CdtDbtInd>CRDT</CdtDbtInd><Dt><Dt>2026-01-02</Dt></Dt></Bal>"
        )
    };
    for (kind, balances, expected) in [
        ("Rpt", balance("PRCD", 1) + &balance("ITBD", 4), Some([100, 400])),
        ("Rpt", balance("ITBD", 4), None),
        ("Stmt", balance("CLBD", 4), Some([100, 400])),
        ("Stmt", balance("OPAV", 1) + &balance("CLAV", 9), None),
    ] {
        let text =
            NOTIFICATION.replace("Ntfctn", kind).replace("</Acct>", &format!("</Acct>{balances}"));
        assert_eq!(
            statement(&text).balances.map(|both| both.map(|it| it.amount)),
            expected,
            "{text}"
        );
    }
    let partly_listed =
        statement(&NOTIFICATION.replace("<TxDtls><Amt Ccy=\"EUR\">2.000</Amt></TxDtls>", ""));
    assert_eq!(partly_listed.entries[0].parts[0].amount, 100);
}

#[test]
fn a_first_statement_opens_on_the_day_of_its_first_entry() {
    let [opening, _] = statement(&MT940.replace("D251231", "D000000")).balances.unwrap();
    assert_eq!(opening.date.to_string(), "2026-01-02");
}

#[test]
fn a_file_may_have_several_documents() {
    let report = "<Document><CstmrPmtStsRpt><OrgnlGrpInfAndSts><OrgnlMsgId>A</OrgnlMsgId><GrpSts>ACCP</GrpSts></OrgnlGrpInfAndSts>\
        <OrgnlPmtInfAndSts><TxInfAndSts/></OrgnlPmtInfAndSts></CstmrPmtStsRpt></Document>";
    let text = format!("{NOTIFICATION}\n\n{NOTIFICATION}{report}\n{report}\n");
    let Content { statements, statuses } = read(&text).unwrap();
    assert_eq!(Vec::from_iter(statements.iter().map(|it| it.entries[0].line)), [3, 10]);
    assert_eq!(Vec::from_iter(statuses.iter().map(|it| it.payments[0].line)), [13, 14]);
    for rest in ["<Document><Ntfctn>", "<Other></Other>"] {
        let error = read(&format!("{text}{rest}")).unwrap_err();
        assert!(error.starts_with("f, line 15: "), "{error}");
    }
}

#[test]
fn a_long_run_of_text_tags_is_read() {
    let text = MT940.replace(":62F:", &format!("{}:62F:", ":86:word\n".repeat(100_000)));
    let all = parse("f", text.as_bytes(), None).unwrap().statements;
    assert_eq!(all[0].entries[1].text.len(), 499_999);
}

#[test]
fn a_bad_file_is_refused_with_its_line_and_cause() {
    let deep = format!("{}{}", "<a>".repeat(70), "</a>".repeat(70));
    for (text, from, to, expected) in [
        (MT940, "12,5", "12,6", "9: the closing balance is 11.00"),
        (MT940, "12,5", "12,501", "5: `12.501` is too large, or has more decimals"),
        (MT940, ":62F:", "", "10: the file ends before"),
        (MT940, "0102CR", "1302CR", "5: `2512311302CR"),
        (BILL, "`2,", "`3,", "5: 总交易单数 is 3"),
        (BILL, "0.06000", "0.07000", "5: 手续费总金额 is 0.03"),
        (BILL, "总交易单数", "", "5: the bill does not end"),
        (MT940, "C260102EUR", "C000000EUR", "9: `000000` is not a date"),
        (NOTIFICATION, "3.00", "-3.00", "3: `-3.00` is not an amount"),
        (NOTIFICATION, "<Document>", "<!DOCTYPE a [<!ENTITY b 'c'>]><Document>", "2: a DOCTYPE"),
        (NOTIFICATION, "&amp;", "&b;", "4: the XML is malformed"),
        (NOTIFICATION, "&amp;", &deep, "4: elements are nested more than 64 deep"),
        (NOTIFICATION, "</Document>", "", "6: the XML ends too early"),
    ] {
        let error = read(&text.replace(from, to)).unwrap_err();
        assert!(error.starts_with(&format!("f, line {expected}")), "{error}");
    }
}

#[test]
#[ignore = "needs bank/ in PAYCORE_TEST_DATA; run by `make ignored`"]
fn real_data_is_read_or_refused_for_its_own_fault() {
    let folder = Path::new(&std::env::var_os("PAYCORE_TEST_DATA").unwrap()).join("bank");
    let sample = |name: &str| read(&std::fs::read_to_string(folder.join(name)).unwrap());
    for (name, entries) in [
        ("camt053-v02-ing.xml", 9),
        ("camt053-v02-nordea.xml", 6),
        ("camt053-v02-two-statements.xml", 2),
        ("camt054-v04-postfinance-returns.xml", 1),
        ("camt054-v08.xml", 1),
        ("mt940-asn.sta", 8),
        ("mt940-citi.sta", 5),
        ("mt940-german-sepa.sta", 97),
        ("mt940-mbank.sta", 3),
        ("wechatpay-trade-bill.csv", 45 + 8),
    ] {
        let all = sample(name).unwrap().statements;
        assert_eq!(all.iter().map(|it| it.entries.len()).sum::<usize>(), entries, "{name}");
    }
    for (name, fault) in [
        ("camt053-v02-five-decimals.xml", "is 27.05, but the opening balance of 18.15"),
        ("camt053-v02-goldman-us.xml", "in `EUR`, but the account is in USD"),
        ("camt053-v04-postfinance.xml", "entries of 4656.02 give 216649.21"),
        ("camt053-v08.xml", "in `SEK`, but the account is in EUR"),
        ("mt940-abnamro.sta", "is 876.84, but the opening balance of 3236.28"),
    ] {
        let error = sample(name).unwrap_err();
        assert!(error.contains(fault), "{name}: {error}");
    }
    let copy = Verdict::Unclear("the bank may have refused only a second copy");
    for (name, verdict) in [
        ("pain002-goldman-accepted.xml", Verdict::Pending),
        ("pain002-nordea-group-rejected.xml", copy),
        ("pain002-nordea-payment-rejected.xml", copy),
    ] {
        let report = sample(name).unwrap().statuses.remove(0);
        assert_eq!(report.payments.first().unwrap_or(&report.order).verdict(), verdict, "{name}");
    }
}
