//! The commands, messages and rejections that feature level 2 adds.

use ledger::days::{Date, Seal};
use ledger::directory::{Name, Record};
use ledger::{
    Annotated, Annotation, Attachments, Attribution, AuditAction, AuditEntry, BackfillStep,
    BucketFreeze, Command, Family, FreezeScope, Message, Origin, Parent, Payment, Rejection,
    Sequence, StoredAnnotation, TenantId, Time,
};

use super::{name, pay, request, transfer_id};
use crate::world::account;

const TENANT: TenantId = TenantId(0x0a0b_0c0d);
const AT: Time = Time(1_767_225_600_000);

pub(super) fn commands() -> impl Iterator<Item = (&'static str, Command)> {
    let books = account(1);
    let direct = |name, record| Command::Direct { books, name, record };
    let audit = |entry| Command::Audit { books, entry: Box::new(entry) };
    let deliver =
        |message| Command::Deliver { books, from: 1, acked: 7, message: Some((17, message)) };
    let (scope, transfer) = (Some(FreezeScope::All), transfer_id());
    let freeze = BucketFreeze { merchant: books, tenant: TENANT, scope, request: Some(transfer) };
    let stored = StoredAnnotation { tenant: TENANT, annotation: annotation() };
    let commands = [
        Command::OperatorFreeze { account: books, scope },
        Command::SetMetadata { account: books },
        attached(Command::SetMetadata { account: books }),
        Command::Backfill { books, step: Box::new(backfill_step()) },
        audit(AuditEntry::Action(AuditAction::Clock.on("clock", "1h"), attribution())),
        direct(Name::AllTenants, Record::Allowed),
        direct(Name::tenant_pair(TenantId(1), TENANT), Record::AllowedUntil(AT)),
        direct(Name::ProtectedByDefault(TENANT), Record::Switch(true)),
        deliver(Message::Freeze(freeze)),
        deliver(Message::FreezeConfirmed(transfer)),
        deliver(Message::Annotation(Box::new((Annotated::Transfer(transfer), stored)))),
    ];
    let Message::Pay(payment) = pay() else { unreachable!("the sample is a payment") };
    let origin = Some(Origin { tenant: TENANT, agreed_at: AT });
    let seal = Seal { number: 3, date: Date::at(AT), hash: [9; 32] };
    commands.into_iter().map(|command| (name(&command), command)).chain([
        ("audit-seal", audit(AuditEntry::Seal(seal))),
        ("audit-progress", audit(AuditEntry::Progress { number: 3, state: vec![1, 2] })),
        ("deliver-pay-origin", deliver(Message::Pay(Payment { origin, ..payment }))),
    ])
}

pub(super) fn rejections() -> Vec<Rejection> {
    vec![
        Rejection::RefundExists { index: 65_536, position: 251 },
        Rejection::RefundUnfunded { missing: 4_000 },
        Rejection::VerificationCodeWrong { left: 2 },
        Rejection::CreditLimitExceeded { available: 1 },
        Rejection::ExposureCapExceeded { max: 1 },
        Rejection::CreditOutOfRange { requested: 1, max: 2 },
        Rejection::QuoteExpired { quoted: 1, price: 2 },
        Rejection::TooManyVerifications { until: AT },
        Rejection::PlanTimeOutOfRange { earliest: AT, latest: Time(1_801_785_600_000) },
        Rejection::GuardianConsentNeeded { age: 17 },
        Rejection::IncidentNotFound { incident: 17 },
        Rejection::AppealOpen { incident: 17 },
        Rejection::AppealNotOpen { incident: 17 },
        Rejection::AppealFinal { incident: 17 },
        Rejection::ServiceUnavailable { stage: ledger::ServiceStage::Suspended },
        Rejection::ServiceStageConflict { stage: ledger::ServiceStage::Applied },
        Rejection::ServiceBreakerOpen { until: AT },
        Rejection::RiskCapExceeded { cap: 450, requested: 460 },
        Rejection::SandboxGateNotMet { passed: 27, failures: 3 },
        Rejection::GrayGateNotMet { users: 50_000, conversions: 7_499 },
        Rejection::ServiceOrderState { state: ledger::ServiceOrderState::Revoked },
        Rejection::TotalMismatch { items: 450, discounts: 460 },
        Rejection::RiskFundExceeded { cap: 450, requested: 460 },
        Rejection::TotalIncreased { total: 450, requested: 460 },
        Rejection::CollectionNotDue { until: AT },
        Rejection::ReturnPeriodOver { until: AT },
        Rejection::ReturnExceeded { total: 450, requested: 460 },
    ]
}

fn annotation() -> Annotation {
    Annotation::new("rent".into(), [("order".into(), "17".into())].into()).unwrap()
}

fn attribution() -> Attribution {
    Attribution { actor: "operator".into(), reason: "drill".into() }
}

fn attached(command: Command) -> Command {
    let mut request = request(command);
    request.attach(|attachments| {
        *attachments = Attachments {
            annotation: annotation(),
            batch: Some("january".into()),
            protected: Some(true),
            attribution: Some(attribution()),
            operator_write: None,
            value_date: None,
            owner: None,
            credential: None,
            creation: None,
            original: None,
            other_key: None,
            renumbered_from: None,
            pair_tags: None,
            signature: None,
            checked_version: None,
            freeze_reference: None,
            reported_payees: None,
        };
    });
    request.command
}

fn backfill_step() -> BackfillStep {
    let parent = Parent { family: Family(70), owner: 0x0102 };
    let sequence = Sequence { at: AT, index: 0x0304, number: 5 };
    BackfillStep { from: vec![1], to: Some(vec![2]), children: vec![(parent, sequence, vec![6])] }
}
