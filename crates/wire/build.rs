//! Compiles the protobuf files without `protoc`, and generates the error catalogue's table.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

use tonic_prost_build::FileDescriptorSet;

#[path = "build/additions.rs"]
mod additions;
#[path = "build/catalogue.rs"]
mod catalogue;
#[path = "build/redaction.rs"]
mod redaction;
#[path = "build/schemas.rs"]
mod schemas;

/// The public package, which reflection exposes, and the cluster's internal one, which it does not.
const PACKAGES: [(&str, &str); 2] =
    [("proto/paycore/v1", "public.bin"), ("proto/paycore/cluster/v1", "cluster.bin")];

/// The proto files of a directory, sorted so that builds are reproducible.
fn proto_files(directory: &str) -> io::Result<Vec<PathBuf>> {
    let entries = fs::read_dir(directory)?.map(|entry| Ok(entry?.path()));
    let mut files = entries.collect::<io::Result<Vec<_>>>()?;
    files.retain(|file| file.extension().is_some_and(|extension| extension == "proto"));
    files.sort();
    Ok(files)
}

/// The code that tonic generates for a unary call, on the client and on the server, paired with its
/// replacement that uses `src/erased.rs`.
const ERASED_CLIENT: (&str, &str) = (
    "self.inner.unary(req, path, codec).await",
    "crate::erased::response(self.inner.unary(crate::erased::request(req), path, codec).await)",
);
const ERASED_SERVER: (&str, &str) =
    ("grpc.unary(method, req)", "grpc.unary(crate::erased::Method::of(method), req)");

/// Rewrites the unary calls in a generated file. The build fails if tonic generates different code, because a server would then
/// accept unknown fields.
fn erase_unary_calls(generated: &Path, calls: &[(&str, &str)]) -> io::Result<()> {
    let mut code = fs::read_to_string(generated)?;
    for (typed, erased) in calls {
        assert!(
            code.contains(typed),
            "tonic did not generate `{typed}`; update the ERASED constants"
        );
        code = code.replace(typed, erased);
    }
    fs::write(generated, code)
}

/// Implements `Unary` or `Streamed` for each method's single request. Two methods with one request type would not compile.
fn methods(descriptors: &FileDescriptorSet) -> String {
    let rust_name = |name: &str| name.replace(".paycore.v1.", "v1::");
    let mut code = String::new();
    for service in descriptors.file.iter().flat_map(|file| &file.service) {
        code.extend(service.method.iter().filter(|it| !it.client_streaming()).map(|method| {
            let (request, response) = (rust_name(method.input_type()), rust_name(method.output_type()));
            let path = format!("/paycore.v1.{}/{}", service.name(), method.name());
            let kind = if method.server_streaming() { "Streamed" } else { "Unary" };
            format!("impl {kind} for {request} {{ type Response = {response}; const PATH: &str = {path:?}; }}\n")
        }));
    }
    code
}

/// A second copy of `Feed` for gateways, which pass events on without decoding them.
fn generate_feed_server(out: &Path) -> Result<(), Box<dyn std::error::Error>> {
    fs::create_dir_all(out)?;
    let mut feed = protox::compile(["paycore/v1/feed.proto"], ["proto"])?;
    for file in feed.file.iter_mut().filter(|file| file.name() != "paycore/v1/feed.proto") {
        file.service.clear();
    }
    tonic_prost_build::configure()
        .build_client(false)
        .codec_path("crate::codec::SmallCodec")
        .extern_path(".paycore.v1", "crate::proto::v1")
        .extern_path(".paycore.v1.FeedItem", "crate::lists::EncodedItem")
        .extern_path(".paycore.v1.FeedBatch", "crate::lists::EncodedBatch")
        .out_dir(out)
        .compile_fds(feed)?;
    Ok(erase_unary_calls(&out.join("paycore.v1.rs"), &[ERASED_SERVER])?)
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo::rerun-if-changed=proto");
    println!("cargo::rerun-if-changed=build");
    println!("cargo::rerun-if-changed=catalogue.toml");
    let out = PathBuf::from(env::var("OUT_DIR")?);

    let mut pools = Vec::new();
    for (directory, descriptors) in PACKAGES {
        let roots = proto_files(directory)?;
        let mut compiler = protox::Compiler::new(["proto"])?;
        compiler.include_imports(true).include_source_info(true).open_files(roots)?;
        fs::write(out.join(descriptors), compiler.encode_file_descriptor_set())?;
        let redacted = redaction::messages(&compiler.descriptor_pool());
        if descriptors == "public.bin" {
            fs::write(
                out.join("debug.rs"),
                String::from_iter(redacted.iter().map(redaction::debug)),
            )?;
            let public = compiler.file_descriptor_set();
            fs::write(out.join("methods.rs"), methods(&public))?;
            let list = fs::read_to_string("proto/additions.txt")?;
            fs::write(out.join("additions.rs"), additions::finders(&public, &list))?;
        }
        pools.push(compiler.descriptor_pool());
        let mut config = tonic_prost_build::Config::new();
        // Type names let the code look up a message's descriptor.
        config.enable_type_names();
        config.skip_debug(redacted.iter().map(|message| format!(".{}", message.full_name())));
        // These would enlarge every request of a batch.
        config.boxed(".paycore.v1.Request.command.create_transaction");
        config.boxed(".paycore.v1.Request.command.reverse_transaction");
        config.boxed(".paycore.v1.Request.command.create_envelope");
        config.boxed(".paycore.v1.Request.command.signed");
        // Internal messages use `Bytes`, so that records and replies are not copied out of the
        // receive buffer.
        let mut services = tonic_prost_build::configure().bytes(".paycore.cluster.v1");
        if descriptors == "cluster.bin" {
            services = services.codec_path("crate::codec::WeighingCodec");
        }
        services.compile_fds_with_config(compiler.file_descriptor_set(), config)?;
    }
    let [public, cluster] = &pools[..] else { unreachable!("there are two packages") };
    fs::write(out.join("schemas.rs"), schemas::generate(public, cluster))?;

    erase_unary_calls(&out.join("paycore.v1.rs"), &[ERASED_CLIENT, ERASED_SERVER])?;

    // A second copy of `Payments` and `Envelopes` for gateways, which use hand-written message types.
    let own = out.join("gateway");
    fs::create_dir_all(&own)?;
    let payments = protox::compile(["paycore/v1/payments.proto"], ["proto"])?;
    tonic_prost_build::configure()
        .build_client(false)
        .codec_path("crate::codec::SmallCodec")
        .extern_path(".paycore.v1", "crate::proto::v1")
        .extern_path(".paycore.v1.SessionRequest", "crate::session::Frame")
        .extern_path(".paycore.v1.SubmitBatchRequest", "crate::session::SubmitBatchRequest")
        .extern_path(".paycore.v1.SessionResponse", "crate::session::Outcomes")
        .extern_path(".paycore.v1.SubmitBatchResponse", "crate::Encoded")
        .extern_path(".paycore.v1.Envelope", "crate::EnvelopeView")
        .out_dir(own)
        .compile_fds(payments)?;
    generate_feed_server(&out.join("feed"))?;

    fs::write(
        out.join("catalogue_table.rs"),
        catalogue::table(&fs::read_to_string("catalogue.toml")?)?,
    )?;
    Ok(())
}
