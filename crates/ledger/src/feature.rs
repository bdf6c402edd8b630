//! Named features, and the feature level from which each is in force.
//!
//! New code replays old log entries, and two releases apply the same entries during an upgrade. So
//! the level in the replicated state decides what apply does, and the build never does. A rule asks
//! for its [`Feature`], and only this file turns that into a comparison of levels.
//!
//! The first sentence of each variant's comment says what holds *below* its level.
//! `book/generate` copies it to `docs/reference/features.md`.

/// The level of release 0.1.0, and of any state that records none.
pub const LEVEL_FIRST: u32 = 1;

/// The level of release 0.2.0. For codecs and tests: a rule names a [`Feature`].
pub const LEVEL_2: u32 = 2;

/// The level of release 0.3.0. For codecs and tests: a rule names a [`Feature`].
pub const LEVEL_3: u32 = 3;

/// The level of release 0.4.0. For codecs and tests: a rule names a [`Feature`].
pub const LEVEL_4: u32 = 4;

/// The level of release 0.5.0. For codecs and tests: a rule names a [`Feature`].
pub const LEVEL_5: u32 = 5;

/// The level of release 0.6.0. For codecs and tests: a rule names a [`Feature`].
pub const LEVEL_6: u32 = 6;

/// The lowest level at which a cluster serves. Older data replays, and raises itself to this level
/// first. So only apply, and what runs before that raise, may ask for a feature up to the floor.
pub const LEVEL_FLOOR: u32 = LEVEL_5;

/// The newest level of an ordinary build.
const LEVEL_NEWEST: u32 = LEVEL_6;

/// The level of the `next_level` test build, which stands in for a future release.
#[cfg(next_level)]
pub const LEVEL_NEXT: u32 = LEVEL_NEWEST + 1;

/// The greatest level that this build knows. A new cluster starts at it.
pub const LEVEL_MAX: u32 = if cfg!(next_level) { LEVEL_NEWEST + 1 } else { LEVEL_NEWEST };

/// The lowest level at which every feature is in force. The list is in the order of levels.
const LEVEL_WITH_ALL: u32 = Feature::ALL.last().expect("there are features").level();

