//! The tags by which a wallet's metadata is indexed.
//!
//! History cannot be rewritten, so an index entry outlives its wallet's erasure. Under a plain hash it would confirm a guess of the
//! pair. A tag is a MAC under the password secret, which only gateways have.

use access::{MacKey, Secrets};
use ledger::{Annotation, ObjectType, PairTag, Parent, Request, TenantId, codec, metadata_index};

/// Without a secret there are no tags, and the ledger uses [`PairTag::ANY`].
#[derive(Clone, Debug)]
pub(crate) struct PairTags(pub(crate) Option<Secrets>);

impl PairTags {
    /// Attaches the tags of a request's metadata. The ledger uses them if that is a wallet's.
    #[cold]
    pub(crate) fn attach(&self, request: &mut Request) {
        let Some((secrets, annotation)) = self.0.as_ref().zip(request.annotation()) else { return };
        let of_pair =
            |(key, value): (&String, &String)| tag(secrets.current(), request.tenant, key, value);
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
        let secrets = self.0.iter().flat_map(Secrets::all_and_retired);
        let tags = secrets.map(|secret| tag(secret, tenant, key, value));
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
