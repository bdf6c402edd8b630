package paycore

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"uuid"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	v1 "paycore/v1"
)

func TestTheErrorSaysWhetherMoneyMayHaveMoved(t *testing.T) {
	cases := []struct{ steps, want string }{
		{"cut NO_LEADER OUTCOME_UNKNOWN posted", "<nil> "},
		{"INSUFFICIENT", "*paycore.RejectedError INSUFFICIENT"},
		{"cut INSUFFICIENT", "*paycore.RejectedError INSUFFICIENT"},
		{"OVERLOADED UNAUTHENTICATED", "*paycore.RefusedError UNAUTHENTICATED"},
		{"cut UNAUTHENTICATED", "*paycore.OutcomeUnknownError OUTCOME_UNKNOWN"},
		{"OUTCOME_UNKNOWN OVERLOADED INVALID_FIELD", "*paycore.OutcomeUnknownError OUTCOME_UNKNOWN"},
		{"FROM_A_LATER_RELEASE INVALID_FIELD", "*paycore.OutcomeUnknownError OUTCOME_UNKNOWN"},
	}
	bothWays(t, func(t *testing.T, ctx context.Context) {
		for _, c := range cases {
			gateway := (&fake{pay: script(strings.Fields(c.steps)...)}).start(t)
			request := &v1.TransferRequest{DebitAccount: "payer"}
			_, err := connect(t, Config{}, gateway).Transfer(ctx, request)
			equal(t, c.steps, fmt.Sprintf("%T %s", err, ErrorCode(err)), c.want)

			seen := gateway.seen()
			equal(t, c.steps+": attempts", len(seen), len(strings.Fields(c.steps)))
			equal(t, "the key's version", must(uuid.Parse(seen[0].IdempotencyKey))[6]>>4, 7)
			equal(t, "the last attempt is the first", proto.Equal(seen[0], seen[len(seen)-1]), true)
			equal(t, "the caller's key", request.IdempotencyKey, "")
			if unknown, ok := errors.AsType[*OutcomeUnknownError](err); ok {
				equal(t, "the error's key", unknown.IdempotencyKey, seen[0].IdempotencyKey)
			}
		}
	})
}

func TestAWaitBeyondTheDeadlineEndsTheCall(t *testing.T) {
	gateway := (&fake{pay: script("KEY_FROM_FUTURE", "cut", "KEY_FROM_FUTURE")}).start(t)
	client := connect(t, Config{Timeout: 50 * time.Second}, gateway)
	_, err := client.Transfer(t.Context(), &v1.TransferRequest{})
	equal(t, "the wait", errorAs[*UnavailableError](t, err).RetryAfter, time.Minute)
	equal(t, "it is a time-out", errors.Is(err, context.DeadlineExceeded), true)
	_, err = client.Transfer(t.Context(), &v1.TransferRequest{})
	errorAs[*OutcomeUnknownError](t, err)
}

func TestACancelledCallIsUnknownOnlyIfItWasSent(t *testing.T) {
	bothWays(t, func(t *testing.T, ctx context.Context) {
		ctx, cancel := context.WithCancel(ctx)
		gateway := (&fake{pay: func(*v1.TransferRequest) (*v1.Outcome, error) {
			cancel()
			<-t.Context().Done()
			return nil, context.Canceled
		}}).start(t)
		client := connect(t, Config{}, gateway)
		_, err := client.Transfer(ctx, &v1.TransferRequest{})
		errorAs[*OutcomeUnknownError](t, err)
		equal(t, "it has the context's error", errors.Is(err, context.Canceled), true)
		_, err = client.Transfer(ctx, &v1.TransferRequest{})
		equal(t, "the repetition", ErrorCode(err), CodeMissingKey)
		_, err = client.Transfer(ctx, &v1.TransferRequest{Memo: "another"})
		errorAs[*UnavailableError](t, err)
		equal(t, "requests", len(gateway.seen()), 1)
	})
}

func TestACallPassesADeadAndASilentGateway(t *testing.T) {
	bothWays(t, func(t *testing.T, ctx context.Context) {
		pay, _ := held(t)
		dead, silent, good := new(fake).start(t), (&fake{pay: pay}).start(t), (&fake{pay: script("posted")}).start(t)
		dead.server.Stop()
		client := connect(t, Config{Timeout: patience, AttemptTimeout: 500 * time.Millisecond}, dead, silent, good)
		posted := must(client.Transfer(ctx, &v1.TransferRequest{IdempotencyKey: "mine", DebitAccount: "slow"}))
		equal(t, "the key", posted.Transfer, "mine")

		_, err := connect(t, Config{Timeout: 200 * time.Millisecond}, dead).Transfer(ctx, &v1.TransferRequest{})
		errorAs[*UnavailableError](t, err)
	})
}

