//! Writes a payment order as pain.001. The same order always gives the same bytes.

use client::Currency;
use quick_xml::escape::escape;

use super::order::{Order, Party, Payout};
use crate::profile::PayoutFormat;

pub(super) fn write(
    reference: &str,
    order: &Order,
    payouts: &[Payout],
    currency: Currency,
) -> String {
    let Order { created, date, debtor, .. } = order;
    let (version, bic_tag, date) = match order.format {
        PayoutFormat::V03 => ("03", "BIC", date.to_string()),
        PayoutFormat::V09 => ("09", "BICFI", format!("<Dt>{date}</Dt>")),
    };
    let is_sepa = currency.code() == "EUR"
        && debtor.has_iban()
        && payouts.iter().all(|it| it.terms.payee.has_iban());
    let (service, charges) = if is_sepa {
        ("<PmtTpInf><SvcLvl><Cd>SEPA</Cd></SvcLvl></PmtTpInf>", "SLEV")
    } else {
        ("", "SHAR")
    };
    let (count, sum) =
        (payouts.len(), currency.display(payouts.iter().map(|it| it.terms.amount).sum()));
    let (holder, account) = (escape(&debtor.name), account(debtor));
    let agent = match debtor.bic.as_str() {
        "" => element("Othr/Id", "NOTPROVIDED"),
        bic => element(bic_tag, bic),
    };
    let payments: String = payouts.iter().map(|it| payment(it, bic_tag, currency)).collect();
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
      <Dbtr><Nm>{holder}</Nm></Dbtr>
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

fn payment(Payout { reference, terms, .. }: &Payout, bic_tag: &str, currency: Currency) -> String {
    let (amount, payee) = (currency.display(terms.amount), &terms.payee);
    let agent = element(&format!("CdtrAgt/FinInstnId/{bic_tag}"), &payee.bic);
    let (name, account, memo) =
        (escape(&payee.name), account(payee), element("RmtInf/Ustrd", &terms.memo));
    format!(
        r#"
      <CdtTrfTxInf>
        <PmtId><InstrId>{reference}</InstrId><EndToEndId>{reference}</EndToEndId></PmtId>
        <Amt><InstdAmt Ccy="{currency}">{amount}</InstdAmt></Amt>
        {agent}
        <Cdtr><Nm>{name}</Nm></Cdtr>
        <CdtrAcct>{account}</CdtrAcct>
        {memo}
      </CdtTrfTxInf>"#
    )
}

fn account(party: &Party) -> String {
    element(if party.has_iban() { "Id/IBAN" } else { "Id/Othr/Id" }, &party.account)
}

/// Nested elements around a text, or nothing if it is empty.
fn element(path: &str, text: &str) -> String {
    let tags = path.rsplit('/').filter(|_| !text.is_empty());
    tags.fold(escape(text).into_owned(), |inner, tag| format!("<{tag}>{inner}</{tag}>"))
}
