//! The verification methods that a wallet lets its tenant attest: a one-time code, a face and a fingerprint.
//!
//! paycore cannot check them, so each lets the tenant spend without the password. The owner therefore enables each with the
//! password, and it ends with that password.

use bincode::{Decode, Encode};
use ledger::{Directory, Feature, Present, Rejection, TenantId};

use crate::customer::body::Body;
use crate::message::consent::Method;

const ATTESTED: [Method; 3] = [Method::OneTimeCode, Method::Face, Method::Fingerprint];

/// Whether each of [`ATTESTED`] is enabled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(in crate::customer) struct Methods([bool; 3]);

impl Body {
    /// The methods that the tenant may attest.
    pub fn enabled_methods(
        &self,
        tenant: TenantId,
        directory: &Directory,
    ) -> impl Iterator<Item = Method> {
        let Methods(enabled) = self.methods_in_force(tenant, directory);
        ATTESTED.into_iter().zip(enabled).filter_map(|(method, is_on)| is_on.then_some(method))
    }

    fn methods_in_force(&self, tenant: TenantId, directory: &Directory) -> Methods {
        self.methods.unwrap_or_else(|| {
            let has_all =
                !directory.has(Feature::EnabledMethods) || directory.keeps_methods(tenant);
            Methods([has_all && self.password.is_some(); 3])
        })
    }

    /// Disabling a method also ends the authorizations that it gave.
    pub(super) fn switch_method(
        &mut self,
        method: Method,
        is_on: bool,
        tenant: TenantId,
        directory: &Directory,
    ) -> Result<(), Rejection> {
        let Methods(mut enabled) = self.methods_in_force(tenant, directory);
        let found = ATTESTED.into_iter().zip(&mut enabled).find(|(one, _)| *one == method);
        let (_, switch) = found.ok_or(Rejection::InvalidCommand)?;
        *switch = is_on;
        self.methods = Some(Methods(enabled));
        self.wallet.authorized.retain(|one| is_on || one.method != method);
        Ok(())
    }

    pub(super) fn end_methods(&mut self, present: Present<'_>) {
        if present.has(Feature::EnabledMethods) {
            self.methods = Some(Methods::default());
        }
    }
}
