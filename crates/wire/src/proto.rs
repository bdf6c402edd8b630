//! The protobuf packages, as generated.

#![allow(unreachable_pub, reason = "generated")]
#![allow(
    clippy::all,
    clippy::allow_attributes_without_reason,
    clippy::too_many_lines,
    reason = "generated"
)]

/// The public package.
pub mod v1 {
    tonic::include_proto!("paycore.v1");
    include!(concat!(env!("OUT_DIR"), "/debug.rs"));
}

/// The gateway's `Payments`, `Envelopes` and `Feed` servers, which use the types of [`session`](crate::session),
/// [`EnvelopeView`](crate::EnvelopeView) and [`EncodedBatch`](crate::lists::EncodedBatch).
pub mod gateway {
    include!(concat!(env!("OUT_DIR"), "/gateway/paycore.v1.rs"));
    include!(concat!(env!("OUT_DIR"), "/feed/paycore.v1.rs"));
}

/// The cluster's internal package.
pub mod cluster {
    tonic::include_proto!("paycore.cluster.v1");
}

/// The public package's descriptors with their comments, for reflection.
pub const DESCRIPTORS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/public.bin"));

pub const CLUSTER_DESCRIPTORS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/cluster.bin"));
