//! pain.002: the bank's answer to a payment order.

use super::fields::Fault;
use super::xml::Element;
use crate::day::Day;
use crate::text::{clip, tidy};

/// Each payment repeats the reason of its order.
const REASON_BYTES_MAX: usize = 500;

#[derive(Debug, PartialEq, Eq)]
pub struct StatusReport {
    pub created: Option<Day>,
    /// The status of the order as a whole. It applies to the payments that are not listed.
    pub order: Status,
    pub payments: Vec<Status>,
}

#[derive(Debug, PartialEq, Eq)]
pub struct Status {
    pub line: u64,
    pub reference: String,
    /// Such as `RJCT`. Empty if the file gives none.
    pub code: String,
    pub reason: String,
    /// Whether the reason is about this payment, and not about the whole file.
    has_own_reason: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    Pending,
    /// The bank has the order, and means to pay it.
    Accepted,
    Settled,
    Rejected,
    /// The bank may have rejected a second copy, and may well pay the first.
    Duplicate,
}

impl Status {
    /// `is_accepted` says that the bank has accepted a copy of the order.
    pub(crate) fn verdict(&self, is_accepted: bool) -> Verdict {
        match self.code.as_str() {
            "RJCT" if self.may_concern_a_copy(is_accepted) => Verdict::Duplicate,
            "RJCT" | "CANC" => Verdict::Rejected,
            "ACSC" | "ACCC" => Verdict::Settled,
            "ACCP" | "ACSP" | "ACWC" | "PART" => Verdict::Accepted,
            _ => Verdict::Pending,
        }
    }

    fn may_concern_a_copy(&self, is_accepted: bool) -> bool {
        const CODES: [&str; 7] = ["AM05", "DU01", "DU02", "DU03", "DU04", "DU05", "RF01"];
        const STEMS: [&str; 13] = [
            "DUPL",
            "UNIQUE",
            "TWICE",
            "DOUBL",
            "DOPPEL",
            "DUBBEL",
            "DUBLET",
            "EINDEUTIG",
            "ALREADY",
            "BEREITS",
            "DÉJÀ",
            "DEJA",
            "重复",
        ];
        let reason = self.reason.to_uppercase();
        let words: Vec<_> = reason.split(|c: char| !c.is_alphanumeric()).collect();
        if CODES.iter().any(|it| words.contains(it)) || STEMS.iter().any(|it| reason.contains(it)) {
            return true;
        }
        // No list of words knows every bank. So a whole file is rejected for good only with a code that says why, such as
        // AC01. Once a copy is accepted, only a lack of funds still stops that one.
        let is_telling = |word: &&str| {
            matches!(word.as_bytes(), [b'A'..=b'Z', b'A'..=b'Z', b'0'..=b'9', b'0'..=b'9'])
                && !word.starts_with("MS")
        };
        match (self.has_own_reason, is_accepted) {
            (true, _) => false,
            (false, true) => !words.contains(&"AM04"),
            (false, false) => !reason.is_empty() && !words.iter().any(is_telling),
        }
    }
}

pub(super) fn read(report: Element<'_>) -> Result<StatusReport, Fault> {
    let reason = |it: Element<'_>| {
        clip(&it.text(&["StsRsnInf/Rsn", "StsRsnInf/AddtlInf"]), REASON_BYTES_MAX).to_owned()
    };
    let code = |it: Element<'_>, tag| it.find(tag).map(|it| clip(&it.content(), 35).to_owned());
    let group = report.need("OrgnlGrpInfAndSts")?;
    let (group_code, group_reason) = (code(group, "GrpSts").unwrap_or_default(), reason(group));
    let mut order = Status {
        line: group.line(),
        reference: group.need("OrgnlMsgId")?.content(),
        code: group_code.clone(),
        reason: group_reason.clone(),
        has_own_reason: false,
    };
    let (blocks, mut payments) = (report.all("OrgnlPmtInfAndSts"), Vec::new());
    for &block in &blocks {
        let block_code = code(block, "PmtInfSts").unwrap_or_else(|| group_code.clone());
        let block_reason = tidy(&format!("{} {group_reason}", reason(block)));
        for it in block.all("TxInfAndSts") {
            let reference = it.need("OrgnlEndToEndId").or_else(|_| it.need("OrgnlInstrId"))?;
            payments.push(Status {
                line: it.line(),
                reference: reference.content(),
                code: code(it, "TxSts").unwrap_or_else(|| block_code.clone()),
                reason: tidy(&format!("{} {block_reason}", reason(it))),
                has_own_reason: !reason(it).is_empty() || block_code != "RJCT",
            });
        }
        // Our orders have one block, so its status is the order's.
        if blocks.len() == 1 && order.code != "PART" {
            (order.code, order.reason) = (block_code, block_reason);
        }
    }
    let created = Day::parse(&report.text(&["GrpHdr/CreDtTm"])).ok();
    Ok(StatusReport { created, order, payments })
}
