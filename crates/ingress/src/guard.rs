//! The only entry point for customer sessions, merchant keys and checkout links.
//!
//! Every method refuses these credentials unless the call is [`Admitted`], and only this module
//! admits calls. It does so if the proto opens the method to the credential and the request
//! satisfies that [`AccessRule`]. It then removes from the response whatever the caller may not
//! see. Calls with an API key need no guard.

use access::{Remote, TokenKind};
use gateway::{AUTHORIZATION, Admitted, Grant, Outer, PROOF, TENANT, deadline, refused};
use http_body_util::{BodyExt, Full, Limited};
use prost::Message;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http::request::Builder;
use tonic::codegen::http::{HeaderValue, Request, Response};
use transcode::{
    AnyMessage, Audience, DynamicMessage, MethodDescriptor, Route, enum_value, field_name,
    method_at, own_rows,
};
use wire::catalogue::Kind;
use wire::convert::{Forbidden, Refusal};
use wire::proto::v1::{self, AccessRule};
use wire::status::{self, DecodedStatus};
use wire::strict::check_lists;

use crate::dispatch::Services;
use crate::in_process::{frame, message_of, unary_response, unframe};

/// The largest request, as on a derived HTTP route.
const REQUEST_BYTES_MAX: usize = 64 << 10;

/// Maps an id's prefix to its collection, for requests that give a bare id.
const COLLECTIONS: [(&str, &str); 6] = [
    ("chg_", "charges/"),
    ("off_", "offers/"),
    ("ref_", "refunds/"),
    ("rep_", "repayments/"),
    ("sord_", "service-orders/"),
    ("svc_", "services/"),
];

/// A request extension: this credential has been verified, so the guard need not do that again.
#[derive(Clone, Debug)]
pub(crate) struct Verified(pub(crate) Grant);

/// The rule that opens a method to a restricted caller.
pub(crate) fn rule(
    grant: &Grant,
    method: &MethodDescriptor,
) -> Result<&'static AccessRule, Refusal> {
    let rule = audience(grant).and_then(|audience| audience.rule(method));
    let rule = rule.ok_or(Refusal::PermissionDenied(Forbidden::Closed))?;
    if rule.needs_confirmed_key && grant.is_unconfirmed() {
        return Err(Refusal::PermissionDenied(Forbidden::UnconfirmedKey));
    }
    Ok(rule)
}

/// Whether a caller may read a resource by this name, with no more to remove from it than its hidden fields. If not, the request
/// must pass the whole guard.
pub(crate) fn admits_read(grant: &Grant, method: &MethodDescriptor, name: &str) -> bool {
    let Some(audience) = audience(grant) else { return true };
    audience.rule(method).is_some_and(|rule| {
        let AccessRule {
            own,
            own_if_set,
            own_rows,
            unset,
            only,
            hides_rejection_details,
            needs_confirmed_key,
        } = rule;
        own.iter().all(|field| field == "name" && grant.owns(name))
            && [own_if_set, unset, only].iter().all(|fields| fields.is_empty())
            && own_rows.is_empty()
            && !hides_rejection_details
            && !needs_confirmed_key
    })
}

pub(crate) fn sees_hidden_fields(grant: &Grant) -> bool {
    audience(grant).is_none_or(Audience::sees_hidden_fields)
}

fn audience(grant: &Grant) -> Option<Audience> {
    grant.token_kind().map(|kind| match kind {
        TokenKind::Session => Audience::Customer,
        TokenKind::MerchantKey => Audience::Merchant,
        TokenKind::CheckoutLink => Audience::CheckoutLink,
    })
}

fn forbidden(why: Forbidden) -> Status {
    refused(Refusal::PermissionDenied(why))
}

fn internal(why: impl std::fmt::Display) -> Status {
    Status::internal(why.to_string())
}

fn text(message: &DynamicMessage, field: &str) -> Option<String> {
    message.get_field_by_name(field)?.as_str().map(str::to_owned)
}

