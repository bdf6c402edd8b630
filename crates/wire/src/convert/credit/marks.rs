//! The names of marks, and their amendments.

use ledger::{Child, Sequence};
use products::credit::line::{Mark, Record};
use products::credit::order::{
    AMENDMENT_REASON_BYTES_MAX, Action, Amendment, Dated, mark_id, read_mark_id,
};

use super::requests::{LineRequest, act};
use super::{LineId, LineView};
use crate::convert::{Intent, Refusal, TenantContext, invalid};
use crate::proto::v1;

const MARKS: &str = "/marks/";

impl LineId {
    pub fn mark_name(&self, id: impl std::fmt::Display) -> String {
        format!("{self}{MARKS}{id}")
    }

    pub fn read_mark(name: &str, context: TenantContext<'_>) -> Result<(Self, Sequence), Refusal> {
        let parts = name.rsplit_once(MARKS).and_then(|(line, id)| Some((line, read_mark_id(id)?)));
        let (line, mark) = parts.ok_or_else(|| super::names::malformed(name, "/marks/mk_…"))?;
        Ok((Self::read(line, context)?, mark))
    }
}

impl LineRequest for v1::AmendCreditMarkRequest {
    fn read(&self, context: TenantContext<'_>) -> Result<Intent, Refusal> {
        let (line, mark) = LineId::read_mark(&self.name, context)?;
        act(&self.idempotency_key, &line, context, |read| {
            if !(1..=AMENDMENT_REASON_BYTES_MAX).contains(&self.reason.len()) {
                read.fields.wrong("reason", invalid::length(&self.reason, "1 to 256"));
            } else if self.reason.chars().any(char::is_control) {
                read.fields.wrong("reason", "has a control character; send one line of text");
            }
            let amount = self.amount.as_ref().and_then(|it| read.money("amount", Some(it)));
            Some(Action::AmendMark { mark, amount, reason: self.reason.clone() })
        })
    }
}

impl LineView {
    /// An entry of the credit record, with its newest amendment. `amendments` must be newest first.
    pub fn amended_mark(&self, child: &Child, amendments: &[Child]) -> Option<v1::CreditMark> {
        let marked = Dated::read(&child.value)?;
        let mut shown = self.mark(child)?;
        shown.name = self.id.mark_name(mark_id(child.sequence));
        if let Record::Credit(Mark::Amended(amendment)) = marked.record {
            shown.reason = std::mem::take(&mut shown.decision_id);
            if let Amendment::Mark { mark, .. } = amendment {
                shown.amends = self.id.mark_name(mark_id(mark));
            }
        }
        for Dated { record, decision, .. } in
            amendments.iter().filter_map(|it| Dated::read(&it.value))
        {
            if let Record::Credit(Mark::Amended(amendment)) = record
                && amendment.amends(child.sequence, &marked)
            {
                let amount = amendment.amount();
                shown.corrected_amount = amount.and_then(|it| self.money(it));
                (shown.is_withdrawn, shown.reason) = (amount.is_none(), decision);
                break;
            }
        }
        Some(shown)
    }
}
