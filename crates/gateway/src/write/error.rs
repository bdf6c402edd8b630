//! Why a write did not post.

use ledger::{OrderId, Rejection};
use tonic::Status;
use wire::convert::Refusal;
use wire::proto::v1;
use wire::status::DecodedStatus;
use wire::{Failure, status};

/// Why the gateway does not send a request.
#[derive(Debug)]
pub enum Halt {
    /// A retry would be refused too.
    Refused(Refusal),
    /// A retry may succeed.
    Failed(Failure),
    /// A read showed that the ledger would reject it. Nothing is recorded under its key.
    Rejected(Rejection),
    /// It claims an envelope that has ended, and more urgent work waits.
    Late,
}

/// The error of a single write, on which a service can branch.
#[derive(Debug)]
pub enum WriteError {
    /// `order` is what the request acted on, so that the message can name its kind.
    Rejected {
        why: Rejection,
        replayed: bool,
        order: Option<OrderId>,
    },
    Failed(Failure),
    Refused(Refusal),
    /// The error of a read or of authentication, or a rejection that is worded already.
    Worded(Status),
}

pub type Written = Result<v1::Posted, WriteError>;

/// The failure of a write that needed a read which failed.
pub(super) fn unread(status: &Status) -> Failure {
    DecodedStatus::read(status).failure().unwrap_or(Failure::NoLeader)
}

impl Halt {
    pub(crate) fn unread(status: &Status) -> Self {
        Self::Failed(unread(status))
    }
}

pub(crate) trait WriteResult: Sized {
    /// The ledger's rejection, if that is the result.
    fn rejection(&self) -> Option<Rejection>;

    fn is_rejected(&self, why: Rejection) -> bool {
        self.rejection() == Some(why)
    }

    /// Treats one rejection as success, such as that an order exists already.
    fn or_ignore(self, why: Rejection) -> Result<(), WriteError>;

    /// Replaces the rejection for a missing order, such as a customer record, with what that means to the caller.
    fn or_missing(self, meaning: Rejection) -> Self;
}

impl<T> WriteResult for Result<T, WriteError> {
    fn rejection(&self) -> Option<Rejection> {
        if let Err(WriteError::Rejected { why, .. }) = self { Some(*why) } else { None }
    }

    fn or_ignore(self, why: Rejection) -> Result<(), WriteError> {
        if self.is_rejected(why) { Ok(()) } else { self.map(drop) }
    }

    fn or_missing(self, meaning: Rejection) -> Self {
        if self.is_rejected(Rejection::OrderNotFound) { Err(meaning.into()) } else { self }
    }
}

impl From<Refusal> for Halt {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal)
    }
}

impl From<WriteError> for Halt {
    fn from(error: WriteError) -> Self {
        match error {
            WriteError::Rejected { why, .. } => Self::Rejected(why),
            WriteError::Failed(failure) => Self::Failed(failure),
            WriteError::Refused(refusal) => Self::Refused(refusal),
            WriteError::Worded(status) => Self::unread(&status),
        }
    }
}

impl From<Halt> for WriteError {
    fn from(halt: Halt) -> Self {
        match halt {
            Halt::Refused(refusal) => refusal.into(),
            Halt::Failed(failure) => failure.into(),
            Halt::Rejected(why) => why.into(),
            Halt::Late => Failure::Overloaded.into(),
        }
    }
}

impl From<Rejection> for WriteError {
    fn from(why: Rejection) -> Self {
        Self::Rejected { why, replayed: false, order: None }
    }
}

impl From<Failure> for WriteError {
    fn from(failure: Failure) -> Self {
        Self::Failed(failure)
    }
}

impl From<Refusal> for WriteError {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal)
    }
}

impl From<Status> for WriteError {
    fn from(status: Status) -> Self {
        Self::Worded(status)
    }
}

impl From<WriteError> for Status {
    fn from(error: WriteError) -> Self {
        match error {
            WriteError::Rejected { why, replayed, order: Some(order) } => {
                status::rejection_of(order, &why, replayed)
            }
            WriteError::Rejected { why, replayed, order: None } => {
                status::rejection(&why, replayed)
            }
            WriteError::Failed(failure) => status::failure(failure, None),
            WriteError::Refused(refusal) => status::refusal(&refusal),
            WriteError::Worded(status) => status,
        }
    }
}

impl From<Halt> for Status {
    fn from(halt: Halt) -> Self {
        WriteError::from(halt).into()
    }
}
