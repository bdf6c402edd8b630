//! The public descriptors, with their options and comments.

use std::sync::LazyLock;

use prost::{Message, Name};
use prost_reflect::{DescriptorPool, DynamicMessage, FileDescriptor, MethodDescriptor};

pub(crate) static POOL: LazyLock<DescriptorPool> = LazyLock::new(|| {
    DescriptorPool::decode(wire::proto::DESCRIPTORS).expect("the build made the descriptors")
});

/// Every public method, in the order of the proto files.
pub(crate) fn methods() -> impl Iterator<Item = MethodDescriptor> {
    POOL.services().flat_map(|service| service.methods().collect::<Vec<_>>())
}

/// The name of the method that takes a message, as `paycore.v1.Service/Method`.
#[must_use]
pub fn method_taking(message: &str) -> Option<String> {
    let method = methods().find(|method| method.input().name() == message)?;
    Some(format!("{}/{}", method.parent_service().full_name(), method.name()))
}

/// A generated message in reflected form.
///
/// # Panics
/// If the type is not from the public package.
#[must_use]
pub fn to_dynamic<T: Name>(message: &T) -> DynamicMessage {
    let descriptor = POOL.get_message_by_name(&T::full_name()).expect("the message is public");
    DynamicMessage::decode(descriptor, message.encode_to_vec().as_slice())
        .expect("a message fits its own descriptor")
}

/// The value of one of the options in `options.proto`, or its default.
pub(crate) fn option<T: Message + Default>(options: &DynamicMessage, name: &str) -> T {
    let found = options.extensions().find(|(extension, _)| extension.name() == name);
    found.and_then(|(_, value)| value.as_message()?.transcode_to().ok()).unwrap_or_default()
}

/// Field names that comments mention, and their names over HTTP.
const RENAMED: [(&str, &str); 6] = [
    ("`next_page_token`", "`next_cursor`"),
    ("`page_token`", "`cursor`"),
    ("`page_size`", "`limit`"),
    ("`since_time`", "`since`"),
    ("`until_time`", "`until`"),
    ("`ttl`", "`ttl_ms`"),
];

/// The comment above a definition.
pub(crate) fn comment(file: &FileDescriptor, path: &[i32]) -> String {
    let info = file.file_descriptor_proto().source_code_info.iter();
    let found = info.flat_map(|info| &info.location).find(|location| location.path == path);
    let text = found.map_or("", |location| location.leading_comments()).trim().replace("\n ", "\n");
    RENAMED.iter().fold(text, |text, (grpc, http)| text.replace(grpc, http))
}

/// `CreateCharge` as `create_charge`.
pub(crate) fn snake_case(name: &str) -> String {
    let mut snake = String::new();
    for letter in name.chars() {
        if letter.is_ascii_uppercase() && !snake.is_empty() {
            snake.push('_');
        }
        snake.push(letter.to_ascii_lowercase());
    }
    snake
}
