//! Compiles the protobuf without `protoc`, and makes the catalogue's table.

use std::path::PathBuf;
use std::{env, fs};

#[path = "build/catalogue.rs"]
mod catalogue;

/// The public package, which reflection shows, and what travels inside the cluster, which it does not.
const PACKAGES: [(&[&str], &str); 2] = [
    (
        &[
            "paycore/v1/payments.proto",
            "paycore/v1/envelopes.proto",
            "paycore/v1/offers.proto",
            "paycore/v1/repayments.proto",
            "paycore/v1/charges.proto",
            "paycore/v1/customers.proto",
            "paycore/v1/events.proto",
            "paycore/v1/bills.proto",
            "paycore/v1/admin.proto",
            "paycore/v1/directory.proto",
            "paycore/v1/clock.proto",
            "paycore/v1/memos.proto",
        ],
        "public.bin",
    ),
    (&["paycore/cluster/v1/shard.proto", "paycore/cluster/v1/cluster.proto"], "cluster.bin"),
];

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo::rerun-if-changed=proto");
    println!("cargo::rerun-if-changed=build");
    println!("cargo::rerun-if-changed=catalogue.toml");
    let out = PathBuf::from(env::var("OUT_DIR")?);

    for (roots, descriptors) in PACKAGES {
        let mut compiler = protox::Compiler::new(["proto"])?;
        compiler.include_imports(true).include_source_info(true).open_files(roots)?;
        fs::write(out.join(descriptors), compiler.encode_file_descriptor_set())?;
        // Inside the cluster, records and answers stay where the socket put them.
        tonic_prost_build::configure()
            .bytes(".paycore.cluster.v1")
            .compile_fds(compiler.file_descriptor_set())?;
    }

    // The same service for gateways, whose sessions have types of their own.
    let own = out.join("gateway");
    fs::create_dir_all(&own)?;
    let payments = protox::compile(["paycore/v1/payments.proto"], ["proto"])?;
    tonic_prost_build::configure()
        .build_client(false)
        .codec_path("crate::codec::SmallCodec")
        .extern_path(".paycore.v1", "crate::proto::v1")
        .extern_path(".paycore.v1.SessionRequest", "crate::session::Frame")
        .extern_path(".paycore.v1.SessionResponse", "crate::session::Outcomes")
        .out_dir(own)
        .compile_fds(payments)?;

    fs::write(
        out.join("catalogue_table.rs"),
        catalogue::table(&fs::read_to_string("catalogue.toml")?)?,
    )?;
    Ok(())
}
