package paycore

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	v1 "paycore/v1"
)

// payAll starts transfers from the account "slow", each of which must get its own outcome.
func payAll(t *testing.T, client *Client, count int) *sync.WaitGroup {
	callers := new(sync.WaitGroup)
	for number := range count {
		callers.Go(func() {
			key := strconv.Itoa(number)
			posted, err := client.Transfer(t.Context(), &v1.TransferRequest{IdempotencyKey: key, DebitAccount: "slow"})
			if posted.GetTransfer() != key {
				t.Errorf("call %s got %v, %v", key, posted, err)
			}
		})
	}
	return callers
}

func TestConcurrentCallsShareFramesUpToABound(t *testing.T) {
	pay, release := held(t)
	gateway := (&fake{pay: pay}).start(t)
	client := connect(t, Config{}, gateway)
	callers := payAll(t, client, sessionCallsMax)
	until(t, "all calls are in flight", func() bool { return len(gateway.seen()) == sessionCallsMax })

	impatient, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	_, err := client.Transfer(impatient, nil)
	errorAs[*UnavailableError](t, err)

	release()
	callers.Wait()
	must(client.Transfer(t.Context(), nil))
	equal(t, "requests", len(gateway.seen()), sessionCallsMax+1)
	equal(t, "streams and calls", len(gateway.paths), 1)
	if len(gateway.frames) > sessionCallsMax/10 {
		t.Errorf("%d calls took %d frames", sessionCallsMax, len(gateway.frames))
	}
}

// The gateway ranks a frame of more than 1,024 requests as bulk work.
func TestAFrameStaysAtThePriorityOfSingleCalls(t *testing.T) {
	s := &session{queue: make(chan *sharedCall, 2_000)}
	for range cap(s.queue) {
		s.queue <- &sharedCall{call: new(call)}
	}
	equal(t, "the first frame", len(s.gather(<-s.queue)), 1_024)
	equal(t, "the second frame", len(s.gather(<-s.queue)), 976)
}

func TestAForwardedSignedCallSharesAFrameOnlyIfItsMethodMay(t *testing.T) {
	gateway := (&fake{
		pay: func(*v1.TransferRequest) (*v1.Outcome, error) { return outcome("posted", "shared"), nil },
		other: func(_ string, stream grpc.ServerStream) error {
			return stream.SendMsg(&v1.SignedResponse{Response: must(proto.Marshal(&v1.Posted{Transfer: "alone"}))})
		},
	}).start(t)
	client := connect(t, Config{}, gateway)
	for method, want := range map[string]string{"/paycore.v1.Payments/Transfer": "shared", "/paycore.v1.Customers/Pay": "alone"} {
		var posted v1.Posted
		answer := must(client.SendSigned(t.Context(), &v1.SignedRequest{Method: method}))
		equal(t, "decoding", proto.Unmarshal(answer.Response, &posted), nil)
		equal(t, method, posted.Transfer, want)
	}
}

func TestPaymentsShareASessionAndDoNotWaitForEachOther(t *testing.T) {
	pay, release := held(t)
	gateway := (&fake{pay: pay}).start(t)
	client := connect(t, Config{}, gateway)
	var slow, quick sync.WaitGroup
	for number := range 100 {
		callers, payer, key := &quick, "quick", strconv.Itoa(number)
		if number%2 == 0 {
			callers, payer = &slow, "slow"
		}
		callers.Go(func() {
			posted, err := client.Pay(t.Context(), &v1.PayRequest{IdempotencyKey: key, PayerAccount: payer})
			if posted.GetTransfer() != key {
				t.Errorf("call %s got %v, %v", key, posted, err)
			}
		})
	}
	quick.Wait()
	release()
	slow.Wait()
	equal(t, "sessions", gateway.calls(sessionPath), 1)
	equal(t, "frames", len(gateway.frames), 100)
	equal(t, "the method", gateway.frames[0].Requests[0].GetCall().GetMethod(), "/paycore.v1.Customers/Pay")
}

func TestAChargeGoesAloneToAnOlderGatewayOrWithAMerchantKey(t *testing.T) {
	alone := func(_ string, stream grpc.ServerStream) error { return stream.SendMsg(&v1.Posted{Transfer: "alone"}) }
	for _, gateway := range []*fake{{other: alone, lacks: []string{"Request.call"}}, {other: alone, refusesSessions: true}} {
		client := connect(t, Config{}, gateway.start(t))
		for range 3 {
			equal(t, "the answer", must(client.CreateCharge(t.Context(), nil)).Transfer, "alone")
		}
		equal(t, "questions", gateway.calls(reflectionPath), 1)
	}
}

