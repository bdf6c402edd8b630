//! Tests the simulator itself: each planted bug must be caught by a seed.

#![allow(clippy::unwrap_used, reason = "tests may panic")]

#[path = "../../ledger/tests/sample/mod.rs"]
mod sample;

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;
use std::sync::Mutex;

use ledger::Plant;
use strum::IntoEnumIterator as _;

/// Each bug, and a seed that catches it. If that seed no longer does, the test tries others and
/// prints the first that does.
const CAUGHT: [(Plant, u64); 56] = [
    (Plant::SkipSync, 2),
    (Plant::AcknowledgeUnwritten, 2),
    (Plant::VoteUnwritten, 2),
    (Plant::CutCorruptMiddle, 15),
    (Plant::TrustAnyDisk, 10),
    (Plant::DropOutcomes, 2),
    (Plant::ForgetRejections, 1),
    (Plant::SkewedKeys, 2),
    (Plant::CursorApart, 2),
    (Plant::ApplyTwice, 1),
    (Plant::SkipGap, 1),
    (Plant::LoseRefusal, 2),
    (Plant::ForgetUnread, 4),
    (Plant::PlainRead, 1),
    (Plant::StaleWaiter, 2),
    (Plant::HoldOffByOne, 1),
    (Plant::DeadlineByTimer, 4),
    (Plant::WallClock, 1),
    (Plant::RecallAfresh, 2),
    (Plant::ForgetFlight, 4),
    (Plant::AnswerInTurn, 1),
    (Plant::ExpireFlight, 5),
    (Plant::TrustResent, 6),
    (Plant::SecondShare, 1),
    (Plant::RefuseUsedKey, 1),
    (Plant::ForgetReceivers, 1),
    (Plant::SilenceIsNo, 1),
    (Plant::EndlessRefunds, 6),
    (Plant::CollectTwice, 1),
    (Plant::ModifyInFlight, 1),
    (Plant::SyncInFlight, 1),
    (Plant::FreezeDespiteAppeal, 1),
    (Plant::StaleCreditDate, 1),
    (Plant::BillReturnedPurchase, 1),
    (Plant::LendAfterClosing, 1),
    (Plant::LateAcknowledgement, 37),
    (Plant::LeaveChargeOpen, 1),
    (Plant::StaleView, 1),
    (Plant::EndlessLease, 1),
    (Plant::ForgetLeases, 1),
    (Plant::ServeSealed, 1),
    (Plant::MixCheckpoints, 2),
    (Plant::ForgetChannels, 11),
    (Plant::RetireEarly, 1),
    (Plant::LeaveSealToLeader, 1),
    (Plant::PrepareWithoutHold, 1),
    (Plant::CloseWhilePrepared, 1),
    (Plant::AbortAlone, 1),
    (Plant::TrustUpload, 1),
    (Plant::SkipUnreadable, 1),
    (Plant::MissOriginal, 1),
    (Plant::LateSignature, 1),
    (Plant::LastingSignature, 1),
    (Plant::KeepDeviceKeys, 1),
    (Plant::UncountedPayments, 1),
    (Plant::FinalChallenge, 1),
];

/// The draw for [`Plant::PlainRead`], which needs many reads and deposed leaders. Only one ordinary
/// seed in a hundred catches it.
const READS: &str = "nodes=3 shards=2 replicas=3 clients=24 harm=15000 work=transfer:3,read:10 \
                     faults=pause,cut-off,split,one-way,lead";

/// The draw for the bugs in the leader's refusal of late claims.
const LATE_CLAIMS: &str = "nodes=3 shards=2 replicas=3 clients=12 harm=6000 work=envelope:1,directed:1,expiry:1 \
                           faults=kill,lead,regroup";

/// The draw for the bugs in service orders and scores, whose workloads the first seeds do not
/// choose.
const PAY_LATER: &str = "nodes=3 shards=2 replicas=3 clients=24 harm=7000 work=service-order:3,appeal:1 \
                         faults=kill,cut-off,break";

/// The draw for [`Plant::LateAcknowledgement`].
const SLOW_LINKS: &str =
    "nodes=3 shards=1 replicas=3 clients=40 harm=60000 work=transfer:3,read:10 faults=slow-link";

/// The draw for the bugs in credit lines, which the first seeds do not choose.
const CREDIT: &str = "nodes=3 shards=2 replicas=3 clients=40 harm=25000 work=credit:1 faults=kill,cut-off,break,lead";

/// The draw for the bug in the gateway's charge-and-pay flow.
const CODES: &str = "nodes=3 shards=2 replicas=3 clients=8 gateways=2 harm=5000 work=payment-code:1 faults=kill,gateway-kill";

/// The draw for [`Plant::StaleView`]: envelopes are viewed while leaders and groups change.
const VIEWS: &str = "nodes=3 shards=4 replicas=3 clients=8 groups=2 gateways=2 harm=6000 work=expiry:1 \
                     faults=kill,lead,regroup";

/// The draw for the bugs in the leases on sessions.
const SESSIONS: &str = "nodes=3 shards=2 replicas=3 clients=16 gateways=2 harm=8000 work=session:1 \
                        faults=lead,gateway-cut";

/// The draw for the bugs in splits and merges.
const GROUPS: &str = "nodes=3 shards=4 replicas=3 clients=3 groups=2 harm=12000 work=transfer:1 \
                      faults=regroup,regroup-crash,torn-checkpoint,blackout";

