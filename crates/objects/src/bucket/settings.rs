//! Reads the `AWS_*` variables.

use std::collections::BTreeMap;

use object_store::aws::{AmazonS3Builder, Checksum};

/// The sources of credentials in the order in which the library tries them, each with the variables
/// that it needs. If none is complete, the library asks the machine's metadata service unbidden.
const SOURCES: [&[&str]; 4] = [
    &["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"],
    &["AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN"],
    &["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"],
    &["AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"],
];

/// An empty variable counts as unset.
pub(super) fn read(
    variables: impl IntoIterator<Item = (String, String)>,
) -> Result<AmazonS3Builder, String> {
    let mut variables = BTreeMap::from_iter(variables);
    variables.retain(|name, value| name.starts_with("AWS_") && !value.is_empty());
    check_credentials(|name| variables.contains_key(name))?;
    // A bucket with Object Lock refuses an upload without a checksum. The signature needs this one anyway.
    let mut builder = AmazonS3Builder::new().with_checksum_algorithm(Checksum::SHA256);
    for (name, value) in variables {
        if let Ok(key) = name.to_ascii_lowercase().parse() {
            builder = builder.with_config(key, value);
        }
    }
    Ok(builder)
}

fn check_credentials(is_set: impl Fn(&str) -> bool) -> Result<(), String> {
    if SOURCES.iter().any(|source| source.iter().all(|name| is_set(name))) {
        return Ok(());
    }
    for source in SOURCES {
        let first = |wanted: bool| source.iter().find(|name| is_set(name) == wanted);
        if let Some((set, missing)) = first(true).zip(first(false)) {
            return Err(format!("{set} is set without {missing}; set both or neither"));
        }
    }
    if is_set("AWS_METADATA_ENDPOINT") {
        return Ok(());
    }
    Err("no credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Only reads the settings. No client is built.
    fn refusal(names: &[&str], value: &str) -> Option<String> {
        read(names.iter().map(|name| ((*name).to_owned(), value.to_owned()))).err()
    }

    #[test]
    fn incomplete_credentials_never_lead_to_a_metadata_service() {
        for source in SOURCES {
            assert_eq!(refusal(source, "x"), None);
            assert!(refusal(source, "").unwrap().contains("no credentials"));
            let &[one, other] = source else { continue };
            for (set, missing) in [(one, other), (other, one)] {
                for names in [&[set][..], &[set, "AWS_METADATA_ENDPOINT"]] {
                    assert!(refusal(names, "x").unwrap().contains(&format!("without {missing}")));
                }
            }
        }
        assert_eq!(refusal(&["AWS_METADATA_ENDPOINT"], "x"), None);
    }
}