impl Services {
    /// Serves a gRPC call that has a restricted credential.
    pub(crate) async fn guard(self, call: Request<Body>) -> Result<Response<Body>, Status> {
        let (mut head, body) = call.into_parts();
        let header = |name: &str| head.headers.get(name).map(HeaderValue::as_bytes);
        let deadline = deadline::of_header(header(deadline::TIMEOUT)).map_err(refused)?;
        let grant = if let Some(Verified(grant)) = head.extensions.get() {
            grant.clone()
        } else {
            self.hosts.check(None, header("origin")).map_err(refused)?;
            let authorization = header(AUTHORIZATION).unwrap_or_default();
            self.api.verify(authorization, header(TENANT), deadline).await?
        };
        if let Some(remote) = head.extensions.get::<Remote>() {
            remote.assign(grant.tenant);
        }
        let method = method_at(head.uri.path()).ok_or_else(|| forbidden(Forbidden::Closed))?;
        let rule = rule(&grant, &method).map_err(refused)?;

        let too_large = |_| refused(Refusal::BodyTooLarge(REQUEST_BYTES_MAX));
        let body = Limited::new(body, REQUEST_BYTES_MAX).collect().await.map_err(too_large)?;
        let malformed = || Status::invalid_argument("send one uncompressed request message");
        let bytes = unframe(&body.to_bytes()).ok_or_else(malformed)?;
        check_lists(head.uri.path(), &bytes, REQUEST_BYTES_MAX).map_err(refused)?;
        let request = DynamicMessage::decode(method.input(), bytes).map_err(|_| malformed())?;
        self.check(&grant, rule, &request, Outer { deadline, trace: None }).await?;

        // A proof attests something to the risk engine, which only the tenant may do.
        head.headers.remove(PROOF);
        head.headers.remove("content-length");
        head.extensions.insert(Admitted(grant.clone()));
        // The method gets the message that was checked, not the bytes that were sent.
        let call = Request::from_parts(head, Body::new(Full::new(frame(&request.encode_to_vec()))));
        let Ok(response) = self.route(call).await;
        if method.is_server_streaming() {
            return Ok(response);
        }
        filter(&grant, rule, &method, response).await
    }

    /// Checks a request against its method's rule. A rule that names no field of it admits nothing.
    pub(crate) async fn check(
        &self,
        grant: &Grant,
        rule: &AccessRule,
        request: &DynamicMessage,
        outer: Outer,
    ) -> Result<(), Status> {
        let only_tenant =
            |field: &str| forbidden(Forbidden::TenantOnly(field_name(request, field)));
        if let Some(field) = rule.unset.iter().find(|field| request.has_field_by_name(field)) {
            return Err(only_tenant(field));
        }
        for (field, value) in rule.only.iter().filter_map(|only| only.split_once('=')) {
            if enum_value(request, field).is_none_or(|sent| sent != value)
                && request.has_field_by_name(field)
            {
                return Err(only_tenant(field));
            }
        }
        let required = rule.own.iter().map(|path| (path, false));
        for (path, may_be_empty) in required.chain(rule.own_if_set.iter().map(|path| (path, true)))
        {
            let (field, parties) = path.split_once('.').unwrap_or((path, ""));
            let not_own = || forbidden(Forbidden::NotOwn(field_name(request, field)));
            let names = match text(request, field) {
                Some(name) if !parties.is_empty() => {
                    let resource = self.read(grant, &name, outer.clone()).await?;
                    let resource = resource.ok_or_else(not_own)?;
                    parties
                        .split('|')
                        .filter_map(|party| resource.text(party))
                        .map(str::to_owned)
                        .collect()
                }
                name => Vec::from_iter(name),
            };
            if !names.iter().any(|name| grant.owns(name) || may_be_empty && name.is_empty()) {
                return Err(not_own());
            }
        }
        Ok(())
    }

