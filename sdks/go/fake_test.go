package paycore

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	v1 "paycore/v1"
)

// Generous, for a machine that has other work.
const patience = 90 * time.Second

// fake is a gateway that answers as a test tells it to.
type fake struct {
	// pay answers a transfer, whether it came alone or in a frame. An error in a frame ends the session.
	pay func(*v1.TransferRequest) (*v1.Outcome, error)
	// other serves any other method.
	other func(path string, stream grpc.ServerStream) error
	// lacks are the names that reflection does not find.
	lacks           []string
	refusesSessions bool
	options         []grpc.ServerOption

	address string
	server  *grpc.Server

	mu       sync.Mutex
	requests []*v1.TransferRequest
	frames   []*v1.SessionRequest
	paths    []string
}

func (f *fake) start(t *testing.T) *fake {
	t.Helper()
	if f.address == "" {
		f.address = "127.0.0.1:0"
	}
	listener := must(net.Listen("tcp", f.address))
	f.address, f.server = listener.Addr().String(), grpc.NewServer(append(f.options, grpc.UnknownServiceHandler(f.serve))...)
	go f.server.Serve(listener)
	t.Cleanup(f.server.Stop)
	return f
}

func (f *fake) serve(_ any, stream grpc.ServerStream) error {
	path, _ := grpc.MethodFromServerStream(stream)
	f.locked(func() { f.paths = append(f.paths, path) })
	switch path {
	case sessionPath:
		return f.serveSession(stream)
	case reflectionPath:
		var question wrapperspb.StringValue
		if err := stream.RecvMsg(&question); err != nil {
			return err
		}
		// The question's one field is unknown to the wrapper. Its echo has the number of a positive answer.
		asked := string(question.ProtoReflect().GetUnknown())
		if slices.ContainsFunc(f.lacks, func(name string) bool { return strings.HasSuffix(asked, name) }) {
			return status.Error(codes.NotFound, "symbol not found")
		}
		return stream.SendMsg(&question)
	case "/paycore.v1.Payments/Transfer":
		request := received(stream, new(v1.TransferRequest))
		f.locked(func() { f.requests = append(f.requests, request) })
		switch outcome, err := f.pay(request); {
		case err != nil:
			return err
		case outcome.GetRejected() != nil:
			return coded(outcome.GetRejected().Code, outcome.GetRejected().Metadata)
		case outcome.GetPartlyPaid() != nil:
			return coded(CodePartlyPaid, outcome.GetPartlyPaid().Metadata)
		case outcome.GetFailed() != nil:
			return coded(outcome.GetFailed().Code, nil)
		default:
			return stream.SendMsg(outcome.GetPosted())
		}
	default:
		return f.other(path, stream)
	}
}

func (f *fake) serveSession(stream grpc.ServerStream) error {
	if f.refusesSessions {
		return status.Error(codes.PermissionDenied, "this method is closed to the credential")
	}
	stream.SendHeader(nil)
	ended, sending := make(chan error, sessionCallsMax), new(sync.Mutex)
	answer := func(frame *v1.SessionRequest) {
		response := &v1.SessionResponse{Id: frame.Id}
		for _, request := range frame.Requests {
			outcome, err := f.pay(transferOf(request))
			if err != nil {
				ended <- err
				return
			}
			response.Outcomes = append(response.Outcomes, outcome)
		}
		sending.Lock()
		defer sending.Unlock()
		stream.SendMsg(response)
	}
	go func() {
		for {
			frame := new(v1.SessionRequest)
			if err := stream.RecvMsg(frame); err != nil {
				ended <- err
				return
			}
			f.locked(func() {
				f.frames = append(f.frames, frame)
				for _, request := range frame.Requests {
					f.requests = append(f.requests, transferOf(request))
				}
			})
			go answer(frame)
		}
	}()
	return <-ended
}

