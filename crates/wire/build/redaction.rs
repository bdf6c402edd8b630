//! Generates `Debug` for the messages that have a `sensitive` field, so that no log shows its value.

use protox::prost_reflect::{DescriptorPool, FieldDescriptor, Kind, MessageDescriptor};

/// The messages whose `Debug` must not be derived.
pub(crate) fn messages(pool: &DescriptorPool) -> Vec<MessageDescriptor> {
    pool.all_messages().filter(|message| message.fields().any(|it| is_sensitive(&it))).collect()
}

pub(crate) fn debug(message: &MessageDescriptor) -> String {
    let (name, fields) = (message.name(), String::from_iter(message.fields().map(|it| field(&it))));
    format!(
        "impl std::fmt::Debug for {name} {{
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {{
                f.debug_struct({name:?}){fields}.finish()
            }}
        }}\n"
    )
}

fn field(field: &FieldDescriptor) -> String {
    let name = field.name();
    let value = if is_sensitive(field) {
        r#"format_args!("(redacted)")"#.to_owned()
    } else if matches!(field.kind(), Kind::Enum(_)) && !field.is_list() {
        format!("self.r#{name}()")
    } else {
        format!("self.r#{name}")
    };
    format!(".field({name:?}, &{value})")
}

fn is_sensitive(field: &FieldDescriptor) -> bool {
    let options = field.options();
    let mut rules = options.extensions().filter(|(option, _)| option.name() == "field");
    rules.any(|(_, rule)| rule.as_message().is_some_and(|rule| rule.has_field_by_name("sensitive")))
}
