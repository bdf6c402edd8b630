//! Keeps a context's commands and API key from reaching another cluster by accident.

use app::Invocation;
use app::context::Aliases;
use app::exit::Failure;
use app::options::urls_of;
use app::outbound::is_loopback;

/// Refuses an endpoint that is not the context's, if a leftover variable may have set it, or if the context's key would reach a stranger.
pub(super) fn check_endpoint(invocation: &Invocation, context: &Aliases) -> Result<(), Failure> {
    let (client, kept) = (&invocation.settings.client, context.settings());
    let kept = |name| kept.iter().find(|(it, _)| *it == name).and_then(|(_, value)| value.as_str());
    let Some(own) = kept("client.endpoint") else { return Ok(()) };
    let is_listed =
        |url: &str| urls_of(own).any(|it| it.trim_end_matches('/') == url.trim_end_matches('/'));
    let others: Vec<_> = urls_of(&client.endpoint).filter(|url| !is_listed(url)).collect();
    let Some(other) = others.first() else { return Ok(()) };
    if let Some(name) = invocation.context_flag()
        && invocation.layers.is_from_variable("client.endpoint")
    {
        return Err(Failure::config(format!(
            "the context `{name}` is for {own}, but PAYCORE__CLIENT__ENDPOINT names {other}"
        ))
        .with_hint("unset the variable, or leave out --context"));
    }
    // Only the cluster's own gateways have a certificate of its authority.
    let has_own_authority = client.ca.as_deref().is_some_and(|ca| ca.to_str() == kept("client.ca"));
    let is_safe = |url: &str| is_loopback(url) || has_own_authority && url.starts_with("https://");
    let is_kept_key =
        kept("client.api_key").is_some() && invocation.layers.is_from_file("client.api_key");
    match others.into_iter().find(|url| !is_safe(url)).filter(|_| is_kept_key) {
        Some(stranger) => Err(Failure::config(format!(
            "the API key in {} is for {own}, and is not sent to {stranger}",
            context.path().display()
        ))
        .with_hint("pass --context for another cluster, or set PAYCORE_API_KEY")),
        None => Ok(()),
    }
}
