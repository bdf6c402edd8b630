//! The policy's answer to an application.

use ledger::{Order, Present, SubKind};

use super::{Body, Policy, Reason, State};
use crate::credit::order::OtherLines;
use crate::customer::{self, wallet};
use crate::person::{self, Standing};
use crate::score::{self, Zone};
use crate::tables::CreditProduct;

const HOUR_MS: u64 = 60 * 60 * 1_000;

fn those(reasons: impl IntoIterator<Item = (bool, Reason)>) -> Vec<Reason> {
    reasons.into_iter().filter_map(|(applies, reason)| applies.then_some(reason)).collect()
}

impl Body {
    /// Sets the state, the reasons and the limit. A refusal lists every reason that applies.
    pub(super) fn assess(&mut self, order: &Order, present: Present<'_>) {
        let Present { directory, now, .. } = present;
        let options = CreditProduct::at(directory, &self.product, now);
        let Some(((policy, version), options)) =
            CreditProduct::policy_at(directory, &self.product, now).zip(options)
        else {
            (self.state, self.reasons) = (State::Refused, vec![Reason::NotOffered]);
            return;
        };
        self.table_version = version;
        let lines = OtherLines::of(order, self.account, present);
        let room = options.exposure_cap.unwrap_or(u64::MAX).saturating_sub(lines.exposure());
        let score = present.open_order(score::record_id(order.tenant, self.account));
        let score = score.and_then(|record| score::Body::read(&record.body));
        let supported = score.as_ref().map(|it| policy.limit(it.score, self.turnover));

        self.reasons = self.failed_requirements(&policy, order, present);
        self.reasons.extend(self.other_records(&lines, score.as_ref(), order, present));
        self.reasons.extend(those([
            (supported == Some(None), Reason::ScoreTooLow),
            (room < policy.limit_min_minor, Reason::ExposureCap),
        ]));
        if !self.reasons.is_empty() {
            self.state = State::Refused;
            return;
        }

        let (supported, wanted) = (supported.flatten(), self.wanted.map(ledger::Amount::minor));
        self.limit = supported.unwrap_or(0).min(room).min(wanted.unwrap_or(u64::MAX));
        self.reasons = those([
            (supported.is_none(), Reason::NoScore),
            (supported.is_some_and(|it| it < policy.limit_min_minor), Reason::ShortHistory),
            (self.limit > policy.refer_above_minor, Reason::LargeLimit),
            (lines.bodies().any(|it| it.is_held_back()), Reason::EarlierDecision),
        ]);
        if !self.reasons.is_empty() {
            let hours = u64::from(policy.answer_hours);
            self.state = State::Referred;
            self.answer_by = Some(now.plus_ms(hours.saturating_mul(HOUR_MS)));
            return;
        }
        self.state = State::Granted;
        self.reasons = those([
            (supported == Some(self.limit), Reason::ScoreAndHistory),
            (wanted == Some(self.limit), Reason::AsRequested),
            (room == self.limit, Reason::ExposureCap),
        ]);
    }

    fn failed_requirements(
        &self,
        policy: &Policy,
        order: &Order,
        present: Present<'_>,
    ) -> Vec<Reason> {
        let record = present.open_order(wallet::record_id(order.tenant, self.account));
        let customer::Body { identity, cards, .. } =
            record.map_or_else(|| customer::Body::new(self.account), customer::Body::of);
        let wallet = present.account(self.account);
        those([
            (!identity.is_name_checked || !identity.is_face_checked, Reason::IdentityNotVerified),
            (self.age < policy.age_min.into(), Reason::UnderAge),
            (cards.iter().all(|card| card.is_others), Reason::NoCard),
            (wallet.is_none_or(|it| it.closed || it.freezes.stops_debit()), Reason::WalletBlocked),
        ])
    }

    fn other_records(
        &self,
        lines: &OtherLines,
        score: Option<&score::Body>,
        order: &Order,
        present: Present<'_>,
    ) -> Vec<Reason> {
        let standing = Standing::of(order, self.account, present);
        let mut scores = standing.scores.iter().chain(score);
        let is_sanctioned = |it: &score::Body| {
            it.is_suspended(present.now) || (it.zone == Zone::Red && !it.is_under_appeal())
        };
        let mut same =
            lines.bodies().filter(|it| (it.account, &it.product) == (self.account, &self.product));
        let referred =
            person::records_of(SubKind::CreditApplication, order.tenant, self.account, present);
        those([
            (same.any(|it| !it.can_reopen()), Reason::LineExists),
            (
                referred.filter_map(Self::read).any(|it| it.product == self.product),
                Reason::AlreadyReferred,
            ),
            (
                standing.is_in_arrears() || lines.bodies().any(|it| it.is_in_arrears()),
                Reason::Arrears,
            ),
            (scores.any(is_sanctioned), Reason::Sanctioned),
        ])
    }
}
