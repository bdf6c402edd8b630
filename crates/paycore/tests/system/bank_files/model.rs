//! The files of a bank account in March 2025. Amounts are whole euros.

pub(super) const IBAN: &str = "DE89370400440532013000";

#[derive(Clone)]
pub(super) struct Entry {
    pub(super) day: i64,
    pub(super) amount: i64,
    pub(super) reference: String,
    pub(super) text: String,
}

pub(super) fn entry(day: i64, amount: i64, reference: &str, text: &str) -> Entry {
    Entry { day, amount, reference: reference.to_owned(), text: text.to_owned() }
}

fn money(amount: i64) -> String {
    let side = if amount < 0 { "DBIT" } else { "CRDT" };
    format!("<Amt Ccy='EUR'>{}</Amt><CdtDbtInd>{side}</CdtDbtInd>", amount.abs())
}

fn camt(kind: &str, balances: &str, entries: &[Entry]) -> String {
    let entries = entries.iter().map(|Entry { day, amount, reference, text }| {
        format!(
            "<Ntry>{}<RvslInd>{}</RvslInd><Sts>BOOK</Sts><BookgDt><Dt>2025-03-{day:02}</Dt></BookgDt><NtryDtls><TxDtls>\
             <Refs><EndToEndId>{reference}</EndToEndId></Refs><RmtInf><Ustrd>{text}</Ustrd></RmtInf></TxDtls></NtryDtls></Ntry>\n",
            money(*amount),
            text == "Return"
        )
    });
    let entries: String = entries.collect();
    format!(
        "<Document><{kind}><Acct><Id><IBAN>{IBAN}</IBAN></Id></Acct>{balances}\n{entries}</{kind}></Document>"
    )
}

fn balances(opening: i64, entries: &[Entry]) -> [(i64, i64); 2] {
    let sum: i64 = entries.iter().map(|it| it.amount).sum();
    [(entries[0].day, opening), (entries.last().unwrap().day, opening + sum)]
}

pub(super) fn camt054(entries: &[Entry]) -> String {
    camt("Ntfctn", "", entries)
}

pub(super) fn camt053(opening: i64, entries: &[Entry]) -> String {
    let both = ["OPBD", "CLBD"].into_iter().zip(balances(opening, entries));
    let both = both.map(|(code, (day, amount))| {
        format!("<Bal><Tp><CdOrPrtry><Cd>{code}</Cd></CdOrPrtry></Tp>{}<Dt><Dt>2025-03-{day:02}</Dt></Dt></Bal>", money(amount))
    });
    camt("Stmt", &both.collect::<String>(), entries)
}

pub(super) fn mt940(opening: i64, entries: &[Entry]) -> String {
    let [opening, closing] =
        balances(opening, entries).map(|(day, amount)| format!("C2503{day:02}EUR{amount},"));
    let entries = entries.iter().map(|Entry { day, amount, reference, text }| {
        let side = if *amount < 0 { 'D' } else { 'C' };
        format!(
            ":61:2503{day:02}{side}{},NTRFNONREF\r\n:86:/EREF/{reference}/REMI/{text}\r\n",
            amount.abs()
        )
    });
    format!(
        ":20:1\r\n:25:{IBAN}\r\n:60F:{opening}\r\n{}:62F:{closing}\r\n-",
        entries.collect::<String>()
    )
}

/// A status of one payment or, without one, of the order.
pub(super) fn pain002(order: &str, payment: Option<&str>, code: &str, reason: &str) -> String {
    let reason = format!("<StsRsnInf><Rsn><Cd>{reason}</Cd></Rsn></StsRsnInf>");
    let rest = match payment {
        None => format!("<GrpSts>{code}</GrpSts>{reason}</OrgnlGrpInfAndSts>"),
        Some(id) => format!(
            "</OrgnlGrpInfAndSts><OrgnlPmtInfAndSts><TxInfAndSts><OrgnlEndToEndId>{id}</OrgnlEndToEndId>\
             <TxSts>{code}</TxSts>{reason}</TxInfAndSts></OrgnlPmtInfAndSts>"
        ),
    };
    format!(
        "<Document><CstmrPmtStsRpt><OrgnlGrpInfAndSts><OrgnlMsgId>{order}</OrgnlMsgId>{rest}</CstmrPmtStsRpt></Document>"
    )
}

/// The text after each occurrence of an opening tag.
pub(super) fn values<'a>(xml: &'a str, tag: &str) -> Vec<&'a str> {
    xml.split(tag).skip(1).map(|rest| rest.split('<').next().unwrap()).collect()
}
