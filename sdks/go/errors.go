package paycore

import (
	"errors"
	"math/bits"
	"strconv"
	"strings"
	"time"

	v1 "paycore/v1"
)

// Details are what every error of a call has.
type Details struct {
	// Code is an error code, such as [CodeInsufficient]. It is empty if no gateway has answered.
	Code    string
	Message string
	// Metadata has the code's operands. A payment that was sent in a frame has them only if it is rejected.
	Metadata map[string]string
	// IdempotencyKey is the key that the call was sent with, if it takes one.
	IdempotencyKey string

	cause error
}

// Unwrap returns what ended the call on this side, if anything: the context's error, [ErrClosed], or an error of TLS or of
// a device.
func (d *Details) Unwrap() error { return d.cause }

func (d *Details) errorCode() string { return d.Code }

func (d *Details) describe() string {
	if d.Code == "" {
		return d.Message
	}
	return d.Code + ": " + d.Message
}

// RejectedError is the ledger's final answer to a key: no money moved. Fix the cause, and use a new key. A read of a missing
// object is also rejected.
//
// After [CodeSignatureInvalid], [CodeSignatureExpired] or [CodeDeviceKeyNotFound], sign again and keep the key.
type RejectedError struct {
	Details
	// Replayed says that this is the stored outcome of an earlier attempt.
	Replayed bool
}

func (e *RejectedError) Error() string { return "paycore: " + e.describe() }

// KeyInUseError says that another request has the key ([CodeKeyReused]) or may have had it ([CodeKeyTooOld]), and may have
// moved money. It is final for this request. Find out what the other one did before you pay with a new key.
type KeyInUseError struct {
	Details
	// Replayed says that this is the stored outcome of an earlier attempt.
	Replayed bool
}

func (e *KeyInUseError) Error() string { return "paycore: " + e.describe() }

// PartlyPaidError is the final answer to a multi-leg transfer of which some legs came back and the others stay paid. Send
// only the returned legs again, with a new key. It is not a [RejectedError], so that nobody pays the whole again.
type PartlyPaidError struct {
	Details
	// ReturnedLegs has the error code of each returned leg, by its index in the request. For a transfer from before level 3, the codes
	// and Transfer can be empty.
	ReturnedLegs map[int]string
	// PaidLegs is empty if the gateway did not name them. All legs that are not in ReturnedLegs are paid.
	PaidLegs []int
	Transfer string
}

func (e *PartlyPaidError) Error() string { return "paycore: " + e.describe() }

// RefusedError says that the request is invalid, is not allowed, is too new for the gateways, or names an unknown alias,
// table or outcome. This call applied nothing. It does not settle an earlier call with the same key.
type RefusedError struct {
	Details
	Violations []*v1.FieldViolation
}

// EarlierKey is the key of an identical payment whose outcome is unknown, if this one was refused for that.
func (e *RefusedError) EarlierKey() string { return e.Metadata[earlierKeyName] }

func (e *RefusedError) Error() string { return "paycore: " + e.describe() }

// UnavailableError says that this call applied nothing. Send it again later, with the same key. It does not settle an earlier
// call with that key.
type UnavailableError struct {
	Details
	// RetryAfter is the wait that the gateway asked for, if any.
	RetryAfter time.Duration
}

func (e *UnavailableError) Error() string {
	return "paycore: " + e.describe() + "; this call applied nothing"
}

// OutcomeUnknownError says that the request may have been applied. Send it again with IdempotencyKey until you get a
// final answer. Its code is always [CodeOutcomeUnknown].
type OutcomeUnknownError struct {
	Details
	// Outcomes has the latest outcome of each item of a batch or a payroll, if any attempt was answered.
	Outcomes []*v1.Outcome
}

func (e *OutcomeUnknownError) Error() string { return "paycore: " + e.describe() }

// ErrorCode returns the error code in the chain of err, or "" if it has none.
func ErrorCode(err error) string {
	var coded interface{ errorCode() string }
	if errors.As(err, &coded) {
		return coded.errorCode()
	}
	return ""
}

// Result reads one outcome of a batch, a payroll or a lookup as the result of a single call.
func Result(outcome *v1.Outcome) (*v1.Posted, error) {
	if failure := failureOfOutcome(outcome); failure != nil {
		return nil, failure.verdict("", failure.kind == unknown)
	}
	return outcome.GetPosted(), nil
}

// verdict is the error of a call whose last attempt had this failure.
func (f *failure) verdict(key string, mayBeApplied bool) error {
	details := f.Details
	details.IdempotencyKey = key
	switch {
	case f.kind == rejected && (f.Code == CodePartlyPaid || f.Code == CodeReturned && f.mayHavePaidLegs()):
		return partlyPaid(details)
	case f.kind == rejected && (f.Code == CodeKeyReused || f.Code == CodeKeyTooOld):
		return &KeyInUseError{Details: details, Replayed: f.replayed}
	case f.kind == rejected:
		return &RejectedError{Details: details, Replayed: f.replayed}
	case mayBeApplied:
		if details.Code != CodeOutcomeUnknown {
			details.Message = "the request may have been applied; the last attempt ended with: " + details.describe()
			details.Code, details.Metadata = CodeOutcomeUnknown, nil
		}
		return &OutcomeUnknownError{Details: details}
	case f.kind == refused || f.Code == CodeGatewayTooOld:
		return &RefusedError{Details: details, Violations: f.violations}
	default:
		return &UnavailableError{Details: details, RetryAfter: f.retryAfter}
	}
}

// mayHavePaidLegs reads the metadata of RETURNED, which is also what an older gateway calls a partly paid transfer.
func (f *failure) mayHavePaidLegs() bool {
	if paid, isKnown := f.Metadata["paid_legs"]; isKnown {
		return paid != ""
	}
	return f.hasLegs || f.Metadata["returned_legs"] != "" || returnedMask(f.Details) > 1
}

func returnedMask(details Details) uint64 {
	mask, _ := strconv.ParseUint(details.Metadata["legs"], 10, 64)
	return mask
}

func partlyPaid(details Details) error {
	legs := func(name string) (indexes []int) {
		for text := range strings.SplitSeq(details.Metadata[name], ",") {
			if index, err := strconv.Atoi(text); err == nil {
				indexes = append(indexes, index)
			}
		}
		return indexes
	}
	returned, reasons := map[int]string{}, details.Metadata["returned_reasons"]
	for mask := returnedMask(details); mask != 0; mask &= mask - 1 {
		returned[bits.TrailingZeros64(mask)] = ""
	}
	for _, index := range legs("returned_legs") {
		returned[index], reasons, _ = strings.Cut(reasons, ",")
	}
	return &PartlyPaidError{Details: details, ReturnedLegs: returned, PaidLegs: legs("paid_legs"), Transfer: details.Metadata["transfer"]}
}
