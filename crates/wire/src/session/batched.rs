//! The calls that a batch or a frame carries encoded.
//!
//! `Request` cannot name their types. `charges.proto` imports `payments.proto`, and moving a message to another file would rename
//! its Java class.

use std::sync::LazyLock;

use crate::Unary;
use crate::proto::v1;
use crate::proto::v1::request::Command;

static METHODS: LazyLock<Vec<&str>> = LazyLock::new(|| {
    let lines = include_str!("../../proto/batched_methods.txt").lines();
    lines.filter(|line| !line.starts_with('#')).collect()
});

/// The paths of the methods that a `BatchedCall` can name.
#[must_use]
pub fn batched_methods() -> &'static [&'static str] {
    &METHODS
}

/// A call as the operation of a request in a batch or a frame.
pub fn batched<Q: Unary>(request: &Q) -> Command {
    Command::Call(v1::BatchedCall { method: Q::PATH.to_owned(), request: request.encode_to_vec() })
}

#[cfg(test)]
mod tests {
    use prost::Message;
    use prost_types::FileDescriptorSet;

    use super::*;

    #[test]
    fn a_batched_method_answers_with_posted_and_takes_no_password() {
        let files = FileDescriptorSet::decode(crate::proto::DESCRIPTORS).unwrap().file;
        for path in batched_methods() {
            let name = path.rsplit('/').next().unwrap();
            let mut methods = files.iter().flat_map(|it| &it.service).flat_map(|it| &it.method);
            let method = methods.find(|it| it.name() == name).unwrap();
            assert_eq!(method.output_type(), ".paycore.v1.Posted", "{path}");
            let mut messages = files.iter().flat_map(|it| &it.message_type);
            let request = messages.find(|it| it.name() == format!("{name}Request")).unwrap();
            assert!(request.field.iter().all(|it| !it.name().contains("password")), "{path}");
        }
    }
}
