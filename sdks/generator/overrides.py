"""What the OpenAPI document does not say well. An operation that is not listed here needs nothing."""

# Many operation ids make sense only under their tag. A client has no tags.
NAMES = {
    "accept": "accept_offer",
    "autopay": "set_autopay",
    "balance": "get_balance",
    "batch_list": "batch_list_postings",
    "bill": "get_card_bill",
    "bind": "bind_card",
    "card": "get_card",
    "check": "check_password",
    "claim": "claim_envelope",
    "collect": "collect_charge",
    "create_code": "create_payment_code",
    "describe": "describe_bill",
    "download": "download_bill",
    "freeze": "freeze_account",
    "give_back": "return_offer",
    "label": "label_card",
    "list": "list_events",
    "look_up": "lookup_outcome",
    "open": "open_account",
    "pay_all": "submit_payroll",
    "pending_balance": "get_pending_balance",
    "place": "place_hold",
    "post": "post_hold",
    "postings": "list_postings",
    "refund": "refund_charge",
    "remind": "remind_card",
    "replay": "replay_events",
    "reverse": "reverse_transfer",
    "rotate": "rotate_endpoint_secret",
    "secret": "get_endpoint_secret",
    "settle": "settle_charge",
    "share": "share_charge",
    "show_account": "get_account",
    "show_alias": "get_alias",
    "show_charge": "get_charge",
    "show_clock": "get_clock",
    "show_customer": "get_customer",
    "show_endpoint": "get_endpoint",
    "show_envelope": "get_envelope",
    "show_hold": "get_hold",
    "show_offer": "get_offer",
    "show_repayment": "get_repayment",
    "show_table": "get_table",
    "stop": "stop_endpoint",
    "submit": "submit_batch",
    "summary": "get_summary",
    "unbind": "unbind_card",
    "unfreeze": "unfreeze_account",
    "void": "void_hold",
}

# POSTs without an `Idempotency-Key` that are still safe to resend. Any other is not resent once it may have applied.
SAFETY = {
    "batch_list_postings": "read",
    "divide_feed": "read",
    "submit_batch": "batch",
    # Each row's key is derived from the batch's name and the row's id.
    "submit_payroll": "batch",
}

# The path parameters of resources whose names include their parents' ids, as `accounts/acc_…/cards/card_…` does.
NESTED_IDS = {
    "activity",
    "authorization",
    "bill",
    "card",
    "credential",
    "credit_application",
    "credit_line",
    "plan",
    "score_incident",
}

# These bodies need one of several fields, none of which is required by itself.
REQUIRED_BODIES = {"SetWalletDefaults"}
