//! The answers to reads that share a call to a node. Each succeeds or fails on its own.

use bytes::Bytes;
use prost::Message as _;
use tonic::Status;

use crate::proto::cluster::{ReadAnswer, ReadAnswers, ReadReply};

/// Answers share a message up to this size. A larger one travels alone.
const SHARED_BYTES_MAX: usize = 1 << 20;

impl ReadAnswer {
    #[must_use]
    pub fn new(place: u32, result: Result<ReadReply, Status>) -> Self {
        match result {
            Ok(reply) => Self { place, reply: Some(reply), ..Self::default() },
            Err(status) => Self {
                place,
                reply: None,
                code: status.code().into(),
                message: status.message().to_owned(),
                details: Bytes::copy_from_slice(status.details()),
            },
        }
    }

    pub fn into_result(self) -> Result<ReadReply, Status> {
        let Self { reply, code, message, details, .. } = self;
        reply.ok_or_else(|| Status::with_details(code.into(), message, details))
    }
}

impl ReadAnswers {
    /// Divides answers into messages.
    #[must_use]
    pub fn pack(mut answers: Vec<ReadAnswer>) -> Vec<Self> {
        let mut messages = Vec::new();
        while !answers.is_empty() {
            let mut bytes = 0_usize;
            let excess = answers.iter().position(|answer| {
                bytes = bytes.saturating_add(answer.encoded_len());
                bytes > SHARED_BYTES_MAX
            });
            let later = answers.split_off(excess.unwrap_or(answers.len()).max(1));
            messages.push(Self { answers: std::mem::replace(&mut answers, later) });
        }
        messages
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::cluster::Leader;
    use crate::status::DecodedStatus;
    use crate::{Failure, status};

    #[test]
    fn a_failure_keeps_its_code_and_its_hint() {
        let leader = Leader { node_id: 2, address: "n2:7300".to_owned() };
        let sent = status::failure(Failure::NoLeader, Some(&leader));
        let said = DecodedStatus::read(&ReadAnswer::new(0, Err(sent)).into_result().unwrap_err());
        assert_eq!((said.failure(), said.leader()), (Some(Failure::NoLeader), Some(leader)));
    }

    #[test]
    fn large_answers_do_not_add_up_to_a_message_that_is_too_large() {
        let answer = |kib: usize| {
            let annotations = vec![vec![0; kib << 10].into()];
            ReadAnswer::new(0, Ok(ReadReply { annotations, ..ReadReply::default() }))
        };
        let messages = ReadAnswers::pack([1, 600, 600, 3_000, 1, 1].map(answer).into());
        assert_eq!(Vec::from_iter(messages.iter().map(|it| it.answers.len())), [2, 1, 1, 2]);
    }
}
