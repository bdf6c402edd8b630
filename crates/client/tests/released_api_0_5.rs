//! What release 0.5.0 added to the SDK's public API. This file must go on compiling, unchanged.
//!
//! It continues `released_api_0_4.rs`. Of a type of an earlier release, it has only the new fields and variants.
#![allow(dead_code, reason = "the compiler is the test; nothing here needs to run")]
#![allow(clippy::all, clippy::pedantic, clippy::nursery, reason = "the signatures are fixed")]

use std::fmt::Debug;
use std::marker::PhantomData;
use std::pin::Pin;

use client::*;
use prost_types::Timestamp;
use tokio_stream::Stream;
use wire::proto::v1;

type BoxStream<'a, T> = Pin<Box<dyn Stream<Item = T> + Send + 'a>>;

/// The exact type of a value, which no coercion can change.
fn type_of<T>(_: &T) -> PhantomData<T> {
    PhantomData
}

/// Calls each function from one that has its released signature. Generic parameters are in square brackets.
macro_rules! functions {
    ($($kind:ident $([$($generic:tt)*])? $head:ident $(:: $(<$of:ty>::)? $tail:ident)*
        ($($name:ident: $type:ty),*) -> $result:ty;)*) => {$(
        const _: () = {
            function!($kind [$($($generic)*)?] ($($name: $type),*) $result {
                $head $(:: $(<$of>::)? $tail)*($($name),*)
            });
        };
    )*};
}

macro_rules! function {
    (fn [$($generic:tt)*] $parameters:tt $result:ty $body:block) => {
        fn released<$($generic)*> $parameters -> $result $body
    };
    (async [$($generic:tt)*] $parameters:tt $result:ty $body:block) => {
        fn released<$($generic)*> $parameters -> impl Future<Output = $result> + Send $body
    };
}

macro_rules! fields {
    ($($owner:ty { $($field:tt: $type:ty),* })*) => {$(
        const _: fn($owner) = |value| {
            $(let _: PhantomData<$type> = type_of(&value.$field);)*
        };
    )*};
}

macro_rules! traits {
    ($([$($bounds:tt)*] for $($type:ty),*;)*) => {$(
        const _: fn() = || {
            fn check<T: $($bounds)*>() {}
            $(check::<$type>();)*
        };
    )*};
}

functions! {
    fn Device::new(name: String, public_key: Vec<u8>, signer: impl Signer) -> Device;
    fn Device::expiring_at(this: Device, expires: Time) -> Device;
    fn NewDeviceKey::new(account: AccountId, password: &str, public_key: &[u8]) -> NewDeviceKey;
    fn NewDeviceKey::with_label(this: NewDeviceKey, label: impl Into<String>) -> NewDeviceKey;
    fn NewDeviceKey::with_key(this: NewDeviceKey, key: impl Into<String>) -> NewDeviceKey;
    async Client::create_device_key(this: &Client, new: &NewDeviceKey) -> Result<DeviceKey, Error>;
    async Client::revoke_device_key(this: &Client, name: &str, key: &str) -> Result<Posted, Error>;
    fn Client::with_device(this: &Client, device: &Device) -> Client;
    fn Client::feed_batches(this: &Client, request: feed::WatchFeedBatchesRequest) ->
        BoxStream<'static, Result<feed::FeedBatch, Error>>;
    async Client::divide_feed(this: &Client, request: feed::DivideFeedRequest) -> Result<Vec<String>, Error>;
    fn Request::signed(this: Request, device: &Device) -> Request;
    fn NewPost::leg_between(this: NewPost, leg: u32, debit: AccountId, credit: AccountId, amount: Money) -> NewPost;
    fn NewReversal::leg_between(this: NewReversal, leg: u32, debit: AccountId, credit: AccountId, amount: Money) -> NewReversal;
    fn TransactionFilter::account(this: TransactionFilter, account: AccountId) -> TransactionFilter;
}

/// A program's own signer, which has only the released method.
struct Keystore;

impl Signer for Keystore {
    fn sign(&self, message: &[u8]) -> Vec<u8> {
        message.to_vec()
    }
}

fn a_closure_signs(sign: impl Fn(&[u8]) -> Vec<u8> + Send + Sync + 'static) -> Box<dyn Signer> {
    Box::new(sign)
}

fields! {
    DeviceKey { name: String, public_key: String, label: String, credential_id: String, create_time: Option<Timestamp>,
        replayed: bool }
    Protection { device_keys: Vec<DeviceKey> }
    feed::DivideFeedRequest { parts: u32, cursors: Vec<String>, since_time: Option<Timestamp> }
    feed::FeedBatch { events: Vec<v1::Event>, cursor: String }
    feed::WatchFeedBatchesRequest { cursor: String, since_time: Option<Timestamp>, types: Vec<String> }
    households::BillLink { is_mandate_ended: bool }
}

const _: v1::VerificationMethod = v1::VerificationMethod::DeviceKey;

traits! {
    [Clone + Debug + Default + PartialEq + Send + Sync + Unpin] for DeviceKey, feed::DivideFeedRequest, feed::FeedBatch,
        feed::WatchFeedBatchesRequest;
    [Clone + Debug + Send + Sync + Unpin] for Device, NewDeviceKey;
    [From<NewEnvelope>] for Request;
}
