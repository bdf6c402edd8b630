//! Reads the requests that enable and disable a verification method.

use products::customer::wallet::{Method, WalletAction};

use super::requests::act;
use crate::convert::fields::Fields;
use crate::convert::passwords::{password, read};
use crate::convert::{Intent, Password, PasswordOwner, Refusal, TenantContext, ToIntent, invalid};
use crate::proto::v1::{self, VerificationMethod};

fn attested(fields: &mut Fields<'_>, method: i32) -> Option<Method> {
    match VerificationMethod::try_from(method) {
        Ok(VerificationMethod::OneTimeCode) => Some(Method::OneTimeCode),
        Ok(VerificationMethod::Face) => Some(Method::Face),
        Ok(VerificationMethod::Fingerprint) => Some(Method::Fingerprint),
        Ok(
            VerificationMethod::Unspecified
            | VerificationMethod::Password
            | VerificationMethod::DeviceKey,
        )
        | Err(_) => {
            fields.wrong("method", invalid::choice(method, "one_time_code, face or fingerprint"));
            None
        }
    }
}

pub fn enable_method(
    asked: &v1::EnableVerificationMethodRequest,
    context: TenantContext<'_>,
) -> Result<(PasswordOwner, (Method, Password)), Refusal> {
    read((&asked.idempotency_key, &asked.account), context, |fields| {
        attested(fields, asked.method).zip(password(fields, "password", &asked.password))
    })
}

impl ToIntent for v1::DisableVerificationMethodRequest {
    fn to_intent<'a>(&self, context: impl Into<TenantContext<'a>>) -> Result<Intent, Refusal> {
        let about = (self.idempotency_key.as_str(), self.account.as_str());
        let (owner, method) = read(about, context, |fields| attested(fields, self.method))?;
        Ok(act(owner, WalletAction::DisableMethod(method)))
    }
}
