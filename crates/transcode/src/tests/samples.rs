//! Random messages, the same in every run.

use prost_reflect::{DynamicMessage, MapKey, Value};
use prost_types::{Duration, Timestamp};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use crate::descriptors::to_dynamic;
use crate::field::{Cardinality, Field, Form, Table, tables};

/// The share of a message's fields that are set, in each of its samples.
const PERCENTS: [u32; 4] = [0, 30, 70, 100];

/// Deep enough for the legs in a batch's request.
const DEPTH_MAX: u8 = 4;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Range {
    /// Whatever protobuf can encode.
    Any,
    /// Only what a body can say: no unknown enum value, and whole milliseconds.
    Sendable,
}

/// Samples of every public message.
pub(super) fn samples(range: Range) -> impl Iterator<Item = DynamicMessage> {
    let mut sampler = Sampler { rng: StdRng::seed_from_u64(1), range };
    let messages = tables().iter().filter(|table| !table.descriptor.is_map_entry());
    let plans = messages.flat_map(|table| PERCENTS.map(|percent| (table, percent)));
    plans.map(move |(table, percent)| sampler.message(table, percent, DEPTH_MAX))
}

struct Sampler {
    rng: StdRng,
    range: Range,
}

impl Sampler {
    fn message(&mut self, table: &Table, percent: u32, depth: u8) -> DynamicMessage {
        let mut message = DynamicMessage::new(table.descriptor.clone());
        for field in &table.fields {
            let is_needed = self.range == Range::Sendable && field.rule.required;
            if is_needed || (depth > 0 && self.rng.random_ratio(percent, 100)) {
                message.set_field(&field.descriptor, self.whole(field, depth.saturating_sub(1)));
            }
        }
        message
    }

    fn whole(&mut self, field: &Field, depth: u8) -> Value {
        let items = 0..self.rng.random_range(1..=field.rule.max.unwrap_or(2).clamp(1, 2));
        match field.cardinality {
            Cardinality::Single => self.single(field, depth),
            Cardinality::List => Value::List(items.map(|_| self.single(field, depth)).collect()),
            Cardinality::Map => {
                let pair = |_| (MapKey::String(self.text()), self.single(field, depth));
                Value::Map(items.map(pair).collect())
            }
        }
    }

    fn single(&mut self, field: &Field, depth: u8) -> Value {
        let is_odd = self.range == Range::Any && self.rng.random_ratio(1, 4);
        match &field.form {
            Form::Bool => Value::Bool(self.rng.random()),
            Form::I32 => Value::I32(self.pick(&[0, 1, -1, 300, i32::MIN, i32::MAX])),
            Form::I64 => Value::I64(self.pick(&[0, 1, -1, 300, i64::MIN, i64::MAX])),
            Form::U32 => Value::U32(self.pick(&[0, 1, 300, u32::MAX])),
            Form::U64 => Value::U64(self.pick(&[0, 1, 300, u64::MAX])),
            Form::Text => Value::String(self.text()),
            Form::Bytes => Value::Bytes(self.text().into()),
            Form::Time if is_odd => {
                let (seconds, nanos) = (self.rng.random(), self.rng.random());
                Value::Message(to_dynamic(&Timestamp { seconds, nanos }))
            }
            Form::Time => {
                let seconds = self.rng.random_range(0..4_000_000_000);
                let nanos = self.pick(&[0, 7, 7_000, 7_000_000]);
                Value::Message(to_dynamic(&Timestamp { seconds, nanos }))
            }
            Form::Duration => {
                let nanos = if is_odd { self.rng.random() } else { self.pick(&[0, 7_000_000]) };
                Value::Message(to_dynamic(&Duration { seconds: self.pick(&[0, 90]), nanos }))
            }
            Form::Enum(..) if is_odd => Value::EnumNumber(self.pick(&[-1, 9_999])),
            Form::Enum(_, values) => Value::EnumNumber(self.pick(values).0),
            Form::Object(_) => Value::Message(self.message(field.table().unwrap(), 50, depth)),
        }
    }

    /// The long one makes the length of a nested message take two bytes.
    fn text(&mut self) -> String {
        let long = "x".repeat(130);
        self.pick(&["", "a", "CNY", "a,", "\"", "\\", "\n\u{1}", "福\u{7f}/", &long]).to_owned()
    }

    fn pick<T: Clone>(&mut self, values: &[T]) -> T {
        values.choose(&mut self.rng).unwrap().clone()
    }
}
