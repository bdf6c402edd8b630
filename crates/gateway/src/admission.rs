//! The first step of every method: authenticate the call, check its scope, and count it against the rate limit.
//!
//! The work is done on a call's [`Head`], so it is compiled once and not for each request type.

use std::sync::Arc;

use runtime::Instant;
use tonic::metadata::MetadataMap;
use tonic::{Extensions, Request, Status};
use wire::audit_log::REASON;
use wire::convert::{ALIASES_HEADER, Refusal};
use wire::status;

use crate::api::{Api, refused};
use crate::auth::{AUTHORIZATION, Admitted, Grant, SignedCall, TENANT};
use crate::deadline;
use crate::outer::Outer;
use crate::trace::About;
use crate::write::{Caller, PROOF};

/// A call without its message.
#[derive(Clone, Copy)]
struct Head<'a> {
    api: &'a Api,
    metadata: &'a MetadataMap,
    extensions: &'a Extensions,
    message_type: &'static str,
}

impl Api {
    /// Authenticates a call, and checks nothing else.
    pub(crate) fn authenticate<T>(&self, call: &Request<T>) -> Result<Grant, Status> {
        self.head(call).authenticate()
    }

    /// Authenticates a read, and counts it against the rate limit.
    pub(crate) fn authorize_read<T>(&self, call: &Request<T>) -> Result<(Grant, Caller), Status> {
        self.head(call).read()
    }

    /// Authenticates a write, checks its scope, and counts it against the rate limit.
    pub(crate) fn authorize_write<T>(&self, call: &Request<T>) -> Result<(Grant, Caller), Status> {
        self.head(call).write()
    }

    /// Authenticates a call with many writes, and checks its scope. The method counts them against the rate limit.
    pub(crate) fn authorize_batch<T>(&self, call: &Request<T>) -> Result<Grant, Status> {
        self.head(call).writer()
    }

    /// Admits only the tenant's lender or the operator, and counts the call against the rate limit.
    pub(crate) fn authorize_lender<T>(&self, call: &Request<T>) -> Result<(Grant, Caller), Status> {
        self.head(call).lend()
    }

    /// Like [`Self::authorize_write`], but also admits the lender. [`Grant::read`] then restricts a
    /// lender to lending decisions.
    pub(crate) fn authorize_lender_or_tenant<T>(
        &self,
        call: &Request<T>,
    ) -> Result<(Grant, Caller), Status> {
        let head = self.head(call);
        head.count(head.lender_or_writer()?)
    }

    /// Like [`Self::authorize_lender_or_tenant`], for a batch. The method counts its requests
    /// against the rate limit.
    pub(crate) fn authorize_lending_batch<T>(&self, call: &Request<T>) -> Result<Grant, Status> {
        self.head(call).lender_or_writer()
    }

    /// Admits only an operator, and returns the call's deadline.
    pub(crate) fn authorize_operator<T>(
        &self,
        call: &Request<T>,
    ) -> Result<(Grant, Instant), Status> {
        self.head(call).operate()
    }

    /// The deadline, trace and proof of an authenticated call. Unauthenticated calls are never
    /// traced.
    pub(crate) fn caller<T>(&self, grant: &Grant, call: &Request<T>) -> Caller {
        self.head(call).caller(grant)
    }

    fn head<'a, T>(&'a self, call: &'a Request<T>) -> Head<'a> {
        let (metadata, extensions) = (call.metadata(), call.extensions());
        Head { api: self, metadata, extensions, message_type: std::any::type_name::<T>() }
    }
}

impl Head<'_> {
    fn authenticate(self) -> Result<Grant, Status> {
        let header = |name| self.metadata.get(name).map(|value| value.as_bytes());
        let grant = match self.extensions.get() {
            Some(Admitted(grant)) => grant.clone(),
            None => {
                self.api.access.grant(header(AUTHORIZATION), header(TENANT)).map_err(refused)?
            }
        };
        let grant = match self.extensions.get::<SignedCall>() {
            Some(signature) => grant.with_signature(signature.clone()),
            None => grant,
        };
        let grant = grant.with_aliases(header(ALIASES_HEADER)).map_err(refused)?;
        grant.with_origin(header(REASON), self.extensions.get()).map_err(refused)
    }

    fn writer(self) -> Result<Grant, Status> {
        let grant = self.authenticate()?;
        grant.check_moves().map_err(refused)?;
        Ok(grant)
    }

    fn lender_or_writer(self) -> Result<Grant, Status> {
        let grant = self.authenticate()?;
        grant.check_lends().or_else(|_| grant.check_moves()).map_err(refused)?;
        Ok(grant)
    }

    fn lend(self) -> Result<(Grant, Caller), Status> {
        let grant = self.authenticate()?;
        grant.check_lends().map_err(refused)?;
        self.count(grant)
    }

    fn read(self) -> Result<(Grant, Caller), Status> {
        self.count(self.authenticate()?)
    }

    fn write(self) -> Result<(Grant, Caller), Status> {
        self.count(self.writer()?)
    }

    fn operate(self) -> Result<(Grant, Instant), Status> {
        let (grant, caller) = self.read()?;
        grant.check_operates().map_err(refused)?;
        if grant.signature().is_some() {
            return Err(refused(Refusal::field(
                "signature",
                "no wallet signs an operator's call; omit it",
            )));
        }
        Ok((grant, caller.deadline))
    }

    fn count(self, grant: Grant) -> Result<(Grant, Caller), Status> {
        grant.charge_one().map_err(status::rate_limited)?;
        let caller = self.caller(&grant);
        Ok((grant, caller))
    }

    fn caller(self, grant: &Grant) -> Caller {
        let header = |name: &str| self.metadata.get(name).and_then(|value| value.to_str().ok());
        let trace = match Outer::current() {
            Some(outer) => outer.trace,
            None => self.api.router.sampling().begin(header, || About::rpc(self.method())),
        };
        let proof = header(PROOF).map(Arc::from);
        let operator = grant.operator_write(self.message_type);
        let sender = Some(grant.sender());
        let (deadline, signature) = (deadline::of_call(self.metadata), grant.signature().cloned());
        let moved_aliases = grant.moved_aliases();
        Caller {
            deadline,
            trace,
            proof,
            operator,
            sender,
            signature,
            moved_aliases,
            is_bulk: false,
        }
    }

    /// The full name of the method that takes the call's message.
    fn method(self) -> String {
        let message = self.message_type.rsplit("::").next().unwrap_or_default();
        transcode::method_taking(message).unwrap_or_else(|| message.to_owned())
    }
}
