//! What the proto files let a restricted credential send and see.

use std::collections::{HashMap, HashSet};
use std::sync::LazyLock;

use prost_reflect::{DynamicMessage, MethodDescriptor, ReflectMessage, Value};
use strum::{EnumIter, IntoEnumIterator as _};
use wire::proto::v1::AccessRule;

use crate::descriptors::{POOL, methods};
use crate::field::{Field, Form, fields};

/// The rules of each method, by its full name.
static RULES: LazyLock<HashMap<String, Vec<(Audience, AccessRule)>>> = LazyLock::new(|| {
    let rules = |method: MethodDescriptor| {
        let open = Audience::iter().filter_map(|it| Some((it, it.read_rule(&method)?)));
        (method.full_name().to_owned(), open.collect())
    };
    methods().map(rules).collect()
});

/// The fields of each message that are hidden from customers, or contain one that is.
static HIDING: LazyLock<HashMap<String, Vec<&'static Field>>> = LazyLock::new(|| {
    let hiding = POOL.all_messages().map(|message| {
        let hiding = fields(&message).iter().filter(|it| hides(it, &mut HashSet::new()));
        (message.full_name().to_owned(), hiding.collect())
    });
    hiding.collect()
});

fn hides(field: &'static Field, seen: &mut HashSet<&'static str>) -> bool {
    field.rule.hidden_from_customers
        || (matches!(&field.form, Form::Object(message) if seen.insert(message.full_name()))
            && field.children().iter().any(|child| hides(child, seen)))
}

/// The holder of a restricted credential.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumIter)]
pub enum Audience {
    Customer,
    Merchant,
    /// The link of a charge's checkout.
    CheckoutLink,
}

impl Audience {
    /// The rule that opens a method to this audience. `None` if it is closed.
    #[must_use]
    pub fn rule(self, method: &MethodDescriptor) -> Option<&'static AccessRule> {
        let rules = RULES.get(method.full_name())?;
        rules.iter().find(|(audience, _)| *audience == self).map(|(_, rule)| rule)
    }

    fn read_rule(self, method: &MethodDescriptor) -> Option<AccessRule> {
        let options = method.options();
        let mut set = options.extensions();
        let (_, rule) = set.find(|(extension, _)| extension.name() == self.option())?;
        rule.as_message()?.transcode_to().ok()
    }

    const fn option(self) -> &'static str {
        match self {
            Self::Customer => "customer_session",
            Self::Merchant => "merchant_key",
            Self::CheckoutLink => "checkout_link",
        }
    }

    /// Whether it sees the fields that are `hidden_from_customers`.
    #[must_use]
    pub const fn sees_hidden_fields(self) -> bool {
        matches!(self, Self::Merchant)
    }

    /// Clears the fields of a response, at any depth, that this audience may not see.
    pub fn redact(self, message: &mut DynamicMessage) {
        if self.sees_hidden_fields() {
            return;
        }
        for field in HIDING.get(message.descriptor().full_name()).into_iter().flatten() {
            if field.rule.hidden_from_customers {
                message.clear_field(&field.descriptor);
            } else if message.has_field(&field.descriptor) {
                match message.get_field_mut(&field.descriptor) {
                    Value::List(items) => items.iter_mut().for_each(|item| self.redact_value(item)),
                    Value::Map(items) => items.values_mut().for_each(|it| self.redact_value(it)),
                    value => self.redact_value(value),
                }
            }
        }
    }

    fn redact_value(self, value: &mut Value) {
        if let Some(message) = value.as_message_mut() {
            self.redact(message);
        }
    }
}

/// The method at a gRPC path, such as `/paycore.v1.Payments/Transfer`.
#[must_use]
pub fn method_at(path: &str) -> Option<MethodDescriptor> {
    let (service, method) = path.strip_prefix('/')?.split_once('/')?;
    POOL.get_service_by_name(service)?.methods().find(|one| one.name() == method)
}

/// The name of the value that a message has in an enum field.
#[must_use]
pub fn enum_value(message: &DynamicMessage, field: &str) -> Option<String> {
    let field = message.descriptor().get_field_by_name(field)?;
    let value = field.kind().as_enum()?.get_value(message.get_field(&field).as_enum_number()?)?;
    Some(value.name().to_owned())
}

/// A field's name as a static string, for an error that outlives the message.
#[must_use]
pub fn field_name(message: &DynamicMessage, field: &str) -> &'static str {
    let mut names = fields(&message.descriptor()).iter().map(|field| field.descriptor.name());
    names.find(|name| *name == field).unwrap_or_default()
}

/// A sentence for a method's description, if a restricted credential can call it.
pub(crate) fn describe(method: &MethodDescriptor) -> String {
    let open = Audience::iter().filter(|audience| audience.rule(method).is_some());
    let open: Vec<_> = open.map(|it| format!("a {}", it.option().replace('_', " "))).collect();
    if open.is_empty() { String::new() } else { format!(" Open to {}.", open.join(", and to ")) }
}
