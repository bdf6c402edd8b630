# Onboards a service with curl, and orders under it in every stage. `system/onboarding.rs` sets API, and the
# keys OPERATOR, TENANT (tenant 1) and STRANGER (tenant 2). The cluster has a test clock.
set -euo pipefail

# call KEY PATH [BODY] leaves the response in $reply, and the name of its resource in $made.
call() {
    local flags=(-sS -H "Authorization: Bearer $1")
    if [[ $1 == "$OPERATOR" ]]; then flags+=(-H 'Paycore-Tenant: 1'); fi
    if [[ $# == 3 ]]; then flags+=(-H 'Content-Type: application/json' -d "$3"); fi
    if [[ $2 != clock* ]]; then flags+=(-H "Idempotency-Key: k$((++calls))"); fi
    until reply=$(curl "${flags[@]}" "$API/v1/$2") && [[ $reply != *'"retryable":true'* ]]; do in_time; done
    made=$(sed -n 's/.*"resource":"\([^"]*\)".*/\1/p' <<< "$reply")
}
fail() { echo "line ${BASH_LINENO[-2]}: $1: $reply" >&2; exit 1; }
in_time() { ((SECONDS < 120)) || fail 'timed out'; }
has() { [[ $reply == *"$1"* ]] || fail "expected $1"; }
post() { call "$@"; has '"post_time"'; }
await() { until call "$TENANT" "$1"; [[ $reply == *"$2"* ]]; do in_time; done; }
fen() { echo "{\"amount\": $1, \"currency\": \"CNY\"}"; }

# A customer with this balance, an open score and no card. The last digits of the id choose the shard.
customer() {
    local account=accounts/acc_$(printf '00000000000070008000000000001%03x' $(($1 * 100))) card
    post "$OPERATOR" accounts "{\"account\": \"$account\", \"currency_code\": \"CNY\", \"opening_balance\": $(fen "$2")}"
    post "$TENANT" "$account/cards" '{"bank": "sim", "number": "6200000000000005"}'; card=$made
    post "$OPERATOR" "$account/customer:set-identity" '{"class": 3, "is_name_checked": true, "is_face_checked": true}'
    post "$TENANT" "$account/score:open" '{"birth_date": "2000-01-01"}'
    post "$TENANT" "$card:unbind" '{}'
    made=$account
}
create() {
    call "$TENANT" service-orders "{\"service\": \"$service\", \"out_order_no\": \"n$calls\", \"risk_fund\": $(fen "${1:-5000}")}"
    order=$made
}
confirm() { call "$TENANT" "${2:-$order}:confirm" "{\"customer_account\": \"$1\"}"; }
finish() { post "$TENANT" "$order:complete" '{"items": [{"name": "rent", "amount_minor": 300}], "total_minor": 300}'; }

calls=0 reply=
customer 1 1; merchant=$made
customer 12 10000; tester=$made
customer 23 10000; payer=$made
customer 34 1; debtor=$made

# Application and review.
terms="\"merchant_account\": \"$merchant\", \"mode\": \"deposit_free\", \"risk_cap\": $(fen 9900), \"icp_licence\": \"ICP-1\""
call "$TENANT" services "{$terms, \"code\": \"a b\", \"threshold\": 1001}"; has '"/code"'; has '"/threshold"'
application="{$terms, \"code\": \"bikes\", \"threshold\": 500}"
call "$STRANGER" services "$application"; has ACCOUNT_NOT_FOUND
post "$TENANT" services "$application"; has '"stage":"applied"'; service=$made
call "$TENANT" services "$application"; has SERVICE_EXISTS
call "$TENANT" "$merchant/service-codes/bikes"; has "$service"
create; has SERVICE_UNAVAILABLE
for verb in review configure promote waive suspend resume; do
    call "$TENANT" "$service:$verb" '{}'; has PERMISSION_DENIED
done
call "$OPERATOR" "$service:review" '{"step": "approve"}'; has SERVICE_STAGE_CONFLICT; has '"stage":"applied"'
post "$OPERATOR" "$service:review" '{"step": "start"}'
call "$TENANT" 'services?stage=auditing'; has "$service"
call "$TENANT" 'services?stage=applied'; has '"data":[]'
post "$OPERATOR" "$service:review" '{"step": "approve"}'

# The sandbox stage.
post "$TENANT" "$service:sign" "{\"contract\": \"C-1\", \"tester_accounts\": [\"$tester\"]}"
create 9901; has RISK_CAP_EXCEEDED
create; confirm "$payer"; has CUSTOMER_NOT_IN_RELEASE
confirm "$tester"; has '"state":"confirmed"'; early=$order
call "$OPERATOR" "$service:promote" '{}'; has SANDBOX_GATE_NOT_MET
post "$TENANT" "$service:record-sandbox-run" '{"passed": 30, "calls": 200, "failures": 0}'
post "$OPERATOR" "$service:promote" '{}'; has '"stage":"gray"'

# The gray release.
post "$OPERATOR" "$service:configure" '{"gray_one_in": 1000000, "gray_users": 1}'
create; confirm "$payer"; has CUSTOMER_NOT_IN_RELEASE
post "$OPERATOR" "$service:configure" '{"gray_one_in": 1}'
confirm "$payer"; await "$service" '"users":1,'
call "$OPERATOR" "$service:promote" '{}'; has GRAY_GATE_NOT_MET
finish; await "$service" '"conversions":1,'
call "$OPERATOR" "$service:promote" '{}'; has BREAKER_NOT_CONFIGURED
post "$OPERATOR" "$service:configure" '{"breaker": {"min_calls": 1, "open_seconds": 600, "probes": 1}}'
post "$OPERATOR" "$service:promote" '{}'; has '"stage":"live"'; has '"waived":false'

# A failed collection opens the breaker, and a paid probe closes it.
create; waiting=$order
create; confirm "$debtor"; finish; await "$service" '"state":"open"'
call "$TENANT" "$service/abnormal-orders"; has "$order"; has '"anomaly":"collection_failed"'
confirm "$payer" "$waiting"; has SERVICE_BREAKER_OPEN
call "$OPERATOR" clock:advance '{"duration_ms": 600000}'
call "$TENANT" "$service"; has '"state":"half_open"'
create; confirm "$payer"; has '"state":"confirmed"'
confirm "$tester" "$waiting"; has SERVICE_BREAKER_OPEN
finish; await "$service" '"state":"closed"'

# Another tenant sees nothing.
call "$STRANGER" "$service"; has SERVICE_NOT_FOUND
call "$STRANGER" "$service/abnormal-orders"; has SERVICE_NOT_FOUND
call "$STRANGER" "$service:offboard" '{}'; has SERVICE_NOT_FOUND
call "$STRANGER" services; has '"data":[]'

# Suspension and offboarding stop new orders, but not the collection of a confirmed one.
post "$OPERATOR" "$service:suspend" '{"note": "complaints"}'
confirm "$payer" "$waiting"; has SERVICE_UNAVAILABLE
post "$OPERATOR" "$service:resume" '{}'
post "$TENANT" "$service:offboard" '{}'
confirm "$payer" "$waiting"; has SERVICE_UNAVAILABLE
order=$early; finish; await "$service" '"paid":3,'
call "$TENANT" 'services?stage=offboarded'; has "$service"

call "$TENANT" "$merchant/events"
for event in applied auditing to_be_signed sandbox sandbox_recorded gray configured live order_flagged \
    breaker_opened breaker_closed suspended offboarded; do
    has "paycore.service.$event.v1"
done
call "$OPERATOR" 'audit/records?action=service'; has '"detail":"suspended"'; has '"actor":"key:k0"'
