//! The download of the platform certificate.

use serde_json::json;

use crate::call::{Call, Reply};
use crate::error::Result;

pub(crate) fn list(Call { listener, merchant, input, .. }: &Call) -> Result<Reply> {
    input.choice("/algorithm_type", &["RSA", "ALL"])?;
    let certificate = &listener.key.certificate;
    let mut encrypted = merchant.apiv3_key.encrypt("certificate", certificate.pem.clone());
    if let Some(fields) = encrypted.as_object_mut() {
        fields.remove("original_type");
    }
    Ok(Reply::Json(json!({ "data": [certificate.view(&encrypted)] })))
}
