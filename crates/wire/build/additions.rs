//! Generates the code that finds the members of `proto/additions.txt` in a request.

use std::collections::{BTreeMap, BTreeSet};

use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorSet};

const PACKAGE: &str = "paycore.v1";

struct Package<'a> {
    messages: BTreeMap<&'a str, &'a DescriptorProto>,
    enums: BTreeMap<&'a str, &'a EnumDescriptorProto>,
    /// The full names of the additions that are not harmless.
    listed: BTreeSet<&'a str>,
}

/// Implements `FindAdditions` for every message that a request can contain.
pub(crate) fn finders(descriptors: &FileDescriptorSet, list: &str) -> String {
    let files = || descriptors.file.iter().filter(|file| file.package() == PACKAGE);
    let package = Package {
        messages: files().flat_map(|file| &file.message_type).map(|it| (it.name(), it)).collect(),
        enums: files().flat_map(|file| &file.enum_type).map(|it| (it.name(), it)).collect(),
        listed: list.lines().filter(|line| !line.contains(": harmless")).collect(),
    };
    let methods = files().flat_map(|file| &file.service).flat_map(|service| &service.method);
    let mut waiting: Vec<_> = methods.filter_map(|it| package.message(it.input_type())).collect();
    let mut finders = BTreeMap::new();
    while let Some(message) = waiting.pop() {
        if finders.insert(message.name(), package.finder(message)).is_none() {
            waiting.extend(message.field.iter().filter_map(|it| package.message(it.type_name())));
        }
    }
    finders.into_values().collect()
}

impl<'a> Package<'a> {
    fn message(&self, type_name: &str) -> Option<&'a DescriptorProto> {
        self.messages.get(local_name(type_name)?).copied()
    }

    fn finder(&self, message: &DescriptorProto) -> String {
        let name = message.name();
        let is_flat = message.enum_type.is_empty() && message.nested_type.iter().all(is_plain_map);
        assert!(
            is_flat,
            "{name} has a nested type or a map of messages; extend build/additions.rs"
        );
        let body: String = message.field.iter().map(|field| self.visit(message, field)).collect();
        format!(
            "impl FindAdditions for v1::{name} {{\n#[inline]\nfn find_additions(&self, found: &mut Additions) {{\n{body}}}\n}}\n"
        )
    }

    /// The statement that examines one field, if there is anything to find in it.
    fn visit(&self, message: &DescriptorProto, field: &FieldDescriptorProto) -> String {
        let full_name = format!("{PACKAGE}.{}.{}", message.name(), field.name());
        let own = self.listed.contains(&*full_name).then(|| format!("found.add({full_name:?});"));
        let (own, inner) = (own.unwrap_or_default(), self.visit_value(field));
        if own.is_empty() && inner.is_empty() {
            return String::new();
        }
        let place = format!("self.r#{}", field.name());
        let oneof = field.oneof_index.filter(|_| !field.proto3_optional());
        if let Some(oneof) = oneof.and_then(|it| message.oneof_decl.get(usize::try_from(it).ok()?))
        {
            let (module, oneof) = (snake_case(message.name()), oneof.name());
            let variant =
                format!("v1::{module}::{}::{}", camel_case(oneof), camel_case(field.name()));
            format!("if let Some({variant}(value)) = &self.r#{oneof} {{ {own} {inner} }}\n")
        } else if field.label() == Label::Repeated {
            format!("for value in &{place} {{ {own} {inner} }}\n")
        } else if field.proto3_optional() || field.r#type() == Type::Message {
            format!("if let Some(value) = &{place} {{ {own} {inner} }}\n")
        } else {
            format!("if let Some(value) = unless_default(&{place}) {{ {own} {inner} }}\n")
        }
    }

    /// The statements that examine a field's `value`.
    fn visit_value(&self, field: &FieldDescriptorProto) -> String {
        if self.message(field.type_name()).is_some() {
            return "value.find_additions(found);".to_owned();
        }
        let declared = local_name(field.type_name()).and_then(|name| self.enums.get(name));
        let Some(declared) = declared else { return String::new() };
        let checks = declared.value.iter().filter_map(|value| {
            let name = format!("{PACKAGE}.{}.{}", declared.name(), value.name());
            let check = format!("if *value == {} {{ found.add({name:?}); }}", value.number());
            self.listed.contains(&*name).then_some(check)
        });
        checks.collect()
    }
}

fn local_name(type_name: &str) -> Option<&str> {
    type_name.strip_prefix('.')?.strip_prefix(PACKAGE)?.strip_prefix('.')
}

fn is_plain_map(nested: &DescriptorProto) -> bool {
    nested.options.as_ref().is_some_and(|options| options.map_entry())
        && nested.field.iter().all(|field| field.type_name.is_none())
}

fn snake_case(camel: &str) -> String {
    let mut snake = String::new();
    for letter in camel.chars() {
        if letter.is_ascii_uppercase() && !snake.is_empty() {
            snake.push('_');
        }
        snake.push(letter.to_ascii_lowercase());
    }
    snake
}

fn camel_case(snake: &str) -> String {
    let words = snake.split('_').filter_map(|word| word.split_at_checked(1));
    words.map(|(first, rest)| first.to_ascii_uppercase() + rest).collect()
}
