//! The policy's answer to an application.

use ledger::{Authority, Order, Present, SubKind, Time};

use super::{Body, History, Reason};
use crate::credit::order::OtherLines;
use crate::customer::{self, Findings, person, wallet, wallets_of_owner};
use crate::event::credit::State;
use crate::event::score::Zone;
use crate::feature::has_safeguards;
use crate::score::{self, Standing};
use crate::tables::CreditProduct;
use crate::tables::policy::Policy;

const HOUR_MS: u64 = 60 * 60 * 1_000;

/// A history is young until it can have three monthly wages.
const YOUNG_MS: u64 = 90 * 24 * HOUR_MS;

fn those(reasons: impl IntoIterator<Item = (bool, Reason)>) -> Vec<Reason> {
    reasons.into_iter().filter_map(|(applies, reason)| applies.then_some(reason)).collect()
}

/// The highest limit that the applicant's own money and the history's age allow, whatever the turnover.
fn proven_max(
    policy: &Policy,
    history: History,
    score: &score::Body,
    lines: &OtherLines,
    now: Time,
) -> Option<u64> {
    let debts = lines.bodies().flat_map(|it| {
        it.line.disputes().iter().map(|it| it.amount).chain([it.line.receivables().total()])
    });
    let money = history.kept.saturating_add(score.inputs.money_fund.unwrap_or(0));
    let backed = policy.limit_backed_by(score.score, debts.fold(money, u64::saturating_sub))?;
    let is_young = history.since.is_none_or(|it| now < it.plus_ms(YOUNG_MS));
    Some(if is_young { backed.min(policy.young_limit_max()) } else { backed })
}

impl Body {
    /// Sets the state, the reasons and the limit. A refusal lists every reason that applies.
    pub(super) fn assess(&mut self, history: History, order: &Order, present: Present<'_>) {
        self.turnover = history.turnover;
        let Present { directory, now, .. } = present;
        let options = CreditProduct::in_currency(directory, &self.product, order.currency, now);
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

        let findings = has_safeguards(order.tenant, present)
            .then(|| Findings::of(order.tenant, self.account, present));
        self.reasons = self.failed_requirements(&policy, findings, order, present);
        self.reasons.extend(self.other_records(&lines, score.as_ref(), order, present));
        self.reasons.extend(those([
            (supported == Some(None), Reason::ScoreTooLow),
            (room < policy.limit_min_minor, Reason::ExposureCap),
        ]));
        if !self.reasons.is_empty() {
            self.state = State::Refused;
            return;
        }

        let (mut supported, wanted) = (supported.flatten(), self.wanted.map(ledger::Amount::minor));
        let mut is_held_back = lines.bodies().any(|it| it.is_held_back());
        if let Some(findings) = findings {
            supported =
                supported.min(score.and_then(|it| proven_max(&policy, history, &it, &lines, now)));
            is_held_back |= findings.is_held_back
                || lines.bodies().any(|it| it.needs_lender_for(supported.unwrap_or(0), present));
            let same = lines.bodies().filter(|it| it.product == self.product);
            supported = supported
                .map(|all| same.map(|it| it.line.exposure()).fold(all, u64::saturating_sub));
        }
        self.limit = supported.unwrap_or(0).min(room).min(wanted.unwrap_or(u64::MAX));
        self.reasons = those([
            (supported.is_none(), Reason::NoScore),
            (supported.is_some_and(|it| it < policy.limit_min_minor), Reason::ShortHistory),
            (self.limit > policy.refer_above_minor, Reason::LargeLimit),
            (is_held_back, Reason::EarlierDecision),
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
        findings: Option<Findings>,
        order: &Order,
        present: Present<'_>,
    ) -> Vec<Reason> {
        let record = present.open_order(wallet::record_id(order.tenant, self.account));
        let customer::Body { identity, cards, .. } =
            record.map_or_else(|| customer::Body::new(self.account), customer::Body::of);
        let wallet = present.account(self.account);
        let age = findings.map_or(Some(self.age), |it| it.age(present));
        let is_verified = identity.is_name_checked && identity.is_face_checked && age.is_some();
        let is_blocked = wallet.is_none_or(|it| it.closed || it.freezes.stops_debit())
            || (findings.is_some() && self.has_imposed_freeze(order, present));
        those([
            (!is_verified, Reason::IdentityNotVerified),
            (age.unwrap_or(self.age).min(self.age) < policy.age_min.into(), Reason::UnderAge),
            (cards.iter().all(|card| card.is_others), Reason::NoCard),
            (is_blocked, Reason::WalletBlocked),
        ])
    }

    /// Whether the tenant, the operator or a court has frozen one of the person's wallets.
    fn has_imposed_freeze(&self, order: &Order, present: Present<'_>) -> bool {
        let wallets = wallets_of_owner(order.tenant, self.account, present).into_iter();
        wallets
            .filter_map(|it| present.account(it))
            .any(|it| it.freezes.with(Authority::User, None).with_closing(false).stops_debit())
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
