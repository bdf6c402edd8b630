//! Compiles the peer protocol. Needs no `protoc` on the machine.

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo::rerun-if-changed=proto");
    let descriptors = protox::compile(["proto/peer.proto"], ["proto"])?;
    // `Bytes` fields share the socket's read buffer.
    tonic_prost_build::configure()
        .bytes(".")
        .codec_path("crate::transport::codec::ParcelCodec")
        .compile_fds(descriptors)?;
    Ok(())
}