// transferOf reads a batched call as a transfer. The key and the payer of a v1.PayRequest have the same numbers.
func transferOf(request *v1.Request) *v1.TransferRequest {
	if request.GetCall() == nil {
		return request.GetTransfer()
	}
	transfer := new(v1.TransferRequest)
	proto.Unmarshal(request.GetCall().Request, transfer)
	return transfer
}

func (f *fake) locked(action func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	action()
}

func (f *fake) seen() (requests []*v1.TransferRequest) {
	f.locked(func() { requests = slices.Clone(f.requests) })
	return requests
}

func (f *fake) calls(path string) (count int) {
	f.locked(func() {
		count = len(slices.DeleteFunc(slices.Clone(f.paths), func(it string) bool { return it != path }))
	})
	return count
}

// script answers with each step in turn, and then repeats the last. A step is an error code, "posted" or "cut".
func script(steps ...string) func(*v1.TransferRequest) (*v1.Outcome, error) {
	var mu sync.Mutex
	return func(request *v1.TransferRequest) (*v1.Outcome, error) {
		mu.Lock()
		defer mu.Unlock()
		step := steps[0]
		if len(steps) > 1 {
			steps = steps[1:]
		}
		if step == "cut" {
			return nil, status.Error(codes.Unavailable, "a proxy gave up")
		}
		return outcome(step, request.IdempotencyKey), nil
	}
}

// held posts a transfer, but one from the account "slow" only when the returned function has been called.
func held(t *testing.T) (pay func(*v1.TransferRequest) (*v1.Outcome, error), release func()) {
	released, release := context.WithCancel(t.Context())
	return func(request *v1.TransferRequest) (*v1.Outcome, error) {
		if request.DebitAccount == "slow" {
			<-released.Done()
		}
		return outcome("posted", request.IdempotencyKey), nil
	}, release
}

func outcome(code, key string) *v1.Outcome {
	switch kind := catalogue[code].kind; {
	case code == "posted":
		return &v1.Outcome{Result: &v1.Outcome_Posted{Posted: &v1.Posted{Transfer: key}}}
	case kind == rejected:
		return &v1.Outcome{Result: &v1.Outcome_Rejected{Rejected: &v1.Rejected{Code: code}}}
	default:
		failed := &v1.Failed{Code: code, OutcomeUnknown: kind == unknown, Retryable: kind != refused}
		return &v1.Outcome{Result: &v1.Outcome_Failed{Failed: failed}}
	}
}

func coded(code string, metadata map[string]string) error {
	info := &errdetails.ErrorInfo{Reason: code, Domain: "paycore", Metadata: metadata}
	return must(status.New(codes.FailedPrecondition, code).WithDetails(info)).Err()
}

func received[Message proto.Message](stream grpc.ServerStream, message Message) Message {
	stream.RecvMsg(message)
	return message
}

func connect(t *testing.T, config Config, gateways ...*fake) *Client {
	for _, gateway := range gateways {
		config.Gateways = append(config.Gateways, "http://"+gateway.address)
	}
	if config.Timeout == 0 {
		config.Timeout, config.AttemptTimeout = patience, patience
	}
	client := must(New(config))
	t.Cleanup(func() { client.Close() })
	return client
}

// bothWays runs a test with calls that share frames, and with calls that travel alone.
func bothWays(t *testing.T, test func(*testing.T, context.Context)) {
	t.Run("shared", func(t *testing.T) { test(t, t.Context()) })
	t.Run("alone", func(t *testing.T) { test(t, metadata.AppendToOutgoingContext(t.Context(), "paycore-proof", "sms")) })
}

func errorAs[E error](t *testing.T, err error) E {
	t.Helper()
	found, ok := errors.AsType[E](err)
	if !ok {
		t.Fatalf("got %T (%v), want %T", err, err, found)
	}
	return found
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func until(t *testing.T, what string, condition func() bool) {
	t.Helper()
	poll, late := time.Tick(5*time.Millisecond), time.After(patience)
	for !condition() {
		select {
		case <-poll:
		case <-late:
			t.Fatalf("waited %v until %s", patience, what)
		}
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
