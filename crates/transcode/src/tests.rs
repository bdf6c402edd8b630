//! Compares the readers and the writer with prost-reflect, on random values of every public message.

mod model;
mod samples;

use prost::Message;
use prost_reflect::{DynamicMessage, ReflectMessage, Value};
use prost_types::Timestamp;
use serde_json::to_string;
use wire::proto::v1;

use self::model::Shown;
use self::samples::{Range, samples};
use crate::field::{FieldSet, Table, fields};
use crate::records::Malformed;
use crate::{AnyMessage, Audience, Json, body, currency_of, own_rows, time_text};

fn json(message: AnyMessage) -> String {
    String::from_utf8(Json(message).to_vec().unwrap()).unwrap()
}

#[test]
fn bytes_are_written_as_their_decoded_message_would_be() {
    for message in samples(Range::Any) {
        let expected = to_string(&Shown::response(&message)).unwrap();
        assert_eq!(json((&message).into()), expected, "{}", message.descriptor().name());
    }
}

#[test]
fn a_message_in_parts_is_merged() {
    for message in samples(Range::Any).filter(|it| it.descriptor().oneofs().len() == 0) {
        let twice = message.encode_to_vec().repeat(2);
        let merged = DynamicMessage::decode(message.descriptor(), twice.as_slice()).unwrap();
        let expected = to_string(&Shown::response(&merged)).unwrap();
        assert_eq!(json(AnyMessage::new(&message.descriptor(), twice.into())), expected);
    }
}

#[test]
fn a_body_is_read_as_the_message_that_it_shows() {
    for message in samples(Range::Sendable) {
        let (descriptor, text) = (message.descriptor(), to_string(&Shown::body(&message)).unwrap());
        let read = body::read(Table::named(descriptor.full_name()), FieldSet::ALL, text.as_bytes());
        let (bytes, _) = read.unwrap_or_else(|why| panic!("{text}: {why}"));
        // The reader encodes empty values too, which changes nothing.
        let read = AnyMessage::new(&descriptor, bytes.into());
        assert_eq!(to_string(&Shown::body(&read.reflected().unwrap())).unwrap(), text);
        assert_eq!(json(read), to_string(&Shown::response(&message)).unwrap());
    }
}

#[test]
fn fields_are_found_in_the_bytes() {
    for message in samples(Range::Any) {
        let encoded = AnyMessage::from(&message);
        for field in message.descriptor().fields() {
            assert_eq!(encoded.has(field.name()), message.has_field(&field));
            assert_eq!(encoded.text(field.name()), message.get_field(&field).as_str());
        }
        assert_eq!(currency_of(&encoded), model::currency_of(&message));
    }
}

#[test]
fn a_customer_sees_all_but_the_hidden_fields() {
    fn clear_hidden(value: &mut Value) {
        match value {
            Value::List(items) => items.iter_mut().for_each(clear_hidden),
            Value::Map(pairs) => pairs.values_mut().for_each(clear_hidden),
            Value::Message(message) if message.descriptor().package_name() == "paycore.v1" => {
                let all = fields(&message.descriptor());
                for field in all.iter().filter(|field| field.rule.hidden_from_customers) {
                    message.clear_field(&field.descriptor);
                }
                message.fields_mut().for_each(|(_, value)| clear_hidden(value));
            }
            _ => {}
        }
    }
    for message in samples(Range::Any) {
        let shown = Audience::Customer.redact((&message).into()).unwrap();
        let mut expected = Value::Message(message);
        clear_hidden(&mut expected);
        assert_eq!(json(shown), json(expected.as_message().unwrap().into()));
    }
}

#[test]
fn a_list_keeps_only_the_callers_rows() {
    let row = |party: &str| v1::Posting { counter_account: party.into(), ..Default::default() };
    let page = |postings| {
        let next_page_token = "next".into();
        AnyMessage::of(&v1::ListPostingsResponse { postings, next_page_token, position: None })
    };
    let all = page(vec![row("other"), row("own"), row("")]);
    let kept = |party| json(own_rows(&all, party, |name| name == "own").unwrap());
    assert_eq!(kept("counter_account"), json(page(vec![row("own")])));
    assert_eq!(kept("no_such_field"), json(page(Vec::new())));
}

#[test]
fn malformed_bytes_are_an_error() {
    let whole = AnyMessage::of(&v1::Posting { transfer: "tr_0-1-2".into(), ..Default::default() });
    let cut = AnyMessage { bytes: whole.bytes.slice(..5), ..whole };
    assert_eq!(Audience::Customer.redact(cut.clone()).unwrap_err(), Malformed);
    assert_eq!(Json(cut).to_vec(), Err(Malformed));
}

#[test]
fn a_time_is_written_as_it_displays() {
    let (leap_day, year_10000) = (1_709_164_800, 253_402_300_800);
    for seconds in [i64::MIN, -1, 0, leap_day, year_10000 - 100_000, year_10000 - 1, year_10000] {
        for nanos in [-1, 0, 1, 1_000, 120_000, 1_000_000, 500_000_000, 999_999_999, i32::MAX] {
            let time = Timestamp { seconds, nanos };
            assert_eq!(time_text(time), time.to_string());
        }
    }
}