func TestAKeyInUseHasItsOwnErrorAndIsFinal(t *testing.T) {
	for _, code := range []string{CodeKeyReused, CodeKeyTooOld} {
		bothWays(t, func(t *testing.T, ctx context.Context) {
			client := connect(t, Config{}, (&fake{pay: script("OUTCOME_UNKNOWN", "UNAUTHENTICATED", code, "posted")}).start(t))
			_, err := client.Transfer(ctx, &v1.TransferRequest{})
			_, err = client.Transfer(ctx, &v1.TransferRequest{IdempotencyKey: errorAs[*OutcomeUnknownError](t, err).IdempotencyKey})
			equal(t, "the code", errorAs[*KeyInUseError](t, err).Code, code)
			equal(t, "it is a rejection", errors.As(err, new(*RejectedError)), false)
			must(client.Transfer(ctx, &v1.TransferRequest{}))
		})
		_, err := Result(&v1.Outcome{Result: &v1.Outcome_Rejected{Rejected: &v1.Rejected{Code: code}}})
		errorAs[*KeyInUseError](t, err)
	}
}

func TestAPartlyPaidTransferIsNoRejection(t *testing.T) {
	legs := map[string]string{"paid_legs": "0,2", "returned_legs": "1,3", "returned_reasons": "ACCOUNT_CLOSED,", "transfer": "tr"}
	gateway := (&fake{pay: func(*v1.TransferRequest) (*v1.Outcome, error) {
		return &v1.Outcome{Result: &v1.Outcome_PartlyPaid{PartlyPaid: &v1.Rejected{Code: CodePartlyPaid, Metadata: legs}}}, nil
	}}).start(t)
	bothWays(t, func(t *testing.T, ctx context.Context) {
		_, err := connect(t, Config{}, gateway).Transfer(ctx, &v1.TransferRequest{})
		partly := errorAs[*PartlyPaidError](t, err)
		equal(t, "the legs", fmt.Sprint(partly.PaidLegs, partly.ReturnedLegs, partly.Transfer), "[0 2] map[1:ACCOUNT_CLOSED 3:]tr")
		equal(t, "it is a rejection", errors.As(err, new(*RejectedError)), false)
	})
}

func TestReturnedLegsAreARejectionOnlyIfNoneCanHaveBeenPaid(t *testing.T) {
	returned := func(metadata map[string]string) *v1.Outcome {
		return &v1.Outcome{Result: &v1.Outcome_Rejected{Rejected: &v1.Rejected{Code: CodeReturned, Metadata: metadata}}}
	}
	// A single transfer, and a multi-leg transfer of which every leg came back.
	for _, metadata := range []map[string]string{{"legs": "1"}, {"legs": "3", "returned_legs": "0,1", "paid_legs": ""}} {
		_, err := Result(returned(metadata))
		errorAs[*RejectedError](t, err)
	}
	// A lookup may lack the paid legs, and an older gateway sends only the mask.
	for want, metadata := range map[string]map[string]string{"map[0:]": {"legs": "1", "returned_legs": "0"}, "map[1: 3:]": {"legs": "10"}} {
		_, err := Result(returned(metadata))
		equal(t, "the returned legs", fmt.Sprint(errorAs[*PartlyPaidError](t, err).ReturnedLegs), want)
	}
	old := (&fake{
		pay:   func(*v1.TransferRequest) (*v1.Outcome, error) { return returned(map[string]string{"legs": "1"}), nil },
		other: func(string, grpc.ServerStream) error { return coded(CodeReturned, map[string]string{"legs": "1"}) },
	}).start(t)
	bothWays(t, func(t *testing.T, ctx context.Context) {
		_, err := connect(t, Config{}, old).MultiTransfer(ctx, nil)
		equal(t, "the returned legs", fmt.Sprint(errorAs[*PartlyPaidError](t, err).ReturnedLegs), "map[0:]")
	})
}

// cutOnce loses its first answer.
func cutOnce(t *testing.T, response proto.Message) *fake {
	var wasCut atomic.Bool
	return (&fake{other: func(_ string, stream grpc.ServerStream) error {
		if !wasCut.Swap(true) {
			return status.Error(codes.Unavailable, "a proxy gave up")
		}
		return stream.SendMsg(response)
	}}).start(t)
}

func TestOnlyWhatIsSafeIsResent(t *testing.T) {
	_, err := connect(t, Config{}, cutOnce(t, &v1.ClockReading{})).AdvanceClock(t.Context(), nil)
	errorAs[*OutcomeUnknownError](t, err)

	account := must(connect(t, Config{}, cutOnce(t, &v1.Account{Name: "found"})).GetAccount(t.Context(), nil))
	equal(t, "the read", account.Name, "found")
}

