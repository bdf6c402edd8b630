//! A public message of any type. It stays encoded, because most of them only pass between JSON and a gRPC method.

use std::fmt;

use prost::bytes::Bytes;
use prost::{DecodeError, Message, Name};
use prost_reflect::{DynamicMessage, MessageDescriptor, ReflectMessage};

use crate::field::{Cardinality, Field, Form, Table};
use crate::records::{Raw, put_bytes, values};

/// An encoded `paycore.v1` message, with its type.
///
/// Its bytes come from our own encoders. A caller's protobuf must be decoded first, because the accessors do not report
/// malformed bytes.
#[derive(Clone)]
pub struct AnyMessage {
    pub(crate) table: &'static Table,
    pub(crate) bytes: Bytes,
}

impl AnyMessage {
    /// # Panics
    /// If the type is not from the public package.
    #[must_use]
    pub fn new(descriptor: &MessageDescriptor, bytes: Bytes) -> Self {
        Self { table: Table::named(descriptor.full_name()), bytes }
    }

    /// # Panics
    /// If the type is not from the public package.
    #[must_use]
    pub fn of<T: Name>(message: &T) -> Self {
        Self { table: Table::named(&T::full_name()), bytes: message.encode_to_vec().into() }
    }

    #[must_use]
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Decodes it as its generated type.
    ///
    /// # Errors
    /// If the bytes do not fit that type.
    pub fn typed<T: Message + Default>(&self) -> Result<T, DecodeError> {
        T::decode(self.bytes())
    }

    /// Decodes it for reflection.
    ///
    /// # Errors
    /// If the bytes do not fit their type.
    pub fn reflected(&self) -> Result<DynamicMessage, DecodeError> {
        DynamicMessage::decode(self.table.descriptor.clone(), self.bytes())
    }

    /// Whether it has such a field, and the field is set.
    #[must_use]
    pub fn has(&self, field: &str) -> bool {
        let field = self.table.field_named(field);
        field.is_some_and(|field| self.last(field).is_some_and(|raw| field.is_set_by(raw)))
    }

    /// The value of a string field. `None` if it has no such field.
    #[must_use]
    pub fn text(&self, field: &str) -> Option<&str> {
        self.text_of(self.table.field_named(field)?)
    }

    /// The same message with another value in a string field.
    ///
    /// # Panics
    /// If it has no such field.
    #[must_use]
    pub fn with_text(self, field: &str, text: &str) -> Self {
        let field = self.table.field_named(field).expect("the message has this field");
        let mut bytes = Vec::from(self.bytes);
        put_bytes(field.number, text.as_bytes(), &mut bytes);
        Self { table: self.table, bytes: bytes.into() }
    }

    pub(crate) fn text_of(&self, field: &Field) -> Option<&str> {
        let is_text = matches!((&field.form, field.cardinality), (Form::Text, Cardinality::Single));
        is_text.then(|| self.last(field).map_or(Ok(""), Raw::text).ok())?
    }

    /// The message that a value of one of its fields is. `None` if the field has another type.
    pub(crate) fn child(&self, field: &Field, value: Raw<'_>) -> Option<Self> {
        Some(Self { table: field.table()?, bytes: self.bytes.slice_ref(value.bytes().ok()?) })
    }

    pub(crate) fn last(&self, field: &Field) -> Option<Raw<'_>> {
        values(&self.bytes, field.number).last()
    }
}

impl From<&DynamicMessage> for AnyMessage {
    fn from(message: &DynamicMessage) -> Self {
        Self::new(&message.descriptor(), message.encode_to_vec().into())
    }
}

/// The bytes are left out, because they may hold a password.
impl fmt::Debug for AnyMessage {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.table.fmt(to)
    }
}
