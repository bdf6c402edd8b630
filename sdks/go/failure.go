package paycore

import (
	"cmp"
	"fmt"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	v1 "paycore/v1"
)

// kind says what one attempt proves.
type kind int

const (
	// The attempt may have been applied.
	unknown kind = iota
	// The ledger's final answer.
	rejected
	// The attempt was not applied, and a retry would be refused too.
	refused
	// The attempt was not applied, and a retry may succeed.
	unapplied
	// The attempt was not applied, and only another gateway can help: this one is too old, or TLS cannot be agreed.
	unfit
)

// entry is an error code in the catalogue.
type entry struct {
	kind         kind
	retryAfterMs int64
}

// failure is the result of an attempt that did not succeed.
type failure struct {
	Details
	kind       kind
	replayed   bool
	retryAfter time.Duration
	violations []*v1.FieldViolation
	// hasLegs says that the request is known to be a multi-leg transfer.
	hasLegs bool
}

func fail(kind kind, code, format string, arguments ...any) *failure {
	return &failure{kind: kind, Code: code, Message: fmt.Sprintf(format, arguments...)}
}

func (f *failure) because(cause error) *failure {
	f.cause = cause
	return f
}

func (f *failure) isFinal() bool { return f.kind == rejected || f.kind == refused }

// failureOfStatus reads the error of a request that was sent. Without a known code of paycore's, it comes from a proxy, a
// broken connection or a later release, and proves nothing.
func failureOfStatus(err error, gateway, path string) *failure {
	said := status.Convert(err)
	f := fail(unknown, "", "no readable answer from %s: %v: %s", gateway, said.Code(), said.Message())
	// A gateway's router gives no message. Any other source of this code proves nothing about the outcome.
	if said.Code() == codes.Unimplemented && said.Message() == "" {
		return fail(unfit, CodeGatewayTooOld, "%s does not serve %s; upgrade it", gateway, path)
	}
	for _, detail := range said.Details() {
		switch detail := detail.(type) {
		case *errdetails.ErrorInfo:
			if entry, isKnown := catalogue[detail.Reason]; isKnown && detail.Domain == "paycore" {
				f.kind, f.replayed = entry.kind, detail.Metadata["replayed"] == "true"
				f.Details = Details{Code: detail.Reason, Message: said.Message(), Metadata: detail.Metadata}
			}
		case *errdetails.RetryInfo:
			f.retryAfter = detail.RetryDelay.AsDuration()
		case *errdetails.BadRequest:
			for _, wrong := range detail.FieldViolations {
				f.violations = append(f.violations, &v1.FieldViolation{Field: wrong.Field, Description: wrong.Description})
			}
		}
	}
	return f
}

// failureOfOutcome reads one outcome of a frame or a batch. It is nil if the request was posted.
func failureOfOutcome(outcome *v1.Outcome) *failure {
	if outcome.GetPosted() != nil {
		return nil
	}
	if said := cmp.Or(outcome.GetRejected(), outcome.GetKeyInUse(), outcome.GetPartlyPaid()); said != nil {
		details := Details{Code: said.Code, Message: said.Message, Metadata: said.Metadata}
		return &failure{kind: rejected, Details: details, replayed: said.Replayed}
	}
	said := outcome.GetFailed()
	if said == nil {
		return fail(unknown, "", "the outcome is empty")
	}
	f := fail(refused, said.Code, "%s", said.Message)
	f.violations, f.retryAfter = said.FieldViolations, time.Duration(catalogue[said.Code].retryAfterMs)*time.Millisecond
	if said.OutcomeUnknown {
		f.kind = unknown
	} else if said.Retryable {
		f.kind = unapplied
	}
	return f
}
