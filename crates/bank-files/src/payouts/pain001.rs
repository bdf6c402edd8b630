//! Writes a payment order as pain.001. The same order always gives the same bytes.

use client::Currency;
use quick_xml::escape::escape;

use super::order::{Details, Order, Payout};
use super::party::{Address, Party};
use super::{remittance, sepa};
use crate::profile::PayoutFormat;

pub(super) fn write(
    reference: &str,
    order: &Order,
    payouts: &[(&Payout, Details)],
    currency: Currency,
) -> String {
    let Order { created, date, debtor, .. } = order;
    let (version, bic_tag, date) = match order.format {
        PayoutFormat::V03 => ("03", "BIC", date.to_string()),
        PayoutFormat::V09 => ("09", "BICFI", format!("<Dt>{date}</Dt>")),
    };
    let is_sepa = order.is_sepa.unwrap_or_else(|| {
        currency.code() == "EUR"
            && debtor.has_iban()
            && payouts.iter().all(|(_, it)| it.payee.has_iban())
    });
    let text = |text: &str, chars_max| match order.is_sepa {
        Some(true) => sepa::latin(text, chars_max),
        _ => text.to_owned(),
    };
    let (service, charges) = if is_sepa {
        ("<PmtTpInf><SvcLvl><Cd>SEPA</Cd></SvcLvl></PmtTpInf>", "SLEV")
    } else {
        ("", "SHAR")
    };
    let (count, sum) =
        (payouts.len(), currency.display(payouts.iter().map(|(it, _)| it.terms.amount).sum()));
    let (holder, account) = (escape(text(&debtor.name, 70)), account(debtor));
    let address = address(debtor, &text);
    let agent = match debtor.bic.as_str() {
        "" => element("Othr/Id", "NOTPROVIDED"),
        bic => element(bic_tag, bic),
    };
    let payments: String = payouts.iter().map(|it| payment(it, bic_tag, currency, &text)).collect();
    let xml = format!(
        r#"<?xml version="1.0" encoding="UTF-8"?>
<Document xmlns="urn:iso:std:iso:20022:tech:xsd:pain.001.001.{version}">
  <CstmrCdtTrfInitn>
    <GrpHdr>
      <MsgId>{reference}</MsgId>
      <CreDtTm>{created}</CreDtTm>
      <NbOfTxs>{count}</NbOfTxs>
      <CtrlSum>{sum}</CtrlSum>
      <InitgPty><Nm>{holder}</Nm></InitgPty>
    </GrpHdr>
    <PmtInf>
      <PmtInfId>{reference}</PmtInfId>
      <PmtMtd>TRF</PmtMtd>
      <NbOfTxs>{count}</NbOfTxs>
      <CtrlSum>{sum}</CtrlSum>
      {service}
      <ReqdExctnDt>{date}</ReqdExctnDt>
      <Dbtr><Nm>{holder}</Nm>{address}</Dbtr>
      <DbtrAcct>{account}</DbtrAcct>
      <DbtrAgt><FinInstnId>{agent}</FinInstnId></DbtrAgt>
      <ChrgBr>{charges}</ChrgBr>{payments}
    </PmtInf>
  </CstmrCdtTrfInitn>
</Document>
"#
    );
    xml.split_inclusive('\n').filter(|line| !line.trim().is_empty()).collect()
}

fn payment(
    (Payout { reference, terms, .. }, Details { payee, memo, reference: quoted }): &(
        &Payout,
        Details,
    ),
    bic_tag: &str,
    currency: Currency,
    text: &dyn Fn(&str, usize) -> String,
) -> String {
    let amount = currency.display(terms.amount);
    let agent = element(&format!("CdtrAgt/FinInstnId/{bic_tag}"), &payee.bic);
    let (name, account) = (escape(text(&payee.name, 70)), account(payee));
    let memo = if quoted.is_empty() {
        element("RmtInf/Ustrd", &text(memo, 140))
    } else {
        let kind = if remittance::is_qr_reference(quoted) {
            "<Prtry>QRR</Prtry>"
        } else {
            "<Cd>SCOR</Cd>"
        };
        let (quoted, memo) = (element("Ref", quoted), element("AddtlRmtInf", &text(memo, 140)));
        format!(
            "<RmtInf><Strd><CdtrRefInf><Tp><CdOrPrtry>{kind}</CdOrPrtry></Tp>{quoted}</CdtrRefInf>{memo}</Strd></RmtInf>"
        )
    };
    let address = address(payee, text);
    format!(
        r#"
      <CdtTrfTxInf>
        <PmtId><InstrId>{reference}</InstrId><EndToEndId>{reference}</EndToEndId></PmtId>
        <Amt><InstdAmt Ccy="{currency}">{amount}</InstdAmt></Amt>
        {agent}
        <Cdtr><Nm>{name}</Nm>{address}</Cdtr>
        <CdtrAcct>{account}</CdtrAcct>
        {memo}
      </CdtTrfTxInf>"#
    )
}

fn address(party: &Party, text: &dyn Fn(&str, usize) -> String) -> String {
    let Some(Address { street, postcode, town, country }) = &party.address else {
        return String::new();
    };
    let fields = [
        ("StrtNm", street, 70),
        ("PstCd", postcode, 16),
        ("TwnNm", town, 35),
        ("Ctry", country, 2),
    ];
    let fields = fields.map(|(tag, value, chars_max)| element(tag, &text(value, chars_max)));
    format!("<PstlAdr>{}</PstlAdr>", fields.concat())
}

fn account(party: &Party) -> String {
    element(if party.has_iban() { "Id/IBAN" } else { "Id/Othr/Id" }, &party.account)
}

/// Nested elements around a text, or nothing if it is empty.
fn element(path: &str, text: &str) -> String {
    let tags = path.rsplit('/').filter(|_| !text.is_empty());
    tags.fold(escape(text).into_owned(), |inner, tag| format!("<{tag}>{inner}</{tag}>"))
}