/// The draw for [`Plant::ForgetChannels`]. The work must end with a merge, because any later
/// payment wakes the channel.
const LAST_MERGE: &str =
    "nodes=3 shards=8 replicas=3 clients=40 harm=300 work=transfer:1 faults=regroup";

/// The draw for [`Plant::LeaveSealToLeader`]: two nodes lose their link as a merge begins.
const CUT_MERGE: &str = "nodes=3 shards=3 replicas=3 clients=4 gateways=1 sessions=4 lasting=110000 \
                         harm=16000 work= faults=regroup";

/// The draw for the bugs in transactions, which no seed chooses by itself.
const TRANSACTIONS: &str =
    "nodes=3 shards=3 replicas=3 clients=16 harm=4000 work=transaction:1 faults=kill,lead";

/// The draw for the bugs in archiving.
const ARCHIVE: &str = "nodes=3 shards=2 replicas=3 clients=16 archive=1000 harm=12000 \
                       work=transfer:2,reverse:1 faults=break";

/// The draw for the bugs in device signatures.
const SIGNATURES: &str =
    "nodes=3 shards=2 replicas=3 clients=12 harm=5000 work=password:1 faults=kill,lead";

/// The draw for the bugs in risk rules.
const RULES: &str = "nodes=3 shards=2 replicas=3 clients=8 harm=4000 work=rules:1 faults=kill,lead";

/// A bug counts as missed after this many seeds.
const SEEDS_MAX: u64 = 100;

#[test]
fn no_bug_is_left_out() {
    let all: BTreeSet<Plant> = CAUGHT.iter().map(|(plant, _)| *plant).collect();
    assert_eq!(all, Plant::iter().collect());
}

#[test]
fn each_planted_bug_is_caught_by_a_seed() {
    let sim = Path::new(env!("CARGO_BIN_EXE_sim"));
    assert_eq!(what_is_broken(sim, None, 1), None, "without a bug the seed holds");
    let left = Mutex::new(sample::choose(3, CAUGHT.into_iter().rev()));
    let missed = Mutex::new(Vec::new());
    let work = || {
        while let Some((plant, seed)) = { left.lock().unwrap().pop() } {
            let mut seeds =
                std::iter::once(seed).chain((1..=SEEDS_MAX).filter(|next| *next != seed));
            let caught =
                seeds.find_map(|seed| Some((seed, what_is_broken(sim, Some(plant), seed)?)));
            match caught {
                Some((seed, what)) => eprintln!("{plant}: seed {seed}: {what}"),
                None => missed.lock().unwrap().push(plant),
            }
        }
    };
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| (0..threads).for_each(|_| drop(scope.spawn(work))));
    assert_eq!(missed.into_inner().unwrap(), [], "no seed catches these bugs");
}

/// The draw that exposes a bug, if ordinary seeds rarely do.
fn special_draw(plant: Plant) -> Option<&'static str> {
    match plant {
        Plant::CollectTwice
        | Plant::ModifyInFlight
        | Plant::SyncInFlight
        | Plant::FreezeDespiteAppeal => Some(PAY_LATER),
        Plant::StaleCreditDate | Plant::BillReturnedPurchase | Plant::LendAfterClosing => {
            Some(CREDIT)
        }
        Plant::RefuseUsedKey | Plant::ForgetReceivers => Some(LATE_CLAIMS),
        Plant::PlainRead => Some(READS),
        Plant::LateAcknowledgement => Some(SLOW_LINKS),
        Plant::LeaveChargeOpen => Some(CODES),
        Plant::StaleView => Some(VIEWS),
        Plant::EndlessLease | Plant::ForgetLeases => Some(SESSIONS),
        Plant::ServeSealed | Plant::MixCheckpoints | Plant::RetireEarly => Some(GROUPS),
        Plant::ForgetChannels => Some(LAST_MERGE),
        Plant::LeaveSealToLeader => Some(CUT_MERGE),
        Plant::PrepareWithoutHold | Plant::CloseWhilePrepared | Plant::AbortAlone => {
            Some(TRANSACTIONS)
        }
        Plant::TrustUpload | Plant::SkipUnreadable | Plant::MissOriginal => Some(ARCHIVE),
        Plant::LateSignature | Plant::LastingSignature | Plant::KeepDeviceKeys => Some(SIGNATURES),
        Plant::UncountedPayments | Plant::FinalChallenge => Some(RULES),
        _ => None,
    }
}

/// Runs a seed, and returns its first violation.
fn what_is_broken(sim: &Path, plant: Option<Plant>, seed: u64) -> Option<String> {
    let mut command = Command::new(sim);
    command.args(["--seed", &seed.to_string()]).env_remove("PAYCORE_PLANT");
    if let Some(plant) = plant {
        command.env("PAYCORE_PLANT", plant.name());
        command.args(special_draw(plant).iter().flat_map(|draw| ["--draw", draw]));
    }
    let ran = command.output().unwrap();
    let said = String::from_utf8_lossy(&ran.stdout);
    let what = said.lines().find(|line| line.starts_with("  ")).map(|line| line.trim().to_owned());
    let stopped = || format!("the simulator exited: {}", ran.status);
    (!ran.status.success()).then(|| what.unwrap_or_else(stopped))
}
