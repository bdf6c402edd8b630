//! Keeps a context's commands and API key from reaching another cluster by accident.

use app::Invocation;
use app::config::settings::Secret;
use app::context::{Aliases, Contexts};
use app::exit::Failure;
use app::options::urls_of;
use app::outbound::is_loopback;

fn setting(context: &Aliases, name: &str) -> Option<String> {
    let (_, value) = context.settings().into_iter().find(|(it, _)| *it == name)?;
    value.as_str().map(str::to_owned)
}

/// Whether a key from the environment would replace another one of this context.
pub(super) fn replaces_key(context: &Aliases, key: &str) -> bool {
    setting(context, "client.api_key").is_some_and(|own| own != key)
}

/// Refuses a key from the environment that may be left over from work on another cluster.
pub(super) fn check_key(invocation: &Invocation, context: &Aliases) -> Result<(), Failure> {
    let (client, layers) = (&invocation.settings.client, &invocation.layers);
    let is_exposed =
        layers.is_from_variable("client.api_key") && layers.is_from_file("client.endpoint");
    let Some(key) = client.api_key.as_ref().map(Secret::reveal).filter(|_| is_exposed) else {
        return Ok(());
    };
    let refusal = |why: String| {
        Failure::config(why).with_hint("unset it, or name the gateway with --endpoint")
    };
    if let Some(name) = invocation.context_flag().filter(|_| replaces_key(context, key)) {
        return Err(refusal(format!(
            "the context `{name}` has its own API key, but PAYCORE_API_KEY is set"
        )));
    }
    let Ok(contexts) = Contexts::of_user() else { return Ok(()) };
    let has_key = |it: &Aliases| setting(it, "client.api_key").as_deref() == Some(key);
    let is_owner = |name: &String| {
        contexts.find(name).and_then(Aliases::open).is_ok_and(|other| {
            has_key(&other)
                && setting(&other, "client.endpoint").is_some_and(|it| it != client.endpoint)
        })
    };
    match contexts.names().unwrap_or_default().into_iter().find(is_owner) {
        Some(name) if !has_key(context) => Err(refusal(format!(
            "PAYCORE_API_KEY has the key of the context `{name}`, which is not sent to {}",
            client.endpoint
        ))),
        _ => Ok(()),
    }
}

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
