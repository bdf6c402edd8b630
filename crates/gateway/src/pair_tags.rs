//! The tags by which a wallet's metadata is indexed.
//!
//! History cannot be rewritten, so an index entry outlives its wallet's erasure. Under a plain hash it would confirm a guess of the
//! pair. A tag is a MAC under the secret that never rotates, which only gateways have.

use access::MacKey;
use ledger::{Annotation, ObjectType, PairTag, Parent, Request, TenantId, codec, metadata_index};
use wire::convert::TrailSecret;

use crate::services::passwords::Passwords;

/// The first secret makes new tags. Without one there are no tags, and the ledger uses [`PairTag::ANY`].
#[derive(Clone, Debug)]
pub(crate) struct PairTags(Vec<MacKey>);

impl PairTags {
    pub(crate) fn new(passwords: Option<&Passwords>) -> Self {
        Self(passwords.into_iter().flat_map(Passwords::stored_secrets).cloned().collect())
    }

    /// The secret for the aliases of erased accounts, which outlive them for the same reason.
    pub(crate) fn trail_secret(&self) -> Option<TrailSecret> {
        self.0.first().map(|secret| TrailSecret(secret.derive(b"erased alias", &[])))
    }

    /// Attaches the tags of a request's metadata. The ledger uses them if that is a wallet's.
    #[cold]
    pub(crate) fn attach(&self, request: &mut Request) {
        let Some((secret, annotation)) = self.0.first().zip(request.annotation()) else { return };
        let of_pair = |(key, value): (&String, &String)| tag(secret, request.tenant, key, value);
        let tags: Vec<_> = annotation.personal_pairs().map(of_pair).collect();
        if !tags.is_empty() {
            request.attach(|it| it.pair_tags = Some(tags));
        }
    }

    /// Every index that may have objects with a pair: the plain one, one for each secret, and that of gateways without a secret.
    pub(crate) fn indexes(
        &self,
        tenant: TenantId,
        kind: ObjectType,
        key: &str,
        value: &str,
    ) -> Vec<Parent> {
        let tags = self.0.iter().map(|secret| tag(secret, tenant, key, value));
        let tags = tags.chain(Annotation::is_personal(key).then_some(PairTag::ANY));
        let tagged = tags.map(|tag| tag.index(tenant, kind));
        tagged.chain([metadata_index(tenant, kind, key, value)]).collect()
    }
}

fn tag(secret: &MacKey, tenant: TenantId, key: &str, value: &str) -> PairTag {
    let mut pair = Vec::new();
    codec::put_cold(&(tenant, key, value), &mut pair);
    PairTag(
        *secret.derive(b"metadata pair", &pair).first_chunk().expect("32 bytes have a first half"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pair_is_found_after_its_password_secret_has_gone() {
        let [first, second, third] = [(); 3].map(|()| MacKey::random().unwrap());
        let under = |secret| {
            let passwords = Passwords::new(secret).with_secret_for_owners(first.clone());
            PairTags::new(Some(&passwords))
        };
        let (tenant, kind) = (TenantId(7), ObjectType::Account);
        let written = tag(&under(second).0[0], tenant, "tier", "gold").index(tenant, kind);
        assert!(under(third).indexes(tenant, kind, "tier", "gold").contains(&written));
    }
}
