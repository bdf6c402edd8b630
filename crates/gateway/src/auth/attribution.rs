//! Attaches the caller's identity and reason to privileged requests.

use access::Remote;
use ledger::directory::{Name, Reporter};
use ledger::{Attribution, Command};
use wire::audit_log::{actor, read_reason};
use wire::convert::{Intent, Refusal};

use super::Grant;

impl Grant {
    /// Adds the call's reason header and the connection's certificate. A restricted credential's
    /// reason is ignored, because the audit log and the books would keep its text for ever.
    pub fn with_origin(
        mut self,
        reason: Option<&[u8]>,
        remote: Option<&Remote>,
    ) -> Result<Self, Refusal> {
        let reason = reason.filter(|_| self.restriction.is_none());
        self.reason = reason.map(read_reason).transpose()?.unwrap_or_default();
        self.certificate = remote.and_then(|remote| remote.shown.certificate);
        Ok(self)
    }

    pub(crate) fn attribution(&self) -> Attribution {
        let actor = match self.credential() {
            Some((_, id)) => format!("credential:{id}"),
            None => actor(self.key_name(), self.certificate),
        };
        Attribution { actor, reason: self.reason.clone() }
    }

    /// Names the caller in the request's audit record.
    #[cold]
    pub(crate) fn attribute(&self, mut intent: Intent) -> Intent {
        intent.request.attach(|it| it.attribution = Some(self.attribution()));
        intent
    }
}

/// Whether a command is always privileged. For other commands, the service adds the attribution
/// itself.
pub(crate) const fn is_privileged(command: &Command) -> bool {
    if let Command::Direct { name, .. } = command {
        return !matches!(name, Name::Alias(..) | Name::FraudReport(_, Reporter::Customer, _));
    }
    matches!(
        command,
        Command::Open { opening: Some(_), .. }
            | Command::Freeze { .. }
            | Command::Unfreeze { .. }
            | Command::OperatorFreeze { .. }
            | Command::SetLimit { .. }
            | Command::PayIncome { .. }
    )
}