macro_rules! features {
    ($($level:ident { $($(#[doc = $doc:literal])+ $(#[cfg($build:meta)])? $name:ident,)+ })+) => {
        /// A behaviour or format that exists from a feature level on.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Feature {
            $($($(#[doc = $doc])+ $(#[cfg($build)])? $name,)+)+
        }

        impl Feature {
            pub const ALL: &[Self] = &[$($($(#[cfg($build)])? Self::$name,)+)+];

            /// The level that introduces it.
            #[inline]
            #[must_use]
            pub const fn level(self) -> u32 {
                match self {
                    $($($(#[cfg($build)])? Self::$name => $level,)+)+
                }
            }
        }
    };
}

features! {
    LEVEL_2 {
        // The ledger.

        /// Commands carry no memo, metadata, batch name or other attachment.
        Attachments,
        /// Privileged actions are not recorded, and requests name no actor.
        AuditLog,
        /// A step's child records are dropped.
        ChildRecords,
        /// Idle and settled orders stay in memory.
        DormantOrders,
        /// Days are not sealed.
        HashChain,
        /// Every table needs an hour's notice, also in a new cluster.
        InitialTables,
        /// Only postings are stored, so a transfer cannot be read by its id alone.
        Journals,
        /// Nothing is indexed for lists or the event feed.
        Lists,
        /// A risk freeze does not record that the operator placed it.
        OperatorFreezes,
        /// Products do not see freezes, and a merchant's freeze does not reach its buckets.
        OrderFreezes,
        /// Orders send each other no messages. One from a shard that was raised first waits.
        OrderMessages,
        /// No wallet is protected, and there are no authorizations.
        ProtectedWallets,
        /// Risk decisions are not indexed by payer.
        SecurityStatus,
        /// Any tenant may pay any other.
        TenantIsolation,

        // Products.

        /// There are no bookmarks, and so no payroll journals.
        Bookmarks,
        /// Cards have no holder verification, repayment plans or shared reminders.
        CardPlans,
        /// A charge has no `ttl_ms`, `pay_time` or refund records.
        ChargeDetails,
        /// There are no closures: only an empty account can be closed.
        Closures,
        /// There are no credit lines.
        CreditLines,
        /// An envelope forgets its `ttl_ms` once it is paid.
        EnvelopeLifetimes,
        /// There are no services to onboard.
        Onboarding,
        /// There are no scores.
        PayScore,
        /// The merchant advances the whole of a refund that a bucket cannot pay.
        RefundFunding,
        /// There are no service orders or service authorizations.
        ServiceOrders,
        /// An endpoint has no header, serves one account, and records only a response's status.
        WebhookOptions,
    }

    LEVEL_3 {
        // The ledger.

        /// Tenants have no assets of their own.
        Assets,
        /// A closed account cannot be frozen, and a freeze does not hold its unclaimed funds.
        ClosedAccountFreezes,
        /// Consent is a password check that is not bound to the request, and some requests need none.
        BoundConsent,
        /// Income is not paid out.
        IncomePayouts,
        /// Not every write that the operator makes for a tenant is recorded.
        OperatorWrites,
        /// No account goes below zero, and there are no external accounts.
        Overdrafts,
        /// The owner that an account is opened with is not stored.
        Owners,
        /// History records are written one by one, not in runs.
        PackedHistory,
        /// A transfer to another shard does not record the order that paid it.
        PayingOrders,
        /// The payment meter counts every debit, and no credit purchase.
        PaymentsToOthers,
        /// The reason for a returned leg is not recorded.
        ReturnedLegs,
        /// Each shard has its own Raft group.
        Scaling,
        /// There are no transactions, and no reversals in part.
        Transactions,
        /// Postings have no value date, and no period can be closed.
        ValueDates,

        // Products.

        /// A mark in the credit record cannot be amended, and an upheld appeal withdraws none.
        AmendedMarks,
        /// A line's autopay tries once for each bill.
        AutopayRetries,
        /// A bill shows only principal, interest and fees as its parts.
        BillParts,
        /// Refunds, overpaying cards and fee-free draws to a card can turn credit into cash.
        CashControls,
        /// A charge does not list its transfers.
        ChargeTransfers,
        /// There are no credit applications.
        CreditApplications,
        /// An authorization names no credit line or plan, and can be used for credit all the same.
        CreditAuthorizations,
        /// A line has no disputes, corrections, restructurings or purchase refunds.
        CreditServicing,
        /// A plan's rate and cap count each period as a month, and a daily plan accrues like a draw.
        DatedPlans,
        /// A bounced repayment's debt returns to the open cycle, and paid bills stay paid.
        ExactBounces,
        /// What is payable omits older bills and the accrued penalty, and an overdue event has no amount.
        FullArrears,
        /// There are no lender's keys, reports or loan imports.
        Lending,
        /// The shipped credit products have no plans of 9 or 24 periods.
        MorePlanPeriods,
        /// Arrears and sanctions stay with their line or score, and credit can pay its own owner.
        OnePerson,
        /// An authorization has no daily maximum or lifetime, and a completed order is final.
        ServiceOrderControls,
        /// There are no sessions, merchant keys, display names or quotes of card fees.
        Sessions,
        /// A bill within the tolerance is always paid, and a bill of penalties can become overdue.
        SmallBills,
        /// Spending limits can stop the repayment of a line or of a service order's debt.
        UnlimitedRepayments,
        /// An endpoint has one lane, and new events wait behind at most 128 retries.
        WebhookBacklog,
    }

    LEVEL_4 {
        // The ledger.

        /// A node keeps the files of a replica that has moved away.
        FreedReplicas,
        /// A continuous backup takes a new base after a split or a merge. Release 0.3.0 would restore
        /// its log only up to the seal, and call that complete.
        BackupsAcrossSeals,
        /// A gateway sends each read to a node in a call of its own.
        ReadBatches,
        /// Nodes are not asked for a tenant's postings in bulk.
        Exports,
        /// Tenants have no settings.
        TenantSettings,
        /// Tenants have no support address.
        SupportUrls,
        /// A post of a hold counts as posted when it is sent, even if another shard returns it.
        ConfirmedPosts,
        /// Each shard counts its side of a payment on its own day, and closing a period waits for no payment.
        PaymentDates,
        /// Nodes do not serve the reads behind a trial balance.
        TrialBalances,
        /// A request from a session or a merchant key is applied like one from the tenant.
        RestrictedCredentials,
        /// Journal blocks and index entries are written one by one, not in runs.
        PackedJournals,
        /// The envelopes' control account and the due accounts store whole postings, not references.
        DerivedPostings,
        /// All history stays on the nodes' disks.
        Archive,
        /// The event of an envelope's share is stored whole, not as a reference.
        DerivedEvents,
        /// Tenants lend without a cap, and a limit that a policy or a score grants is not audited.
        LendingCaps,
        /// A leg pays exactly its amount: none takes what there is, is posted in part or leaves a debt.
        FlexibleLegs,
        /// Text is stored in plain, and no wallet can be erased.
        Erasure,

        // Products.

        /// A wallet has no phone number or handle by which payers find it.
        Handles,
        /// A closed wallet keeps its sessions and cards.
        RetiredWallets,
        /// Unbinding a card forgets that it was marked as another person's.
        LastingCardMarks,
        /// A charge that a payer's scan creates is reported and listed even if it is never paid.
        UnannouncedScans,
        /// The risk engine sees no payoff, settlement, prepayment, credit autopay or payment of a service order.
        JudgedDebtPayments,
        /// A fully frozen merchant's service orders can be created and confirmed.
        FrozenServices,
        /// The holder's own freeze, a locked password or a failed card stops the collection of a debt.
        ReliableAutopay,
        /// A service order's default outlasts its cancellation, and an upheld appeal leaves it overdue.
        ClearedOrders,
        /// A customer cannot request the return of a pay-later order.
        ReturnRequests,
        /// A request for restructuring names no highest cost.
        AcceptedCosts,
        /// Whether a card is a credit card or a debit card is not stored.
        CardFunding,
        /// There are no billers, and no charge is a household bill.
        HouseholdBills,
        /// An envelope is on a shard that its key selects, and one request cannot both create and pay it.
        LocalEnvelopes,
        /// A line keeps no facts of what was late or paid, so ending a case undoes neither.
        CreditFacts,
        /// Credit and scores need no attested age or real history, and credit can pay a personal wallet.
        CreditSafeguards,
    }

    LEVEL_5 {
        // The ledger.

        /// A key that only looks like a UUIDv7, with a time far in the future, is refused.
        EarlyKeys,
        /// The ledger does not see that a key has paid for the same call from another source of funds.
        /// The retry of a denied send creates its envelope.
        OtherScopes,
        /// A restricted credential's rejected transfer or denied payment keeps its key from other callers.
        /// An envelope, an offer or a charge that it left unpaid keeps its id from them.
        MarkedPayments,
        /// Only the first payer of a held transaction gets its events.
        HeldPayerEvents,
        /// It is not recorded which of a transaction's legs were renumbered.
        RenumberedLegs,
        /// A refund to a closed wallet is rejected, or waits for the operator.
        LateRefunds,
        /// The text of an external account's payment to several payees is nobody's, and no erasure reaches it.
        PayeesText,
        /// Gateways read a restricted credential for every call, and a revocation is answered at once.
        CredentialLeases,
        /// The post of a hold takes no value date.
        DatedPosts,
        /// A wallet's metadata is indexed by a hash without a key, and so is the text of its denied payment. Both can confirm a guess.
        KeyedMetadata,
        /// A wallet has no device keys, and no request is signed.
        DeviceKeys,
        /// A payment with a greeting or a memo goes through the channel, also within a group.
        DirectAnnotations,
        /// The log has a whole record for each payment from another group.
        PaymentRuns,
        /// Each batch from one group to another is a message of its own between their nodes.
        RelayBundles,

        // The products.

        /// An erased wallet stops counting for its owner, and sheds what was decided against that person.
        LastingOwners,
        /// A new password ends standing authorizations without an event.
        EndedMandates,
        /// A service cannot be suspended in its gray release.
        GraySuspension,
        /// The debt of a rejected dispute waits for the next bill, if its due date or its billing day has passed.
        TimelyRejections,
        /// A restructuring forgets what the plans that it absorbs have cost in their open period.
        PricedRestructuring,
        /// A refund takes a lender's credit back, although the borrower keeps other goods.
        KeptCredits,
        /// A victim of fraud owes a repayment that the lender has returned and the bank takes back.
        FraudBounces,
        /// A card's autopay repays the part of a bill that the card's plan pays too.
        PlansBeforeAutopay,
        /// A restored cluster uses cards for requests, repayments, debts and refunds that the lost one may have paid.
        RestoredSchedules,
        /// A card's late payment repays a line again, although autopay has taken that money from the wallet.
        ReplacedRepayments,
    }

    LEVEL_6 {
        /// A tenant keeps its stored settings for consent, credit safeguards and closed wallets, and one from before the caps may lend without one.
        UniformRules,
        /// Two simultaneous changes of a table can both pass a gateway's check, so that one resets the other's values.
        CheckedTables,
        /// The revocation of an API key cannot end sessions, merchant keys, webhooks or the keys that it has created, and a key of the key file cannot be revoked.
        LeakedKeys,
        /// A retry puts an erased wallet's text into the nodes' log again, and no purge follows.
        PurgedRetries,
        /// An erased wallet's webhook endpoint keeps its URL and its header.
        ErasedEndpoints,
        /// A payment's text does not name its other parties, so some of its lines show it after one of them is erased.
        ErasedParties,
        /// A payment card's number in a memo or in metadata is stored whole.
        MaskedCardNumbers,
        /// A wallet's owner is stored as a hash without a key, which can confirm a guess after an erasure.
        KeyedOwners,
        /// A gateway without a password secret indexes a wallet's metadata by a hash that can confirm a guess.
        UntaggedMetadata,
        /// A session's change of the password sets a first one, if the old one is removed while the request is under way.
        FirstPasswords,
        /// A tenant can attest a face, a fingerprint or a one-time code that the wallet has not enabled.
        EnabledMethods,
        /// A wallet can pay an order while its card's bank is asked to pay the same order, and card money that its payee refuses stays in the wallet.
        ExclusiveCardPayments,
        /// A card takes both a plan and an autopay of a fixed amount, and both are paid whatever its bill is.
        ExclusiveSchedules,
        /// A card's bill can be repaid while an earlier repayment of that card is under way.
        ExclusiveRepayments,
        /// Credit can pay an ordinary account that has a password, a handle or a checked face, or is not marked as a merchant's.
        PersonalAccounts,
        /// A service order debits a card that nobody has verified or listed.
        VerifiedCollection,
        /// A record that is full forgets its oldest card mark, refunded purchase or purchase since a correction, and goes on as if it had not.
        BoundedMemories,
        /// A breaker counts only the collections in its window, so that of a quiet service never opens.
        QuietBreakers,
        /// The operator's reset of a password leaves the cards' autopays, plans and shared reminders.
        ResetSchedules,
        /// The owner's own change of the password leaves them too, and no new password ends the authorization of a service.
        ChangedPasswords,
        /// A gateway cannot read another tenant's account, so a hold or a claim can name a payee on another shard that cannot be paid.
        CheckedPayees,
        /// An erasure leaves no record of which aliases the account had, so a retry by one of them can pay from another account.
        ErasedTrails,
        /// A payment to another person in the payer's slot does not count for Pay Score.
        StrangersInSlot,
        /// A service order that is never completed keeps its deposit for ever.
        ReturnedDeposits,
        /// An authorization of an envelope names no receivers, and pays any.
        AuthorizedReceivers,
        /// Customers' limits and minimum fees are the same number of minor units in every currency.
        CurrencyLimits,
        /// A service authorization that names no daily total or no expiry has none.
        BoundedGrants,
        /// A waiver or a credit above the debt is paid out, and one that repeats another applies again.
        GuardedCorrections,
        /// A lender can forgive debt while a dispute is open, and upholding that dispute can take the credit back.
        DisputesFirst,
        /// A second rotation within a day retires the keys that a webhook's receiver may still use.
        GuardedRotations,
        /// A webhook is given up after a day of retries.
        LongRetries,
        /// Setting a webhook endpoint removes the header and the filter that the request omits.
        KeptSettings,
        /// A gateway fetches every posting for a summary, or for a statement with a filter.
        NodeScans,
        /// Only reads of accounts, envelopes and credentials of one group share a call to a node.
        GatheredReads,
        /// An authority's second freeze replaces its first, so that one unfreeze lifts both.
        FreezeOrders,
        /// A transaction or a multi-leg transfer uses its key only for its first payer, so a retry that begins with another can pay again.
        OtherPayers,
        /// A post that the payee's shard returns is released, and not held again.
        KeptHolds,
        /// An offer can be sent to an account that can never take it, and an envelope's share for such an account waits for the operator.
        DeliverableGifts,
        /// A card repayment that was requested in time leaves a default and its penalties, if its bank confirms it after more than a day.
        LateConfirmations,
        /// An envelope, an offer or the payment of a charge skips an ordinary account's password and limits.
        CustomerSpending,
        /// It is not recorded when a period was closed, or when an initial table was published.
        DatedRecords,
        /// Each shard of a group has its own budget of due orders, so one payment can wait for thousands of them.
        SharedTimers,
        /// A payroll's journal has its rows' ids as text, and every import hashes names without a secret.
        PrivateFileRecords,
        /// A merchant with buckets, and a partner on another shard, still see a charge's text after its payer is erased.
        ErasedPayers,
        /// A list of a time range can show a row while another shard has yet to commit an earlier one.
        SettledLists,
        /// A restore brings back the sessions, device keys and merchant keys that were revoked after its backup.
        RestoredAccess,
        /// No rules screen a protected wallet's payments, and a payment cannot be reported as fraud.
        RiskRules,
        /// A bank payment carries no note, and a restored cluster goes by the clock instead of asking its banks what was paid.
        CardRecovery,
        /// A replica whose hash of a day differs from a majority's keeps serving.
        ComparedDays,
    }

    LEVEL_NEXT {
        /// Holds cannot be extended, and offers send no reminder.
        #[cfg(next_level)]
        NextRelease,
    }
}

impl Feature {
    #[inline]
    #[must_use]
    pub const fn is_on_at(self, level: u32) -> bool {
        level >= self.level()
    }
}

#[must_use]
pub const fn is_known(level: u32) -> bool {
    knows(LEVEL_MAX, level)
}

/// Whether a release whose greatest level is `level_max` knows a level.
#[must_use]
pub const fn knows(level_max: u32, level: u32) -> bool {
    level <= level_max
}

/// The next level on the way from `level` to `target`. A raise passes over level 3, which rejects
/// some requests of level 2 for good.
#[must_use]
pub const fn step(level: u32, target: u32) -> u32 {
    if level == LEVEL_2 && target >= LEVEL_4 { LEVEL_4 } else { level.saturating_add(1) }
}

/// Whether a group that starts at a level records it. The first release cannot read that record.
#[must_use]
pub const fn is_recorded(level: u32) -> bool {
    level > LEVEL_FIRST
}

/// Whether a level allows an input. Calling `needs` decodes the input, so it is skipped at a level
/// that has every feature.
#[inline]
pub fn allows(level: u32, needs: impl FnOnce() -> u32) -> bool {
    level >= LEVEL_WITH_ALL || needs() <= level
}
