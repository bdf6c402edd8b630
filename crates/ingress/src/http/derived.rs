//! Serves a derived route: reads the request, calls the gRPC method in process, and writes its response.

use access::Remote;
use actix_web::http::header::{CACHE_CONTROL, CONTENT_TYPE, HeaderValue, LINK};
use actix_web::web::{BytesMut, Data, Payload};
use actix_web::{HttpRequest, HttpResponse, HttpResponseBuilder};
use bytes::Bytes;
use gateway::Outer;
use prost::Message;
use tonic::Status;
use tonic::codegen::http::Request;
use tonic::codegen::http::request::Builder;
use transcode::{AnyMessage, Decoded, Json, Route, Verb, currency_of, query};
use wire::convert::Refusal;

use super::extract::{Call, json_body};
use super::key::IdempotencyKey;
use super::outcome::Answer;
use super::problem::{Problem, REPLAYED_HEADER};
use crate::dispatch::Services;

/// The handler of every route that has none of its own.
pub(super) async fn serve(route: &'static Route, request: HttpRequest, payload: Payload) -> Answer {
    Call::open(&request, &route.method).await?.serve(route, payload).await
}

/// A message as its generated type.
pub(super) fn typed<T: Message + Default>(message: &AnyMessage) -> Result<T, Problem> {
    message.typed().map_err(|why| undecodable(&why))
}

pub(super) fn undecodable(why: &impl std::error::Error) -> Problem {
    Status::internal(why.to_string()).into()
}

pub(super) fn json_response(mut response: HttpResponseBuilder, body: Vec<u8>) -> HttpResponse {
    response.insert_header((CONTENT_TYPE, HeaderValue::from_static("application/json"))).body(body)
}

impl Call {
    pub(super) async fn serve(&self, route: &Route, payload: Payload) -> Answer {
        let request = self.admit(route, payload).await?;
        self.answer(route, &request).await
    }

    /// Reads the request, counts it against the rate limit, and checks the currencies of its amounts.
    pub(super) async fn admit(&self, route: &Route, payload: Payload) -> Result<Decoded, Problem> {
        let key = route.takes_key().then(|| IdempotencyKey::of(&self.request)).transpose()?;
        let body = match route.verb {
            Verb::Get => BytesMut::new(),
            Verb::Post => {
                json_body(
                    &self.request,
                    payload.into_inner(),
                    route.body_bytes_max(),
                    self.deadline,
                )
                .await?
            }
        };
        self.admit_body(route, key.map(|key| key.0), &body).await
    }

    /// [`Self::admit`], once the key and the body have been read.
    pub(super) async fn admit_body(
        &self,
        route: &Route,
        key: Option<String>,
        body: &[u8],
    ) -> Result<Decoded, Problem> {
        let path = super::app::parameters(&self.request);
        let request = route.decode(&path, self.request.query_string(), key, body)?;
        self.charge()?;
        if let Some(first) = request.amounts.first() {
            let currency =
                self.currency(route, &request.message, &path).await?.ok_or_else(|| {
                    let why = "has no currency to be checked against; send `units_minor` instead";
                    Refusal::field(format!("{}/amount", first.parent), why)
                })?;
            request.amounts.iter().try_for_each(|amount| amount.check(&currency))?;
        }
        Ok(request)
    }

    /// The request's own currency, or that of the first resource in its path. A resource's currency never changes, so reading
    /// it before the write leaves no race.
    async fn currency(
        &self,
        route: &Route,
        request: &AnyMessage,
        path: &[&str],
    ) -> Result<Option<String>, Problem> {
        match (currency_of(request), path.first()) {
            (own, Some(id)) if own.as_ref().is_none_or(String::is_empty) => {
                let resource = self.read_resource(&format!("{}/{id}", route.collection())).await?;
                Ok(resource.and_then(|(_, resource)| currency_of(&resource.0)))
            }
            (own, _) => Ok(own),
        }
    }

    /// Calls the method and writes its response.
    pub(super) async fn answer(&self, route: &Route, request: &Decoded) -> Answer {
        let body = self.invoke(route, request).await?;
        if route.method.output().name() == "Posted" {
            return self.respond(typed(&body.0)?, route.may_create()).await;
        }
        let mut response =
            if route.creates() { HttpResponse::Created() } else { HttpResponse::Ok() };
        if let Some(cursor) = body.next_page().filter(|_| route.verb == Verb::Get) {
            let query = query::with_cursor(self.request.query_string(), &cursor);
            response
                .insert_header((LINK, format!("<{}?{query}>; rel=\"next\"", self.request.path())));
        }
        if body.0.has("replayed") {
            response.insert_header((REPLAYED_HEADER, "true"));
        }
        if route.returns_secret() {
            response.insert_header((CACHE_CONTROL, "no-store"));
        }
        Ok(json_response(response, body.to_vec().map_err(|why| undecodable(&why))?))
    }

    /// Reads a resource by name, and returns it with its type. `None` if no route reads it.
    pub(super) async fn read_resource(
        &self,
        name: &str,
    ) -> Result<Option<(&'static str, Json)>, Problem> {
        let Some((route, path)) = Route::reading(name) else { return Ok(None) };
        let resource = self.invoke(route, &route.decode(&path, "", None, &[])?).await?;
        Ok(route.resource_type().map(|kind| (kind, resource)))
    }

    /// Calls a route's method. An invalid field is reported where the caller sent it.
    pub(super) async fn invoke(&self, route: &Route, request: &Decoded) -> Result<Json, Problem> {
        let (path, message) = (route.grpc_path(), &request.message);
        let problem = |status| {
            Problem::from(status).relocated(|field, why| route.locate(field, why, &request.amounts))
        };
        if self.grant.token_kind().is_some() {
            let head = Some(self.head(path));
            // Boxed, so that calls with an API key do not carry its state.
            let guarded =
                Box::pin(self.services().call_as(&self.grant, route, message, head, self.outer()));
            return guarded.await.map(Json).map_err(problem);
        }
        let bytes = self.grpc(path, message.bytes()).await.map_err(problem)?;
        Ok(Json(AnyMessage::new(&route.method.output(), bytes)))
    }

    /// Calls a method with an encoded request, and returns its encoded response.
    pub(super) async fn grpc(&self, path: &str, message: &[u8]) -> Result<Bytes, Status> {
        let request =
            self.head(path).body(message).map_err(|why| Status::internal(why.to_string()))?;
        self.services().clone().call_in_process(self.outer(), request).await
    }

    /// A gRPC call with the request's headers as metadata, except for `grpc-*` and `content-*`,
    /// which describe the transport.
    fn head(&self, path: &str) -> Builder {
        let mut request = Request::post(path);
        for (name, value) in self.request.headers() {
            if !["grpc-", "content-"].iter().any(|prefix| name.as_str().starts_with(prefix)) {
                request = request.header(name.as_str(), value.as_bytes());
            }
        }
        if let Some(remote) = self.request.conn_data::<Remote>() {
            request = request.extension(remote.clone());
        }
        if let Some(signature) = self.grant.signature() {
            request = request.extension(signature.clone());
        }
        request
    }

    pub(super) fn services(&self) -> &Services {
        self.request.app_data::<Data<Services>>().expect("the app is made with them")
    }

    pub(super) fn outer(&self) -> Outer {
        Outer { deadline: self.deadline, trace: self.trace.clone() }
    }
}
