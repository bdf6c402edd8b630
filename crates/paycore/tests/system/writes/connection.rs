//! Calls any public method by name, with a request in protobuf's text format.

use std::sync::LazyLock;

use prost::Message as _;
use protox::prost_reflect::{
    DescriptorPool, DynamicMessage, MessageDescriptor, MethodDescriptor, Value,
};
use tonic::Status;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::transport::Channel;
use wire::status::DecodedStatus;

use crate::support::{ask, get, until};

pub(crate) fn methods() -> &'static [MethodDescriptor] {
    static METHODS: LazyLock<Vec<MethodDescriptor>> = LazyLock::new(|| {
        let pool = DescriptorPool::decode(wire::proto::DESCRIPTORS).unwrap();
        pool.services().flat_map(|service| service.methods().collect::<Vec<_>>()).collect()
    });
    &METHODS
}

#[derive(Clone)]
pub(crate) struct Gateway {
    pub(crate) grpc: String,
    pub(crate) http: String,
    pub(crate) bank: String,
    /// The operator's API key.
    pub(crate) operator: String,
}

/// What a call sends beside its request.
#[derive(Default)]
pub(super) struct Headers<'a> {
    /// `None` for the operator's.
    pub(super) api_key: Option<&'a str>,
    pub(super) tenant: usize,
    pub(super) reason: &'a str,
    pub(super) idempotency_key: &'a str,
}

pub(crate) struct Connection {
    gateway: Gateway,
    channel: Channel,
    runtime: tokio::runtime::Runtime,
}

impl Connection {
    pub(crate) fn new(gateway: &Gateway) -> Self {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let endpoint = Channel::from_shared(format!("http://{}", gateway.grpc)).unwrap();
        let channel = runtime.block_on(async { endpoint.connect_lazy() });
        Self { gateway: gateway.clone(), channel, runtime }
    }

    pub(super) fn administer(&self, method: &str, request: &str) -> DynamicMessage {
        self.grpc(method, request, &Headers::default()).unwrap()
    }

    /// The final response or error, as text. A request that starts with a path goes over HTTP.
    pub(super) fn call(
        &self,
        method: &str,
        request: &str,
        headers: &Headers<'_>,
    ) -> Result<String, String> {
        if method == "BankCode" {
            let path = format!("/codes/{}", &request[request.len() - 4..]);
            return Ok(format!("code:\"{}\"", get(&self.gateway.bank, &path).unwrap().1.trim()));
        }
        let text = match request.split_once(' ').filter(|_| request.starts_with('/')) {
            Some((path, body)) => self.post(path, body, headers)?,
            None => self.grpc(method, request, headers)?.to_text_format(),
        };
        let failures = ["rejected{", "failed{", "\"rejected\":", "\"failed\":"];
        if failures.iter().any(|it| text.contains(*it)) { Err(text) } else { Ok(text) }
    }

    fn metadata(&self, headers: &Headers<'_>) -> [(&'static str, String); 4] {
        let api_key = headers.api_key.unwrap_or(self.gateway.operator.as_str());
        [
            ("authorization", format!("Bearer {api_key}")),
            ("paycore-tenant", headers.tenant.to_string()),
            ("paycore-reason", headers.reason.to_owned()),
            ("grpc-timeout", "30S".to_owned()),
        ]
    }

    fn post(&self, path: &str, body: &str, headers: &Headers<'_>) -> Result<String, String> {
        let head = format!(
            "POST {path} HTTP/1.1\r\n{}Idempotency-Key: {}\r\nContent-Type: application/json\r\nContent-Length: {}\r\n",
            self.metadata(headers).map(|(name, value)| format!("{name}: {value}\r\n")).concat(),
            headers.idempotency_key,
            body.len(),
        );
        let (status, text) =
            until(path, || ask(&self.gateway.http, &head, body).filter(|it| it.0 < 500));
        if status < 300 { Ok(text) } else { Err(text) }
    }

    fn grpc(
        &self,
        name: &str,
        text: &str,
        headers: &Headers<'_>,
    ) -> Result<DynamicMessage, String> {
        let method = methods().iter().find(|it| it.name() == name).ok_or("no such method")?;
        let mut message = DynamicMessage::parse_text_format(method.input(), text)
            .map_err(|why| why.to_string())?;
        if let Some(Value::String(key)) = message.get_field_by_name_mut("idempotency_key")
            && key.is_empty()
        {
            key.push_str(headers.idempotency_key);
        }
        until(name, || {
            let status = match self.send(method, message.clone(), &self.metadata(headers)) {
                Ok(response) => return Some(Ok(response)),
                Err(status) => status,
            };
            let DecodedStatus::Coded { entry, message, .. } = DecodedStatus::read(&status) else {
                return None;
            };
            (!entry.retryable).then(|| Err(format!("{}: {message}", entry.code)))
        })
    }

    /// Makes one attempt. For a stream, returns the first message.
    pub(crate) fn send(
        &self,
        method: &MethodDescriptor,
        message: DynamicMessage,
        metadata: &[(&'static str, String)],
    ) -> Result<DynamicMessage, Status> {
        let mut request = tonic::Request::new(message);
        for (name, value) in metadata {
            request.metadata_mut().insert(*name, value.parse().unwrap());
        }
        let path = format!("/{}/{}", method.parent_service().full_name(), method.name());
        let mut client = tonic::client::Grpc::new(self.channel.clone());
        self.runtime.block_on(client.ready()).map_err(|why| Status::unknown(why.to_string()))?;
        let call = client.unary(request, path.parse().unwrap(), Dynamic(method.output()));
        self.runtime.block_on(call).map(tonic::Response::into_inner)
    }
}

/// Encodes any message, and decodes those of one type.
#[derive(Clone)]
struct Dynamic(MessageDescriptor);

impl Codec for Dynamic {
    type Encode = DynamicMessage;
    type Decode = DynamicMessage;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        self.clone()
    }

    fn decoder(&mut self) -> Self {
        self.clone()
    }
}

impl Encoder for Dynamic {
    type Item = DynamicMessage;
    type Error = Status;

    fn encode(&mut self, message: DynamicMessage, to: &mut EncodeBuf<'_>) -> Result<(), Status> {
        message.encode(to).unwrap();
        Ok(())
    }
}

impl Decoder for Dynamic {
    type Item = DynamicMessage;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<DynamicMessage>, Status> {
        Ok(Some(DynamicMessage::decode(self.0.clone(), from).unwrap()))
    }
}
