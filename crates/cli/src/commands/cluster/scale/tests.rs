use std::collections::{BTreeMap, BTreeSet};

use app::output::{Paint, Show};
use ledger::Shards;
use wire::proto::cluster::{MemberState, NodeStatus, ReplicaState, Role};

use super::planner::{Target, apply};
use super::step::{Action, ScaleStep};
use crate::commands::cluster::plan::{Next, Step};
use crate::commands::cluster::show::Status;
use crate::commands::cluster::view::{Seen, View};

const SHARDS: u16 = 16;

/// A cluster with these voters for each group, and for the meta group last. The first voter leads.
fn cluster(nodes: u64, voters: &[[u64; 3]]) -> View {
    let groups = u16::try_from(voters.len().saturating_sub(1)).ok();
    let ids = Shards::new(SHARDS).unwrap().first_groups(groups);
    let member = |node_id| MemberState { node_id, is_voter: true, ..MemberState::default() };
    let mut seen = BTreeMap::new();
    for node_id in 1..=nodes {
        let mut status = NodeStatus {
            node_id,
            is_started: true,
            shards: SHARDS.into(),
            replication: 3,
            level: 3,
            level_max: 3,
            ..NodeStatus::default()
        };
        for (id, voters) in ids.iter().zip(voters).filter(|(_, on)| on.contains(&node_id)) {
            status.replicas.extend(id.shards().map(|shard| ReplicaState {
                shard: shard.into(),
                group_id: Some(id.to_bits()),
                role: if voters[0] == node_id { Role::Leader } else { Role::Voter }.into(),
                members: voters.map(member).to_vec(),
                ..ReplicaState::default()
            }));
        }
        seen.insert(node_id, Seen { status: Some(status), ..Seen::default() });
    }
    View::of(seen)
}

fn status(view: &mut View, node: u64) -> &mut NodeStatus {
    view.nodes.get_mut(&node).unwrap().status.as_mut().unwrap()
}

fn plan(view: &View, groups: u16) -> Vec<ScaleStep> {
    Target::new(view, groups).unwrap().plan(view)
}

/// Takes the steps, and checks what a node would refuse and that no zone gets two of three voters.
fn take(view: &mut View, steps: &[ScaleStep]) {
    for step in steps {
        assert_ne!(step.next(view), Action::Replan, "{step}");
        apply(view, step);
        for group in view.shards.values() {
            let zones = group.voters.iter().map(|node| &view.status(*node).unwrap().zone);
            let zones: Vec<_> = zones.filter(|zone| !zone.is_empty()).collect();
            assert_eq!(zones.iter().collect::<BTreeSet<_>>().len(), zones.len(), "{step}");
        }
    }
}

fn scale(view: &mut View, groups: u16) {
    let steps = plan(view, groups);
    take(view, &steps);
    let mut runs: Vec<_> = view.shards.values().map(|group| group.id.shards()).collect();
    assert_eq!(runs.pop(), Some(SHARDS..=SHARDS));
    assert_eq!(Some(runs), Shards::new(SHARDS).unwrap().runs(groups));
    assert!(view.shards.values().all(|at| at.voters.len() == 3 && at.learners.is_empty()));
    assert_eq!(plan(view, groups), []);
}

#[test]
fn any_number_of_groups_becomes_any_other_on_evenly_loaded_nodes() {
    for zones in [[""; 6], ["a", "b", "c", "c", "a", "b"]] {
        let mut view = cluster(6, &[[1, 2, 3]; 2]);
        for (node, zone) in (1..).zip(zones) {
            status(&mut view, node).zone = zone.to_owned();
        }
        for from in 1..=SHARDS {
            scale(&mut view, from);
            for to in 1..=SHARDS {
                let mut view = view.clone();
                scale(&mut view, to);
                let loads: BTreeSet<usize> = (1..=6).map(|node| view.load(node)).collect();
                assert!(loads.last().unwrap().abs_diff(*loads.first().unwrap()) <= 1, "{loads:?}");
            }
        }
    }
}

#[test]
fn more_groups_than_threads_are_pointed_out() {
    let mut view = cluster(3, &[[1, 2, 3]; 2]);
    let advice = |view: &View, groups| super::thread_advice(view, &plan(view, groups));
    assert_eq!(advice(&view, 4), None, "release 0.5.0 states no threads");
    for (node, threads) in [(1, 4), (2, 2), (3, 3)] {
        status(&mut view, node).threads = threads;
    }
    assert_eq!(advice(&view, 2), None);
    assert!(advice(&view, 4).unwrap().starts_with("node 2 has 4 groups on 2 threads"));
    scale(&mut view, 3);
    let shown = Status::of(&view).text(Paint::new(false));
    assert!(shown.contains("threads: node 2 has 3 groups on 2 threads"), "{shown}");
}

