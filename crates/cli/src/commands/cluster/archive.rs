//! `paycore cluster check-archive` and `give-up-object`.

use std::collections::BTreeSet;

use app::exit::Failure;
use storage::store::Object;
use wire::proto::cluster::GiveUpArchiveObjectRequest;

use super::confirm::confirm;
use super::drive::Operator;
use super::view::View;
use crate::archive_check::Report;
use crate::backup::time_text;

/// The objects whose records a replica has dropped.
struct Dropped {
    node: u64,
    address: String,
    shard: u32,
    objects: Vec<Object>,
}

impl Operator {
    /// The objects that the reachable replicas need. Fails unless each group's leader is among them.
    pub(super) async fn needed_objects(&self) -> Result<(Vec<Object>, Option<String>), Failure> {
        let view = self.led().await?;
        let objects = self.dropped(&view).await?.into_iter().flat_map(|it| it.objects);
        Ok((objects.collect(), view.archive()))
    }

    pub(super) async fn give_up_object(&self, name: &str, yes: bool) -> Result<(), Failure> {
        let view = self.led().await?;
        let dropped = self.dropped(&view).await?;
        let found = dropped.iter().find_map(|replica| {
            Some((replica, replica.objects.iter().find(|object| object.name == name)?))
        });
        let Some((reader, object)) = found else {
            return Err(Failure::usage(format!("no replica needs an archive object {name:?}"))
                .with_hint("name it as `paycore cluster check-archive` does"));
        };
        let (shard, interval) = (reader.shard, object.facts.interval);
        let group = u16::try_from(shard).ok().and_then(|shard| view.group_of(shard));
        let members = group.into_iter().flat_map(|it| it.voters.iter().chain(&it.learners));
        let has_dropped = |it: &&Dropped| {
            it.shard == shard && it.objects.iter().any(|it| it.facts.interval.last >= interval.last)
        };
        let without = BTreeSet::from_iter(dropped.iter().filter(has_dropped).map(|it| it.node));
        if let Some(node) = members.copied().find(|node| !without.contains(node)) {
            let what = format!("node {node} may still have the records of {name}");
            return Err(Failure::coded("REPLICA_BEHIND", what).with_hint(
                "start it if it is down, and it uploads them again; if it is gone for good, replace it first",
            ));
        }
        let [from, until] = [interval.first_ms, interval.last_ms].map(|at| time_text(at.0));
        let what = format!("give up the history of shard {shard} from {from} until {until}");
        confirm(&self.screen, &what, "lost", yes)?;
        let request = GiveUpArchiveObjectRequest { shard, name: name.to_owned() };
        let is_new = self.admin.give_up_object(&reader.address, request, self.left()).await?;
        self.done(is_new.then_some(what))
    }

    async fn dropped(&self, view: &View) -> Result<Vec<Dropped>, Failure> {
        let mut all = Vec::new();
        for (&node, seen) in &view.nodes {
            for replica in seen.status.iter().flat_map(|status| &status.replicas) {
                let (address, shard) = (seen.address.clone(), replica.shard);
                let encoded = self.admin.archive_objects(&address, shard).await?;
                let objects = encoded.iter().map(|bytes| Object::decode(bytes));
                let objects = objects.collect::<Result<_, _>>();
                let objects = objects.map_err(|why| Failure::internal(why.to_string()))?;
                all.push(Dropped { node, address, shard, objects });
            }
        }
        Ok(all)
    }
}

/// Checks the objects at the first location that is given.
pub(super) fn check(
    objects: Vec<Object>,
    locations: [Option<String>; 3],
    screen: app::output::Screen,
) -> Result<(), Failure> {
    let Some(location) = locations.into_iter().flatten().next() else {
        return Err(Failure::config("neither the topology nor any node has an [archive] section")
            .with_hint("name the archive with --archive"));
    };
    let report = Report::of(Some(location), objects)?;
    screen.show(&report)?;
    report.verdict()
}