func TestAResentBatchReportsItsFailuresAsUnknown(t *testing.T) {
	response := &v1.SubmitBatchResponse{Outcomes: []*v1.Outcome{outcome("posted", ""), outcome(CodePermissionDenied, "")}}
	client := connect(t, Config{}, cutOnce(t, response))
	for _, want := range []string{CodeOutcomeUnknown, CodePermissionDenied} {
		outcomes := must(client.SubmitBatch(t.Context(), nil)).Outcomes
		must(Result(outcomes[0]))
		_, err := Result(outcomes[1])
		equal(t, "the code", ErrorCode(err), want)
	}
}

func TestTheFailedItemsOfABatchAreResent(t *testing.T) {
	request := new(v1.SubmitBatchRequest)
	for _, key := range []string{"a", "b"} {
		request.Requests = append(request.Requests, &v1.Request{Command: &v1.Request_Transfer{Transfer: &v1.TransferRequest{IdempotencyKey: key}}})
	}
	// A batch of both items is posted in part.
	gateway := func(rest error) *fake {
		return (&fake{other: func(_ string, stream grpc.ServerStream) error {
			sent := received(stream, new(v1.SubmitBatchRequest)).Requests
			outcomes := []*v1.Outcome{outcome("posted", sent[0].GetTransfer().IdempotencyKey), outcome(CodeNoLeader, "")}
			if len(sent) == 1 && rest != nil {
				return rest
			}
			return stream.SendMsg(&v1.SubmitBatchResponse{Outcomes: outcomes[:len(sent)]})
		}}).start(t)
	}
	outcomes := must(connect(t, Config{}, gateway(nil)).SubmitBatch(t.Context(), request)).Outcomes
	equal(t, "the transfers", must(Result(outcomes[0])).Transfer+must(Result(outcomes[1])).Transfer, "ab")

	_, err := connect(t, Config{}, gateway(coded(CodeAccountNotFound, nil))).SubmitBatch(t.Context(), request)
	must(Result(errorAs[*OutcomeUnknownError](t, err).Outcomes[0]))
}

func TestAPaymentWithAnUnknownOutcomeIsNotMadeAgainWithoutAKey(t *testing.T) {
	gateway := (&fake{pay: script(CodeOutcomeUnknown, CodePermissionDenied, "posted")}).start(t)
	client := connect(t, Config{}, gateway)
	pay := func(key, debit string) error {
		_, err := client.Transfer(t.Context(), &v1.TransferRequest{IdempotencyKey: key, DebitAccount: debit})
		return err
	}
	key := errorAs[*OutcomeUnknownError](t, pay("", "lin")).IdempotencyKey
	equal(t, "the earlier key", errorAs[*RefusedError](t, pay("", "lin")).EarlierKey(), key)
	equal(t, "the attempts", len(gateway.seen()), 2)
	equal(t, "the errors", errors.Join(pay("", "wang"), pay("second", "lin"), pay(key, "lin"), pay("", "lin")), nil)
}

// These clients are never called.
func TestAKeyLeavesTheMachineOnlyWithTLS(t *testing.T) {
	for url, isSafe := range map[string]bool{
		"http://gateway.invalid": false, "http://192.0.2.1:1": false, "http://localhost:1": true, "http://[::1]:1": true, "https://gateway.invalid": true,
	} {
		_, err := New(Config{Gateways: []string{url}, APIKey: "pk_1"})
		equal(t, url, err == nil, isSafe)
		must(New(Config{Gateways: []string{url}, APIKey: "pk_1", Plaintext: true}))
	}
}

func TestAnOlderGatewayNeverGetsAFieldThatItWouldDrop(t *testing.T) {
	bothWays(t, func(t *testing.T, ctx context.Context) {
		dated := &v1.TransferRequest{ValueDate: "2027-01-04"}
		old := (&fake{pay: script("posted"), lacks: []string{"paycore.v1.TransferRequest.value_date"}}).start(t)
		upgraded := (&fake{pay: script("posted")}).start(t)

		client := connect(t, Config{}, old)
		_, err := client.Transfer(ctx, dated)
		equal(t, "the code", errorAs[*RefusedError](t, err).Code, CodeGatewayTooOld)
		must(connect(t, Config{}, old, upgraded).Transfer(ctx, dated))
		equal(t, "requests to the old gateway", len(old.seen()), 0)

		// A confirmation holds for one connection: here an old gateway takes over the address, as behind a load balancer.
		client = connect(t, Config{}, upgraded)
		must(client.Transfer(ctx, dated))
		must(client.Transfer(ctx, dated))
		equal(t, "questions", upgraded.calls(reflectionPath), 2)
		upgraded.server.Stop()
		successor := (&fake{pay: script("posted"), lacks: old.lacks, address: upgraded.address}).start(t)
		if _, err = client.Transfer(ctx, dated); err == nil || len(successor.seen()) > 0 {
			t.Errorf("the old successor got %v, and the call %v", successor.seen(), err)
		}
	})
}

