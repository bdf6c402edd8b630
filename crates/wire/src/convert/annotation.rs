//! The `memo` and `metadata` fields of requests and resources.

use std::collections::HashMap;

use ledger::Annotation;

use super::refusal::Refusal;
use super::requests::Intent;

/// A `metadata` field.
pub type Metadata = HashMap<String, String>;

/// Reads the `memo` and `metadata` fields of a request.
///
/// # Errors
/// When one exceeds its limits.
pub fn read_annotation(memo: &str, metadata: &Metadata) -> Result<Annotation, Refusal> {
    Annotation::new(memo.to_owned(), metadata.clone().into_iter().collect())
        .map_err(|why| Refusal::field(why.field(), why.to_string()))
}

/// The `memo` and `metadata` fields of a resource.
#[must_use]
pub fn annotation_fields(annotation: &Annotation) -> (String, Metadata) {
    (annotation.memo().to_owned(), annotation.metadata().clone().into_iter().collect())
}

impl Intent {
    /// Attaches the `memo` and `metadata` fields of a request, unless both are empty.
    ///
    /// # Errors
    /// When one exceeds its limits.
    #[inline]
    pub fn annotated(mut self, memo: &str, metadata: &Metadata) -> Result<Self, Refusal> {
        if !memo.is_empty() || !metadata.is_empty() {
            let annotation = read_annotation(memo, metadata)?;
            self.request.attach(|attachments| attachments.annotation = annotation);
        }
        Ok(self)
    }
}