#[test]
fn an_interrupted_run_can_be_continued_or_reversed() {
    let begun = cluster(6, &[[1, 2, 3], [4, 5, 6], [1, 3, 5], [2, 4, 6]]);
    let steps = plan(&begun, 4);
    for cut in 0..steps.len() {
        let mut view = begun.clone();
        take(&mut view, &steps[..cut]);
        if let ScaleStep::Replica(Step::Move { shard, to, .. }) = steps[cut] {
            view.shards.get_mut(&shard).unwrap().learners.insert(to);
        }
        scale(&mut view.clone(), 4);
        scale(&mut view, 3);
    }
}

#[test]
fn a_merge_moves_the_fewest_replicas_but_none_of_a_sealed_group() {
    let mut view = cluster(4, &[[2, 3, 4], [1, 2, 3], [2, 3, 4], [1, 2, 3]]);
    let moved = |shard, from, to| ScaleStep::Replica(Step::Move { shard, from, to });
    assert_eq!(plan(&view, 1), [moved(6, 1, 4), ScaleStep::Merge { shards: 0..=15 }]);
    view.shards.get_mut(&6).unwrap().is_sealed = true;
    for groups in [1, 3] {
        assert_eq!(plan(&view, groups)[..2], [moved(0, 4, 1), ScaleStep::Merge { shards: 0..=10 }]);
        scale(&mut view.clone(), groups);
    }
}

#[test]
fn a_group_that_lacks_a_replica_is_reported_and_gets_one_before_a_merge() {
    let mut view = cluster(3, &[[1, 2, 3]; 3]);
    assert!(view.group_warnings().is_empty());
    view.shards.get_mut(&8).unwrap().voters.remove(&3);
    assert!(view.group_warnings()[0].starts_with("group 8 has 2 of 3 replicas"));
    let added = ScaleStep::Replica(Step::Add { shard: 8, to: 3 });
    assert_eq!(plan(&view, 1), [added, ScaleStep::Merge { shards: 0..=15 }]);
}

#[test]
fn a_step_waits_until_every_replica_has_settled() {
    let mut view = cluster(3, &[[1, 2, 3]; 3]);
    let steps = [plan(&view, 1).remove(0), plan(&view, 4).remove(0)];
    assert!(steps.iter().all(|step| matches!(step.next(&view), Action::Regroup { .. })));
    let mut behind = view.clone();
    status(&mut behind, 3).replicas[0].members[2].is_voter = false;
    assert_eq!(steps[0].next(&behind), Action::Advance(Next::Wait));
    status(&mut view, 3).replicas[0].is_settling = true;
    assert!(steps.iter().all(|step| step.next(&view) == Action::Advance(Next::Wait)));
    view.shards.get_mut(&0).unwrap().is_changing = true;
    assert_eq!(plan(&view, 1)[0], ScaleStep::CompleteChange { group: 0 });
}

#[test]
fn an_idle_node_gets_replicas_unless_it_is_retired_or_down() {
    let mut view = cluster(6, &[[1, 2, 3]; 2]);
    status(&mut view, 1).retired_nodes = vec![4];
    status(&mut view, 5).is_started = false;
    scale(&mut view, 8);
    assert_eq!(view.members(), BTreeSet::from([1, 2, 3, 6]));
}

#[test]
fn an_impossible_request_is_refused_with_its_cause() {
    let refused = |groups: u16, cause: &str, edit: fn(&mut NodeStatus)| {
        let mut view = cluster(4, &[[1, 2, 3]; 2]);
        (1..=4).for_each(|node| edit(status(&mut view, node)));
        let refusal = Target::new(&view, groups).unwrap_err();
        assert!(refusal.message().contains(cause), "{refusal}");
    };
    refused(0, "use 1 to 16", |_| {});
    refused(17, "use 1 to 16", |_| {});
    refused(2, "node 2 has a replica", |node| node.is_started = node.node_id != 2);
    refused(2, "node 4 runs a release", |node| node.level_max = 2);
    refused(2, "zone", |node| node.zone = (node.node_id % 2).to_string());
}
