//! What the proto files let a restricted credential send and see.

use std::collections::{HashMap, HashSet};
use std::sync::LazyLock;

use prost_reflect::{DynamicMessage, MethodDescriptor, ReflectMessage};
use strum::{EnumIter, IntoEnumIterator as _};
use wire::proto::v1::AccessRule;

use crate::descriptors::{POOL, methods};
use crate::field::{Cardinality, Field, FieldSet, Form, Table, fields, tables};
use crate::message::AnyMessage;
use crate::records::{Malformed, Nested, Raw, put_bytes, records};

/// The rules of each method, by its full name.
static RULES: LazyLock<HashMap<String, Vec<(Audience, AccessRule)>>> = LazyLock::new(|| {
    let rules = |method: MethodDescriptor| {
        let open = Audience::iter().filter_map(|it| Some((it, it.read_rule(&method)?)));
        (method.full_name().to_owned(), open.collect())
    };
    methods().map(rules).collect()
});

/// The fields of each table that are hidden from customers, or contain one that is.
static HIDING: LazyLock<Vec<FieldSet>> = LazyLock::new(|| {
    let hiding = |table: &'static Table| {
        table.fields.iter().filter(|field| hides(field, &mut HashSet::new())).collect()
    };
    tables().iter().map(hiding).collect()
});

fn hiding(table: &Table) -> FieldSet {
    *HIDING.get(table.place).expect("every table has its set")
}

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

    /// A response without the fields, at any depth, that this audience may not see.
    ///
    /// # Errors
    /// If the bytes do not fit their type.
    pub fn redact(self, message: AnyMessage) -> Result<AnyMessage, Malformed> {
        if self.sees_hidden_fields() || hiding(message.table) == FieldSet::default() {
            return Ok(message);
        }
        let mut shown = Vec::with_capacity(message.bytes.len());
        copy_shown(message.table, &message.bytes, &mut shown)?;
        Ok(AnyMessage { bytes: shown.into(), ..message })
    }
}

fn copy_shown(table: &Table, bytes: &[u8], to: &mut Vec<u8>) -> Result<(), Malformed> {
    let hiding = hiding(table);
    for record in records(bytes) {
        let (number, raw) = record?;
        let Some(field) = table.field(number) else { continue };
        if !hiding.contains(field) {
            copy(field, raw, to);
        } else if let Some(table) = field.table()
            && !field.rule.hidden_from_customers
            && field.cardinality != Cardinality::Map
        {
            let nested = Nested::open(number, to);
            copy_shown(table, raw.bytes()?, to)?;
            nested.close(to);
        }
    }
    Ok(())
}

/// A response whose lists keep only the rows in which the field `party` is the caller's own.
///
/// # Errors
/// If the bytes do not fit their type.
pub fn own_rows(
    message: &AnyMessage,
    party: &str,
    is_own: impl Fn(&str) -> bool,
) -> Result<AnyMessage, Malformed> {
    let mut shown = Vec::with_capacity(message.bytes.len());
    for record in records(&message.bytes) {
        let (number, raw) = record?;
        let Some(field) = message.table.field(number) else { continue };
        if field.cardinality != Cardinality::List
            || message.child(field, raw).is_some_and(|row| row.text(party).is_some_and(&is_own))
        {
            copy(field, raw, &mut shown);
        }
    }
    Ok(AnyMessage { table: message.table, bytes: shown.into() })
}

fn copy(field: &Field, raw: Raw<'_>, to: &mut Vec<u8>) {
    match raw {
        Raw::Number(value) => field.put_unsigned(field.number, value, to),
        Raw::Bytes(bytes) => put_bytes(field.number, bytes, to),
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
