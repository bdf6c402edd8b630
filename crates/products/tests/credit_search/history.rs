//! Random histories.
//!
//! Each history uses a random subset of the moves (swarm testing), so that rare pairs of features
//! meet often. A step names no resource: its choices select among what exists when it is played. So
//! any part of a history is a history, and choices of zero are the plainest.

use crate::sample::Dice;

/// The wallets and their owners.
pub(crate) const WALLETS: [(&str, &str); 4] =
    [("ann", "ann"), ("ann2", "ann"), ("bob", "bob"), ("kid", "kid")];
/// Ann's second wallet.
pub(crate) const SECOND: usize = 1;
/// The wallet of a child.
pub(crate) const CHILD: usize = 3;
pub(crate) const PRODUCTS: [&str; 2] = ["pay-later", "cash-loan"];

/// A wallet's line of a product, whether it exists or not.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Seat {
    pub(crate) wallet: usize,
    pub(crate) product: usize,
}

impl Seat {
    pub(crate) const fn owner(self) -> &'static str {
        WALLETS[self.wallet].1
    }
}

macro_rules! moves {
    ($($(#[$doc:meta])* $name:ident $weight:literal,)* ; $($(#[$rare_doc:meta])* $rare:ident,)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(crate) enum Move { $($(#[$doc])* $name,)* $($(#[$rare_doc])* $rare,)* }

        const WEIGHTS: &[(Move, usize)] = &[$((Move::$name, $weight),)*];
    };
}

moves! {
    Wait 6, Earn 2, Spend 2, Give 1,
    /// Passes money round a ring of people, back to where it was.
    Circulate 3,
    Freeze 2, Unfreeze 2, UnbindCard 2, BindCard 1, LimitSpending 1, ChangeBank 2,

    Apply 5, Buy 6, BuyFromFriend 2, Draw 4, CancelDraw 2, Repay 6, PayOff 2, Convert 3, Settle 2,
    Prepay 2, SetAutopay 4, Close 1, Dispute 4, RequestRestructuring 3, Refund 3,

    SetCap 1, Open 2, Import 2, DecideApplication 5, SetLimit 2, SetFrozen 1, SetTerms 2, Bounce 4,
    DecideDispute 4,
    /// A dispute that the lender rejects at once.
    DisputeInVain 3,
    Restructure 3, RefuseRestructuring 1, Accelerate 2, WriteOff 2, Waive 2, Forgive 2,
    SettleForLess 1, WriteOffFraud 1, AmendMark 1,

    OpenScore 3, SetInputs 1, Accuse 1, Appeal 3, DecideAppeal 4,
    UseService 2, ChangeOrder 3, SetFunding 1,

    /// Disputes and upholds every purchase.
    Clear 1,
    /// Never drawn at random.
    Raise 0,

    // These come only in episodes.
    ;
    /// Disputes the oldest purchase on the eve of a date that the line shows. The lender rejects it the next morning.
    Stall,
    /// Repays all that is owed by card.
    PayOffByCard,
    /// The lender credits a small amount.
    Apologise,
    CloseWallet, Erase,
    /// Ann replaces her second wallet with a new one, if she has not used it.
    NewWallet,
}

/// Moves that belong together, and would seldom meet by chance. A move in a pair with `true` is made by the owner's other wallet.
const EPISODES: [&[(Move, bool)]; 6] = {
    use Move::{
        Apologise, BindCard, Bounce, Buy, CloseWallet, Draw, Erase, NewWallet, Open, PayOff,
        PayOffByCard, Refund, Repay, RequestRestructuring, Restructure, Stall, Wait, WriteOffFraud,
    };
    [
        &[(Buy, false), (Stall, false), (Stall, false)],
        &[(Draw, false), (Wait, false), (RequestRestructuring, false), (Restructure, false)],
        &[(Buy, false), (Buy, false), (PayOff, false), (Apologise, false), (Refund, false)],
        &[(Buy, false), (Repay, false), (Repay, false), (WriteOffFraud, false), (Bounce, false)],
        &[(PayOffByCard, false), (CloseWallet, false), (Erase, false), (Refund, false)],
        &[
            (PayOffByCard, false),
            (CloseWallet, false),
            (Erase, false),
            (NewWallet, true),
            (Bounce, false),
            (Wait, false),
            (Open, true),
            (Draw, true),
            (BindCard, false),
            (PayOffByCard, false),
        ],
    ]
};

/// A seed with this bit gives a history without episodes.
pub(crate) const PLAIN: u64 = 1 << 63;

/// A sequence of small decisions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Choices(pub(crate) [u8; 8]);

impl Choices {
    fn random(dice: &mut Dice) -> Self {
        Self(dice.below(u64::MAX).to_le_bytes())
    }

    pub(crate) fn among<T>(&mut self, items: impl IntoIterator<Item = T>) -> Option<T> {
        let mut items = Vec::from_iter(items);
        self.0.rotate_left(1);
        Some(items.swap_remove(usize::from(self.0[7]).checked_rem(items.len())?))
    }

    pub(crate) fn pick<T, const N: usize>(&mut self, items: [T; N]) -> T {
        self.among(items).unwrap()
    }

    pub(crate) fn one_in(&mut self, times: u8) -> bool {
        self.among(0..times) == Some(1)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Step {
    pub(crate) kind: Move,
    pub(crate) seat: Seat,
    pub(crate) amount: i64,
    pub(crate) choices: Choices,
}

impl Step {
    pub(crate) fn plain(kind: Move, seat: Seat) -> Self {
        Self { kind, seat, amount: 100_000, choices: Choices::default() }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct History {
    /// Selects the first day, the products' table, the opening balances and the cap.
    pub(crate) setup: Choices,
    pub(crate) steps: Vec<Step>,
}

impl History {
    pub(crate) fn random(seed: u64) -> Self {
        let mut dice = Dice(seed & !PLAIN);
        let setup = Choices::random(&mut dice);
        let mut style = Choices::random(&mut dice);
        let (rarity, straying) = (style.pick([2, 3, 4]), style.pick([0, 0, 1, 4]));
        let focus = Seat {
            wallet: style.pick([0, 0, 0, 2, 2, 0, 0, CHILD]),
            product: style.pick([0, 0, 0, 0, 1]),
        };
        let used = WEIGHTS.iter().filter(|_| dice.below(rarity) == 0);
        let mut urn: Vec<_> = used.flat_map(|(kind, weight)| vec![*kind; *weight]).collect();
        urn.extend(vec![Move::Wait; 1 + urn.len() / 5]);

        // Most moves need a debt, so most histories begin with one.
        let mut kinds = Vec::from_iter(style.pick([Some(Move::OpenScore), None]));
        let start: &[_] = style.pick([
            &[Move::Open, Move::Buy][..],
            &[Move::Open, Move::Buy, Move::Wait],
            &[Move::Open, Move::Buy, Move::Draw],
            &[Move::Open, Move::SetAutopay, Move::Buy],
            &[Move::Open, Move::Draw],
            &[Move::Import],
            &[Move::Circulate, Move::Apply],
            &[Move::Earn, Move::Spend, Move::Wait, Move::Apply],
        ]);
        kinds.extend(start);
        let begun = kinds.len();
        kinds.extend((0..style.pick([12, 24, 36])).map(|_| dice.one_of(&urn).unwrap()));
        kinds.push(style.pick([Move::Clear, Move::Wait, Move::PayOff, Move::WriteOffFraud]));
        let steps = kinds.into_iter().enumerate().map(|(place, kind)| {
            let mut other = Choices::random(&mut dice);
            let stray = Seat { wallet: other.pick([0, 1, 2, CHILD]), product: other.pick([0, 1]) };
            let seat = if place >= begun && dice.below(8) < straying { stray } else { focus };
            let most = other.pick([2_000, 50_000, 100_000, 300_000, 300_000, 1_000_000]);
            let amount = other.pick([most, 1 + dice.below(most)]).cast_signed();
            Step { kind, seat, amount, choices: Choices::random(&mut dice) }
        });
        let mut steps: Vec<_> = steps.collect();
        for _ in 0..if seed & PLAIN == 0 { dice.below(3) } else { 0 } {
            let place = dice.one_of(&Vec::from_iter(begun..steps.len())).unwrap();
            let episode = dice.one_of(&EPISODES).unwrap().iter().map(|&(kind, is_other)| {
                let seat = if is_other { Seat { wallet: SECOND, ..focus } } else { focus };
                let amount = 1 + dice.below(500_000).cast_signed();
                Step { kind, seat, amount, choices: Choices::random(&mut dice) }
            });
            steps.splice(place..place, episode.collect::<Vec<_>>());
        }
        Self { setup, steps }
    }

    /// Histories that differ in one respect, and are shorter or plainer.
    pub(crate) fn simpler(&self) -> Vec<Self> {
        let mut all = Vec::new();
        let mut add = |change: &dyn Fn(&mut Self)| {
            let mut changed = self.clone();
            change(&mut changed);
            all.extend((changed != *self).then_some(changed));
        };
        let count = self.steps.len();
        for length in [16, 4, 1] {
            for from in (0..count).step_by(length).rev() {
                add(&|it| drop(it.steps.drain(from..count.min(from + length))));
            }
        }
        (0..8).for_each(|choice| add(&|it| it.setup.0[choice] = 0));
        for (place, step) in self.steps.iter().enumerate() {
            add(&|it| it.steps[place].amount = Step::plain(step.kind, step.seat).amount);
            add(&|it| it.steps[place].choices = Choices::default());
            (0..8).for_each(|choice| add(&|it| it.steps[place].choices.0[choice] = 0));
        }
        all
    }
}
