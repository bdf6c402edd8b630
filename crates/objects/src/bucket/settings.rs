//! Reads the `AWS_*` variables.

use std::collections::BTreeMap;

use http::HeaderMap;
use object_store::ClientOptions;
use object_store::aws::{AmazonS3Builder, Checksum};
use reqwest::Url;

/// The sources of credentials in the order in which the library tries them, each with the variables
/// that it needs. If none is complete, the library asks the machine's metadata service unbidden.
const SOURCES: [&[&str]; 4] = [
    &["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"],
    &["AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN"],
    &["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"],
    &["AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"],
];

const ENDPOINTS: [&str; 3] = ["AWS_ENDPOINT", "AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3"];
const VIRTUAL_HOSTED: &str = "AWS_VIRTUAL_HOSTED_STYLE_REQUEST";

/// The domains of Aliyun OSS and Tencent COS, each with the beginnings of its regions' endpoints.
/// Both want the bucket in the host name, and neither honours `If-None-Match` in a write.
const VENDORS: [(&str, &[&str]); 3] = [
    (".aliyuncs.com", &["oss-", "s3.oss-"]),
    (".myqcloud.com", &["cos."]),
    (".tencentcos.cn", &["cos.", "cos-internal."]),
];

pub(super) struct Settings {
    variables: BTreeMap<String, String>,
    bucket: String,
    /// The store is known to refuse or ignore a conditional write.
    pub(super) lacks_conditions: bool,
}

impl Settings {
    /// An empty variable counts as unset.
    pub(super) fn read(
        bucket: &str,
        variables: impl IntoIterator<Item = (String, String)>,
    ) -> Result<Self, String> {
        let mut variables = BTreeMap::from_iter(variables);
        variables.retain(|name, value| name.starts_with("AWS_") && !value.is_empty());
        check_credentials(|name| variables.contains_key(name))?;
        let mut settings = Self { variables, bucket: bucket.to_owned(), lacks_conditions: false };
        if let Some(name) = ENDPOINTS.iter().rfind(|it| settings.variables.contains_key(**it)) {
            settings.address_bucket(name)?;
        }
        Ok(settings)
    }

    /// Puts the bucket into the endpoint's host name if it belongs there. The library expects to
    /// find it there, and would otherwise ignore it.
    fn address_bucket(&mut self, name: &str) -> Result<(), String> {
        let text = self.variables.get(name).cloned().unwrap_or_default();
        let url = Url::parse(&text).ok().filter(Url::has_host);
        let mut url = url.ok_or_else(|| format!("{name} is {text:?}; write https://HOST"))?;
        let host = url.host_str().unwrap_or_default().to_owned();
        let vendor = VENDORS.iter().find(|(domain, _)| host.ends_with(domain));
        self.lacks_conditions = vendor.is_some();
        let own = format!("{}.", self.bucket);
        let is_region =
            vendor.is_some_and(|(_, starts)| starts.iter().any(|it| host.starts_with(it)));
        let is_virtual = match self.variables.get(VIRTUAL_HOSTED) {
            Some(flag) => is_true(flag),
            None => is_region && !host.starts_with(&own),
        };
        if !is_virtual {
            return Ok(());
        }
        let names_bucket = host.starts_with(&own) || url.path().trim_matches('/') == self.bucket;
        let is_other_bucket = vendor.is_some() && !is_region;
        if !names_bucket
            && (is_other_bucket
                || url.domain().is_none()
                || url.set_host(Some(&(own + &host))).is_err())
        {
            return Err(format!(
                "{name} is {text:?}, which cannot address the bucket {} by host name; name the region's endpoint, or unset {VIRTUAL_HOSTED}",
                self.bucket
            ));
        }
        self.variables.insert(name.to_owned(), url.as_str().trim_end_matches('/').to_owned());
        self.variables.insert(VIRTUAL_HOSTED.to_owned(), true.to_string());
        Ok(())
    }

    /// A builder of a client that signs and sends `headers` with every request.
    pub(super) fn builder(&self, headers: HeaderMap) -> AmazonS3Builder {
        let options = ClientOptions::new().with_default_headers(headers);
        // A bucket with Object Lock refuses an upload without a checksum. The signature needs this one anyway.
        let mut builder = AmazonS3Builder::new()
            .with_client_options(options)
            .with_checksum_algorithm(Checksum::SHA256);
        for (name, value) in &self.variables {
            if let Ok(key) = name.to_ascii_lowercase().parse() {
                builder = builder.with_config(key, value);
            }
        }
        builder.with_bucket_name(&self.bucket)
    }
}

/// As the library reads a flag.
pub(super) fn is_true(text: &str) -> bool {
    ["1", "true", "on", "yes", "y"].contains(&&*text.to_ascii_lowercase())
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
        Settings::read("books", names.iter().map(|name| ((*name).to_owned(), value.to_owned())))
            .err()
    }

    #[test]
    fn the_bucket_goes_into_the_host_name_where_the_store_or_the_flag_wants_it() {
        let address = |host: &str, flag: &str| {
            let endpoint = format!("https://{host}/");
            let variables = SOURCES[0].iter().map(|name| (*name, "x"));
            let variables = variables.chain([("AWS_ENDPOINT", &*endpoint), (VIRTUAL_HOSTED, flag)]);
            let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned()));
            Settings::read("books", variables).ok()?.variables.remove("AWS_ENDPOINT")
        };
        for (host, flag) in [
            ("oss-cn-hangzhou.aliyuncs.com", ""),
            ("s3.oss-cn-hangzhou.aliyuncs.com", ""),
            ("cos.ap-guangzhou.myqcloud.com", ""),
            ("store.test:9000", "true"),
        ] {
            let expected = Some(format!("https://books.{host}"));
            assert_eq!(address(host, flag), expected);
            assert_eq!(address(&format!("books.{host}"), "true"), expected);
            assert_eq!(address(host, "false"), Some(format!("https://{host}/")));
        }
        for host in ["127.0.0.1:9000", "other.cos.ap-guangzhou.myqcloud.com"] {
            assert_eq!(address(host, "true"), None);
            assert_eq!(address(host, ""), Some(format!("https://{host}/")));
        }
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
