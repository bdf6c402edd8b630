//! A payment with the risk verdict that allowed it. The verdict is not part of the fingerprint,
//! because a retry may get a different verdict or none.

use bincode::de::Decoder;
use bincode::de::read::Reader;
use bincode::error::DecodeError;
use bincode::{Decode, Encode};

use crate::model::key::Operation;
use crate::protocol::batch::attachments::ATTACHED;
use crate::protocol::batch::{Command, Request};

/// The number of [`Command::Allow`].
const ALLOW: u32 = 20;

/// The bytes between a record's tenant and the wrapped command: number, subject, operation and
/// verdict.
pub(super) const HEAD_BYTES: usize = 25;

/// A command that the risk engine allowed.
#[derive(Clone, Debug, PartialEq, Eq, Encode)]
pub struct Allowed {
    pub(super) subject: u128,
    pub(super) operation: Operation,
    is_default: bool,
    pub(crate) command: Command,
}

impl Allowed {
    /// Whether the engine did not answer in time, so that the configured default applied.
    #[must_use]
    pub const fn is_default(&self) -> bool {
        self.is_default
    }

    fn new(command: Command, is_default: bool) -> Self {
        Self { subject: command.subject(), operation: command.operation(), is_default, command }
    }
}

impl Request {
    /// Wraps the command in an allow verdict, if it is of a kind that the risk engine judges.
    #[must_use]
    pub fn allowed(self, is_default: bool) -> Self {
        Self { command: allow(self.command, is_default), ..self }
    }
}

fn allow(command: Command, is_default: bool) -> Command {
    if let Command::Attached(mut attached) = command {
        attached.command = allow(attached.command, is_default);
        Command::Attached(attached)
    } else if is_judged(&command) {
        Command::Allow(Box::new(Allowed::new(command, is_default)))
    } else {
        command
    }
}

impl<C> Decode<C> for Allowed {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        let (subject, operation, is_default) = Decode::decode(decoder)?;
        // Checked before decoding, so that input cannot choose the depth of the recursion.
        let is_wrapper = |number: &[u8]| number == ALLOW.to_le_bytes() || number == ATTACHED;
        if decoder.reader().peek_read(4).is_none_or(is_wrapper) {
            return Err(DecodeError::Other("nested verdicts"));
        }
        let read = Self::new(Command::decode(decoder)?, is_default);
        if !is_judged(&read.command) || (read.subject, read.operation) != (subject, operation) {
            return Err(DecodeError::Other("the verdict does not match its command"));
        }
        Ok(read)
    }
}

bincode::impl_borrow_decode!(Allowed);

const fn is_judged(command: &Command) -> bool {
    matches!(
        command,
        Command::Transfer { .. }
            | Command::MultiTransfer { .. }
            | Command::Transaction { .. }
            | Command::Hold { .. }
            | Command::Act { .. }
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{AccountId, Batch, Key, OrderId, TenantId, Time, codec};

    fn request() -> Request {
        let command = Command::Act { order: OrderId::from_u128(7), action: vec![1] };
        Request { key: Key::from_u128(1), tenant: TenantId(2), command }
    }

    #[test]
    fn a_verdict_changes_neither_key_nor_fingerprint() {
        let requests = vec![request(), request().allowed(false), request().allowed(true)];
        let batch = Batch::new(Time(1), requests).unwrap();
        assert_eq!(Batch::decode(&batch.encode().unwrap()).unwrap(), batch);
        let names: Vec<_> = batch.items().map(|(one, print)| (one.scoped_key(), print)).collect();
        assert_eq!(names, [names[0]; 3]);
    }

    #[test]
    fn a_verdict_cannot_wrap_an_internal_command() {
        let internal = Command::ForgetKeys { books: AccountId::from_u128(7), before: Time(1) };
        for (allowed, why) in [
            (Allowed::new(request().allowed(true).command, true), "nested verdicts"),
            (Allowed::new(internal, true), "does not match"),
            (Allowed { subject: 8, ..Allowed::new(request().command, true) }, "does not match"),
        ] {
            let mut bytes = Vec::new();
            codec::put_hot(&Command::Allow(Box::new(allowed)), &mut bytes);
            assert!(codec::get_hot::<Command>(&bytes).unwrap_err().to_string().contains(why));
        }
    }
}