func TestAdditionsAreFoundAtAnyDepth(t *testing.T) {
	batch := &v1.SubmitBatchRequest{Requests: []*v1.Request{
		{Command: &v1.Request_Transfer{Transfer: &v1.TransferRequest{Batch: "harmless"}}},
		{Command: &v1.Request_OpenAccount{OpenAccount: &v1.OpenAccountRequest{Kind: v1.AccountKind_ACCOUNT_KIND_EXTERNAL}}},
		{Command: &v1.Request_OpenAccount{OpenAccount: &v1.OpenAccountRequest{IsProtected: new(false)}}},
	}}
	want := "[paycore.v1.AccountKind.ACCOUNT_KIND_EXTERNAL paycore.v1.OpenAccountRequest.is_protected]"
	equal(t, "additions", fmt.Sprint(findAdditions(batch.ProtoReflect(), nil)), want)
}

func TestAMissingMethodIsARefusal(t *testing.T) {
	old := (&fake{other: func(string, grpc.ServerStream) error { return status.Error(codes.Unimplemented, "") }}).start(t)
	_, err := connect(t, Config{}, old).CreateDeviceKey(t.Context(), nil)
	equal(t, "the code", errorAs[*RefusedError](t, err).Code, CodeGatewayTooOld)
}

func TestTLSNeedsATrustedCertificate(t *testing.T) {
	source := httptest.NewTLSServer(nil)
	source.Close()
	certificate := grpc.Creds(credentials.NewServerTLSFromCert(&source.TLS.Certificates[0]))
	gateway := (&fake{pay: script("posted"), options: []grpc.ServerOption{certificate}}).start(t)
	config := Config{Gateways: []string{"https://" + gateway.address}}

	_, err := connect(t, config).Transfer(t.Context(), nil)
	errorAs[*UnavailableError](t, err)
	errorAs[*tls.CertificateVerificationError](t, err)
	equal(t, "it waited for the deadline", errors.Is(err, context.DeadlineExceeded), false)

	config.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
	config.TLS.RootCAs.AddCert(source.Certificate())
	must(connect(t, config).Transfer(t.Context(), nil))
}

func TestBadInputIsRefusedBeforeItIsSent(t *testing.T) {
	for _, config := range []Config{
		{},
		{Gateways: []string{"127.0.0.1:7100"}},
		{Gateways: []string{"https://127.0.0.1:7100/v1"}},
		{Gateways: []string{"http://127.0.0.1:7100"}, TLS: new(tls.Config)},
		{Gateways: []string{"http://127.0.0.1:7100"}, APIKey: "pk_1\n"},
		{Gateways: []string{"http://127.0.0.1:7100"}, Timeout: -1},
	} {
		if _, err := New(config); err == nil {
			t.Errorf("%+v was accepted", config)
		}
	}
	gateway := (&fake{pay: script("posted")}).start(t)
	client := connect(t, Config{}, gateway)
	for _, memo := range []string{"\xff", strings.Repeat("a", messageBytesMax)} {
		_, err := client.Transfer(t.Context(), &v1.TransferRequest{Memo: memo})
		errorAs[*RefusedError](t, err)
	}
	_, err := client.Transfer(metadata.AppendToOutgoingContext(t.Context(), "paycore-proof", "a\nb"), nil)
	errorAs[*RefusedError](t, err)
	equal(t, "requests", len(gateway.seen()), 0)
}

func TestMetadataCannotReplaceTheCredentials(t *testing.T) {
	gateway := (&fake{pay: script("posted", "posted", "posted", "posted")}).start(t)
	client := connect(t, Config{APIKey: "pk_test", Tenant: 7}, gateway)
	pay := func(pairs ...string) error {
		_, err := client.Transfer(metadata.AppendToOutgoingContext(t.Context(), pairs...), &v1.TransferRequest{})
		return err
	}
	errorAs[*RefusedError](t, pay("Paycore-Tenant", "8"))
	errorAs[*RefusedError](t, pay("paycore-tenant", "7", "paycore-tenant", "8"))
	errorAs[*RefusedError](t, pay("authorization", "Bearer other"))
	equal(t, "attempts", len(gateway.seen()), 0)
	equal(t, "the same values are sent", pay("paycore-tenant", "7", "authorization", "Bearer pk_test") == nil, true)

	for _, config := range []Config{{APIKey: "pk_test"}, {}} {
		client = connect(t, config, gateway)
		errorAs[*RefusedError](t, pay("paycore-tenant", "8"))
	}
	equal(t, "attempts without a tenant", len(gateway.seen()), 1)
}