    /// Reads a resource to check its owner, without showing it to the caller. `None` if the name is
    /// not that of a resource.
    async fn read(
        &self,
        grant: &Grant,
        name: &str,
        outer: Outer,
    ) -> Result<Option<AnyMessage>, Status> {
        let collection = COLLECTIONS.iter().find(|(prefix, _)| name.starts_with(prefix));
        let name = [collection.map_or("", |(_, collection)| collection), name].concat();
        let Some((route, ids)) = Route::reading(&name) else { return Ok(None) };
        let request = route.decode(&ids, "", None, &[]).map_err(refused)?.message;
        let response = self.admit(grant, route, &request, None, outer).await?;
        Ok(Some(AnyMessage::new(&route.method.output(), message_of(response).await?)))
    }

    /// Calls a method for an authenticated caller, with the checks and filters that its own gRPC call would pass. `head` has the
    /// headers and extensions that the method sees.
    pub(crate) async fn call_as(
        &self,
        grant: &Grant,
        route: &Route,
        request: &AnyMessage,
        head: Option<Builder>,
        outer: Outer,
    ) -> Result<AnyMessage, Status> {
        if grant.token_kind().is_none() {
            let response = self.admit(grant, route, request, head, outer).await?;
            return Ok(AnyMessage::new(&route.method.output(), message_of(response).await?));
        }
        let rule = rule(grant, &route.method).map_err(refused)?;
        self.check(grant, rule, &request.reflected().map_err(internal)?, outer.clone()).await?;
        let response = self.admit(grant, route, request, head, outer).await?;
        shown(grant, rule, &route.method, response).await
    }

    async fn admit(
        &self,
        grant: &Grant,
        route: &Route,
        request: &AnyMessage,
        head: Option<Builder>,
        outer: Outer,
    ) -> Result<Response<Body>, Status> {
        let mut call = head
            .unwrap_or_else(|| Request::post(route.grpc_path()))
            .extension(Admitted(grant.clone()))
            .body(Body::new(Full::new(frame(request.bytes()))))
            .map_err(internal)?;
        call.headers_mut().remove(PROOF);
        let Ok(response) = outer.scope(async { self.route(call).await }).await;
        Ok(response)
    }
}

/// A unary response's message, without what the caller may not see.
async fn shown(
    grant: &Grant,
    rule: &AccessRule,
    method: &MethodDescriptor,
    response: Response<Body>,
) -> Result<AnyMessage, Status> {
    let bytes = message_of(response).await.map_err(|status| without_details(rule, status))?;
    let mut message = AnyMessage::new(&method.output(), bytes);
    if !rule.own_rows.is_empty() {
        message =
            own_rows(&message, &rule.own_rows, |party| grant.owns(party)).map_err(internal)?;
    }
    match audience(grant) {
        Some(audience) => audience.redact(message).map_err(internal),
        None => Ok(message),
    }
}

/// Like [`shown`], as a gRPC response.
async fn filter(
    grant: &Grant,
    rule: &AccessRule,
    method: &MethodDescriptor,
    response: Response<Body>,
) -> Result<Response<Body>, Status> {
    let headers = response.headers().clone();
    unary_response(headers, frame(shown(grant, rule, method, response).await?.bytes()))
}

/// A rejection's message and metadata can reveal another account's balance or limit.
fn without_details(rule: &AccessRule, status: Status) -> Status {
    match DecodedStatus::read(&status) {
        DecodedStatus::Coded { entry, metadata, .. }
            if rule.hides_rejection_details && entry.kind == Kind::Rejection =>
        {
            status::rejected(v1::Rejected {
                code: entry.code.to_owned(),
                message: entry.code.to_lowercase().replace('_', " "),
                replayed: metadata.iter().any(|(name, _)| name == "replayed"),
                ..v1::Rejected::default()
            })
        }
        DecodedStatus::Coded { .. }
        | DecodedStatus::NotConnected { .. }
        | DecodedStatus::Foreign { .. } => status,
    }
}
