//! The register's records. They are stored as JSON: add only variants and optional fields.

use serde::{Deserialize, Serialize};

use super::earlier::{Coverage, Sighting};
use super::looks::{Looks, Mark};
use super::watch::Watch;
use crate::day::{Day, Days};
use crate::statement::Format;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Record {
    Stated(Stretch),
    Moved(Movement),
    Split(Part),
    Decided(Decision),
    /// The decision moved no money and never will, so another may be made.
    Withdrawn(Decision),
    /// The item's decision is carried out, by these transfers.
    Done {
        item: String,
        transfers: Vec<String>,
    },
    Ordered {
        order: String,
        date: Day,
    },
    /// Each of the order's payouts is debited or released.
    Closed {
        order: String,
    },
    Unknown(Unknown),
    /// A person has accepted a posting without an entry, a gap between statements, or an unknown reference.
    Dismissed {
        id: String,
    },
    /// Nothing before this day is open.
    OpenSince(Day),
    Watched(Watch),
    Covered(Coverage),
    Seen(Sighting),
}

/// The part of the account's history that one statement covers.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Stretch {
    /// A hash of the whole statement.
    pub(crate) id: Mark,
    pub(crate) format: Format,
    pub(crate) number: Option<u64>,
    pub(crate) days: Days,
    /// `None` if the statement has no booked balances.
    pub(crate) opening: Option<i128>,
    /// Its entries, by booking day and then as listed.
    pub(crate) steps: Vec<Step>,
    /// The statements that were known to have some of its entries, under the same references of the bank's.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) agrees_with: Vec<Mark>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Step {
    pub(crate) amount: i128,
    pub(crate) booked: Option<Day>,
    pub(crate) value: Day,
}

impl Stretch {
    pub(crate) fn closing(&self) -> Option<i128> {
        Some(self.opening? + self.steps.iter().map(|it| it.amount).sum::<i128>())
    }

    /// Whether the bank has numbered the two as different statements.
    pub(crate) fn is_numbered_apart(&self, other: &Self) -> bool {
        self.format == other.format && self.number.zip(other.number).is_some_and(|(a, b)| a != b)
    }

    pub(crate) fn days_of(&self, step: &Step) -> Days {
        step.booked.map_or(self.days, Days::from)
    }
}

/// One booking at the bank, as the first file that had it describes it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Movement {
    /// The date and a serial number, such as `2026-03-02.0007`.
    pub(crate) id: String,
    pub(crate) amount: i128,
    pub(crate) date: Day,
    pub(crate) days: Days,
    pub(crate) looks: Looks,
    pub(crate) origin: Origin,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Origin {
    /// `rivals` are the movements that it may repeat. If there are any, only a person can book it.
    Statement { stretch: Mark, step: usize, rivals: Vec<String> },
    /// It was booked ahead of its statement. `batch` has the amount and the looks of the entry that listed it.
    Notification { batch: Option<(i128, Looks)> },
}

/// One payment of a batch.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Part {
    /// `MOVEMENT/HASH`
    pub(crate) id: String,
    pub(crate) amount: i128,
    pub(crate) looks: Looks,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Decision {
    pub(crate) item: String,
    pub(crate) attempt: u32,
    pub(crate) amount: i128,
    pub(crate) action: Action,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Action {
    /// They add up to the item's amount.
    Shares(Vec<Share>),
    /// The item is another report of a movement that is known.
    Repeat,
    // The earlier forms, which `Decision::shares` reads.
    Match {
        posting: String,
        date: Day,
    },
    Book {
        account: String,
    },
    Settle {
        reference: String,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Share {
    pub(crate) amount: i128,
    pub(crate) target: Target,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Target {
    /// It is transferred to or from this account.
    Account(String),
    /// The books have it already, as this posting. Or it is the item with which this one cancels out.
    Posting(String),
    /// The books have it already, as this item of a notification.
    Notified(String),
    /// It pays or returns this payout.
    Payout(String),
    /// It pays or returns those payouts of this reference that the item has claimed.
    Claimed(String),
}

impl Decision {
    pub(crate) fn shares(&self) -> Vec<Share> {
        let target = match &self.action {
            Action::Shares(shares) => return shares.clone(),
            Action::Repeat => return Vec::new(),
            Action::Match { posting, .. } => Target::Posting(posting.clone()),
            Action::Book { account } => Target::Account(account.clone()),
            Action::Settle { reference } => Target::Claimed(reference.clone()),
        };
        vec![Share { amount: self.amount, target }]
    }
}

/// The bank has a payout or order of our form that the cluster lacks, as after a restore.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Unknown {
    pub(crate) reference: String,
    pub(crate) date: Day,
    /// `None` if a status report named it.
    pub(crate) item: Option<String>,
}
