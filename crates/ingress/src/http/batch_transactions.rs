//! Transactions and sends as items of a batch. Their JSON and their schemas are those of their derived routes.

use std::sync::LazyLock;

use prost::Name;
use serde::{Deserialize, Deserializer};
use transcode::Route;
use utoipa::openapi::{Ref, RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};
use wire::proto::v1;
use wire::proto::v1::request::Command;

fn route_taking(message: &str) -> &'static Route {
    let found = transcode::routes().iter().find(|route| route.method.input().name() == message);
    found.expect("each of these methods has a derived route")
}

/// `$name` is the message's field for the item's `name`, if it has one.
macro_rules! items {
    ($($item:ident($message:ident $(, $name:ident)?))*) => {$(
        #[derive(Debug)]
        pub(super) struct $item(Box<v1::$message>);

        impl $item {
            pub(super) fn command(mut self, key: String, _name: String) -> Command {
                self.0.idempotency_key = key;
                $(self.0.$name = _name;)?
                Command::$item((*self.0).into())
            }
        }

        impl<'de> Deserialize<'de> for $item {
            fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
                static ROUTE: LazyLock<&Route> = LazyLock::new(|| route_taking(v1::$message::NAME));
                ROUTE.decode_item(from).map(Self)
            }
        }

        impl PartialSchema for $item {
            fn schema() -> RefOr<Schema> {
                Ref::from_schema_name(stringify!($item)).into()
            }
        }

        impl ToSchema for $item {}
    )*};
}

items! {
    CreateEnvelope(CreateEnvelopeRequest)
    CreateTransaction(CreateTransactionRequest)
    PostTransaction(PostTransactionRequest, name)
    VoidTransaction(VoidTransactionRequest, name)
    ReverseTransaction(ReverseTransactionRequest, name)
}
