//! The gRPC protocols (public, gateway to node, node to node) and the error catalogue.

use std::path::Path;

use prost::Message as _;
use prost_types::field_descriptor_proto::Label;
use prost_types::{DescriptorProto, EnumDescriptorProto, FileDescriptorSet};
use wire::catalogue::CATALOGUE;

use crate::pins::Surface;

#[test]
fn released_protos_keep_their_services_and_fields() {
    let peer = Path::new(env!("CARGO_MANIFEST_DIR")).join("../consensus/proto");
    let mut compiler = protox::Compiler::new([peer]).unwrap();
    let peer = compiler.open_file("peer.proto").unwrap().encode_file_descriptor_set();
    let mut surface = Surface::default();
    for encoded in [wire::proto::DESCRIPTORS, wire::proto::CLUSTER_DESCRIPTORS, &peer] {
        let files = FileDescriptorSet::decode(encoded).unwrap().file;
        for file in files.iter().filter(|file| !file.package().starts_with("google.")) {
            let package = file.package();
            file.message_type.iter().for_each(|one| add_message(&mut surface, package, one));
            file.enum_type.iter().for_each(|one| add_enum(&mut surface, package, one));
            for service in &file.service {
                for method in &service.method {
                    let stream = |is_stream| if is_stream { "stream " } else { "" };
                    let signature = format!(
                        "rpc ({}{}) returns ({}{})",
                        stream(method.client_streaming()),
                        method.input_type(),
                        stream(method.server_streaming()),
                        method.output_type(),
                    );
                    let name = format!("{package}.{}/{}", service.name(), method.name());
                    surface.add(&name, [signature]);
                }
            }
        }
    }
    surface.check("protos.txt");
}

fn add_message(surface: &mut Surface, scope: &str, message: &DescriptorProto) {
    let name = format!("{scope}.{}", message.name());
    surface.add(&name, ["message"]);
    for field in &message.field {
        let label = match (field.label(), field.oneof_index) {
            _ if field.proto3_optional() => "optional ".to_owned(),
            (_, Some(index)) => {
                format!("oneof {} ", message.oneof_decl[usize::try_from(index).unwrap()].name())
            }
            (Label::Repeated, None) => "repeated ".to_owned(),
            (Label::Required, None) => "required ".to_owned(),
            (Label::Optional, None) => String::new(),
        };
        let scalar = field.r#type().as_str_name().trim_start_matches("TYPE_").to_lowercase();
        let kind = field.type_name.clone().unwrap_or(scalar);
        let declaration = format!("{label}{kind} = {}", field.number());
        surface.add(&format!("{name}.{}", field.name()), [declaration]);
    }
    message.nested_type.iter().for_each(|nested| add_message(surface, &name, nested));
    message.enum_type.iter().for_each(|nested| add_enum(surface, &name, nested));
}

fn add_enum(surface: &mut Surface, scope: &str, declared: &EnumDescriptorProto) {
    for value in &declared.value {
        surface.add(&format!("{scope}.{}.{}", declared.name(), value.name()), [value.number()]);
    }
}

#[test]
fn released_error_codes_keep_their_statuses() {
    let mut surface = Surface::default();
    for entry in CATALOGUE {
        let facts = [
            format!("{:?}", entry.kind).to_lowercase(),
            format!("grpc {}", entry.grpc),
            format!("http {}", entry.http),
            format!("exit {}", entry.exit),
            format!("retryable {}", entry.retryable),
        ];
        surface.add(entry.code, facts);
    }
    surface.check("errors.txt");
}