func TestAWithdrawnCallIsNotSent(t *testing.T) {
	s := &session{room: make(chan struct{}, 2), queue: make(chan *sharedCall, 2)}
	withdrawn, waiting := &sharedCall{call: new(call)}, &sharedCall{call: new(call)}
	withdrawn.isTaken.Store(true)
	s.room <- struct{}{}
	s.room <- struct{}{}
	s.queue <- waiting
	calls := s.gather(withdrawn)
	equal(t, "only the waiting call is sent", len(calls) == 1 && calls[0] == waiting, true)
	equal(t, "places in use", len(s.room), 1)
}

func TestSlowFramesDoNotHoldUpLaterCalls(t *testing.T) {
	pay, release := held(t)
	gateway := (&fake{pay: pay}).start(t)
	client := connect(t, Config{}, gateway)
	for count := 1; count <= eagerFramesMax+1; count++ {
		defer payAll(t, client, 1).Wait()
		until(t, "the call is in flight", func() bool { return len(gateway.seen()) == count })
	}
	must(client.Transfer(t.Context(), nil))
	release()
}

func TestOnlyARetryMayKeepItsFrameWaitingForLong(t *testing.T) {
	gateway := (&fake{pay: script("OUTCOME_UNKNOWN", "posted")}).start(t)
	must(connect(t, Config{}, gateway).Transfer(t.Context(), nil))
	equal(t, "sessions", gateway.calls(sessionPath), 2)
	equal(t, "the first frame's time-out", gateway.frames[0].TimeoutMs, 2_000)
	equal(t, "the retry's is longer", gateway.frames[1].TimeoutMs > 2_000, true)
}

func TestACredentialWithoutSessionsSendsItsCallsAlone(t *testing.T) {
	gateway := (&fake{pay: script("posted", "INVALID_FIELD"), refusesSessions: true}).start(t)
	client := connect(t, Config{}, gateway)
	must(client.Transfer(t.Context(), nil))
	_, err := client.Transfer(t.Context(), nil)
	errorAs[*RefusedError](t, err)
	equal(t, "attempts to open a session", gateway.calls(sessionPath), 1)
}

func TestCloseWaitsForTheCallsInFlight(t *testing.T) {
	pay, release := held(t)
	gateway := (&fake{pay: pay}).start(t)
	client := connect(t, Config{}, gateway)
	callers := payAll(t, client, 100)
	until(t, "all calls are in flight", func() bool { return len(gateway.seen()) == 100 })
	closed := make(chan error)
	go func() { closed <- client.Close() }()
	until(t, "new calls are refused", func() bool {
		_, err := client.Transfer(t.Context(), nil)
		return errors.Is(err, ErrClosed) && errors.As(err, new(*UnavailableError))
	})
	release()
	callers.Wait()
	equal(t, "Close", <-closed, nil)
}

func TestACallThatCloseEndsIsUnknown(t *testing.T) {
	bothWays(t, func(t *testing.T, ctx context.Context) {
		pay, _ := held(t)
		gateway := (&fake{pay: pay}).start(t)
		client := connect(t, Config{Timeout: 50 * time.Millisecond, AttemptTimeout: patience}, gateway)
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		result := make(chan error)
		go func() {
			_, err := client.Transfer(ctx, &v1.TransferRequest{DebitAccount: "slow"})
			result <- err
		}()
		until(t, "the call is in flight", func() bool { return len(gateway.seen()) == 1 })
		equal(t, "Close reports it", client.Close() != nil, true)
		equal(t, "the cause is Close", errors.Is(errorAs[*OutcomeUnknownError](t, <-result), ErrClosed), true)
	})
}

func TestAGatewayThatAsksForANewConnectionFailsNoCall(t *testing.T) {
	pay, release := held(t)
	gateway := (&fake{pay: pay}).start(t)
	client := connect(t, Config{}, gateway)
	callers := payAll(t, client, 1)
	until(t, "the call is in flight", func() bool { return len(gateway.seen()) == 1 })
	old := must(client.gateways[0].acquire())
	old.release()

	drained := make(chan struct{})
	go func() {
		gateway.server.GracefulStop()
		close(drained)
	}()
	until(t, "the GOAWAY has arrived", func() bool { return !old.isUsable() })
	successor := (&fake{pay: pay, address: gateway.address}).start(t)
	must(client.Transfer(t.Context(), nil))
	release()
	callers.Wait()
	// The old connection is closed with its last call, so its session does not keep the gateway waiting.
	<-drained
	equal(t, "requests to each", [2]int{len(gateway.seen()), len(successor.seen())}, [2]int{1, 1})
}
