//! What the proto files let a restricted credential send and see.

use prost_reflect::{DynamicMessage, MethodDescriptor, ReflectMessage, Value};
use wire::proto::v1::AccessRule;

use crate::descriptors::POOL;
use crate::field::fields;

/// The holder of a restricted credential.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Audience {
    Customer,
    Merchant,
    /// The link of a charge's checkout.
    CheckoutLink,
}

impl Audience {
    pub const ALL: [Self; 3] = [Self::Customer, Self::Merchant, Self::CheckoutLink];

    /// The rule that opens a method to this audience. `None` if it is closed.
    #[must_use]
    pub fn rule(self, method: &MethodDescriptor) -> Option<AccessRule> {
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

    /// Clears the fields of a response, at any depth, that this audience may not see.
    pub fn redact(self, message: &mut DynamicMessage) {
        for field in fields(&message.descriptor()) {
            if field.rule.hidden_from_customers && self != Self::Merchant {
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
    let open = Audience::ALL.into_iter().filter(|audience| audience.rule(method).is_some());
    let open: Vec<_> = open.map(|it| format!("a {}", it.option().replace('_', " "))).collect();
    if open.is_empty() { String::new() } else { format!(" Open to {}.", open.join(", and to ")) }
}
