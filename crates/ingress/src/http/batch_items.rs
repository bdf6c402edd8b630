//! The items of a batch whose JSON and schemas are those of their derived routes.

use std::sync::LazyLock;

use prost::Name;
use serde::{Deserialize, Deserializer};
use transcode::{Route, SentAmount};
use utoipa::openapi::{Ref, RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};
use wire::proto::v1;
use wire::proto::v1::request::Command;
use wire::session::batched;

fn route_taking(message: &str) -> &'static Route {
    let found = transcode::routes().iter().find(|route| route.method.input().name() == message);
    found.expect("each of these methods has a derived route")
}

/// `$item` is the name of the schema. `$name` is the message's field for the item's `name`, if it has one.
macro_rules! items {
    ($($item:ident($message:ident $(, $name:ident)?) => $command:expr,)*) => {$(
        #[derive(Debug)]
        pub(super) struct $item(Box<(v1::$message, Vec<SentAmount>)>);

        impl $item {
            pub(super) fn command(self, key: String, _name: String) -> Command {
                let (mut message, _) = *self.0;
                message.idempotency_key = key;
                $(message.$name = _name;)?
                let command: fn(v1::$message) -> Command = $command;
                command(message)
            }
        }

        impl<'de> Deserialize<'de> for $item {
            fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
                static ROUTE: LazyLock<&Route> = LazyLock::new(|| route_taking(v1::$message::NAME));
                ROUTE.decode_item(from).map(Box::new).map(Self)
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
    CreateEnvelope(CreateEnvelopeRequest) => |it| Command::CreateEnvelope(it.into()),
    CreateTransaction(CreateTransactionRequest) => |it| Command::CreateTransaction(it.into()),
    PostTransaction(PostTransactionRequest, name) => Command::PostTransaction,
    VoidTransaction(VoidTransactionRequest, name) => Command::VoidTransaction,
    ReverseTransaction(ReverseTransactionRequest, name) => |it| Command::ReverseTransaction(it.into()),
    CreateRepayment(CreateRepaymentRequest) => |it| batched(&it),
    TopUp(CreateTopUpRequest, card) => |it| batched(&it),
    CreateCharge(CreateChargeRequest) => |it| batched(&it),
    PayCharge(PayChargeRequest, name) => |it| batched(&it),
    CollectCharge(CollectChargeRequest) => |it| batched(&it),
    RefundCharge(RefundChargeRequest, name) => |it| batched(&it),
    SettleCharge(SettleChargeRequest, name) => |it| batched(&it),
    Pay(PayRequest, payer_account) => |it| batched(&it),
}

impl RefundCharge {
    /// The `amount` that was sent in place of `units_minor`. No other item can have one.
    pub(super) fn take_amount(&mut self) -> Option<SentAmount> {
        self.0.1.pop()
    }
}
