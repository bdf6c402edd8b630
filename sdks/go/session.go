package paycore

// A session is one stream whose frames carry the payments of many callers. A call leaves at once if few frames are in flight.
// Otherwise it waits for the next answer, and leaves with all that have come since.
//
// Repayments, top-ups, charges, their payments and refunds have a session of their own, in which each is a frame by itself. So
// they keep their priority, and a slow one holds up no other.
//
// A session makes one attempt for each call, and retries nothing. Each caller decides about its own retry.

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"

	v1 "paycore/v1"
)

const (
	sessionPath = "/paycore.v1.Payments/Session"
	// The calls that a session has queued or in flight. Further callers wait, within their deadlines.
	sessionCallsMax = 8192
	// A frame ends at either limit. The gateway ranks a frame of more calls as bulk work, behind every single payment.
	frameCallsMax = 1024
	frameBytesMax = 1 << 20
	// A larger request gains nothing from sharing.
	sharedBytesMax = 64 << 10
	// With this many frames in flight, the next one gathers calls: until an answer comes, or for gatherMax.
	eagerFramesMax = 2
	gatherMax      = 2 * time.Millisecond
	// A frame is answered as a whole, so a call to a shard that is down delays the others in it. First attempts therefore
	// get this long at most, and retries have a session of their own.
	firstAttemptMax = 2 * time.Second
	// The gateway's longest deadline.
	deadlineMax = time.Minute
	// A proxy that holds back a stream's headers for this long cannot carry a session.
	openMax = 5 * time.Second
)

// slot is the field of v1.Request that carries a method's request in a frame. Its number is 0 if there is none.
type slot struct {
	number protowire.Number
	// addition is the field's name, if some release lacks it.
	addition string
}

// batchedSlot takes a v1.BatchedCall, which wraps the request of any of the batchedMethods.
var batchedSlot = slot{20, "paycore.v1.Request.call"}

// sessions are those of one link.
type sessions struct {
	mu                    sync.Mutex
	first, retry, batched *session
	// The credential may not open a session, or a proxy does not pass it on.
	areRefused atomic.Bool
	// A proxy does not pass on server reflection, so no addition can be confirmed.
	cannotAsk atomic.Bool
}

type session struct {
	timeoutMax time.Duration
	// Whether each call is a frame by itself.
	sendsApart bool
	// Each call that is queued or in flight has a place in room, so queue never blocks.
	room     chan struct{}
	queue    chan *sharedCall
	answered chan struct{}
	// ended is closed after err is set.
	ended chan struct{}
	err   error

	mu       sync.Mutex
	inFlight map[uint64][]*sharedCall
}

type sharedCall struct {
	*call
	deadline time.Time
	// The sender takes a call to send it, and its caller to withdraw it. Only one of them succeeds.
	isTaken atomic.Bool
	outcome chan *v1.Outcome
}

// share makes one attempt in a frame. It returns neither an outcome nor a failure if the call is to be sent alone.
func (l *link) share(ctx context.Context, headers metadata.MD, call *call) (*v1.Outcome, *failure) {
	if call.slot.number == 0 || call.headers != nil || len(call.body) > sharedBytesMax || l.sessions.areRefused.Load() {
		return nil, nil
	}
	if call.slot.addition != "" {
		if l.sessions.cannotAsk.Load() {
			return nil, nil
		}
		if isKnown, f := l.knows(ctx, headers, call.slot.addition); !isKnown {
			l.sessions.cannotAsk.Store(f != nil && f.kind == unfit)
			return nil, nil
		}
	}
	s := l.session(headers, call)
	shared := &sharedCall{call: call, outcome: make(chan *v1.Outcome, 1)}
	shared.deadline, _ = ctx.Deadline()
	select {
	case s.room <- struct{}{}:
		s.queue <- shared
	case <-s.ended:
	case <-ctx.Done():
	}
	var f *failure
	select {
	case outcome := <-shared.outcome:
		return outcome, nil
	case <-s.ended:
		// Even a refusal that ends the stream says nothing about the frames before it.
		f = fail(unknown, "", "the session with %s ended: %s", l.gateway.url, status.Convert(s.err).Message())
	case <-ctx.Done():
		f = fail(unknown, "", "no answer from %s", l.gateway.url)
	}
	switch wasSent := shared.isTaken.Swap(true); {
	case len(shared.outcome) > 0:
		return <-shared.outcome, nil
	case wasSent:
		return nil, f
	case ctx.Err() != nil:
		return nil, fail(unapplied, "", "the request could not be sent to %s in time", l.gateway.url)
	default:
		// A single call succeeds where a session is not allowed, and otherwise gets the exact error.
		return nil, nil
	}
}

func (l *link) session(headers metadata.MD, call *call) *session {
	l.sessions.mu.Lock()
	defer l.sessions.mu.Unlock()
	place, timeoutMax := &l.sessions.first, firstAttemptMax
	if call.slot == batchedSlot {
		place, timeoutMax = &l.sessions.batched, deadlineMax
	} else if call.count > 0 {
		place, timeoutMax = &l.sessions.retry, deadlineMax
	}
	if *place != nil {
		select {
		case <-(*place).ended:
		default:
			return *place
		}
	}
	s := &session{
		timeoutMax: timeoutMax,
		sendsApart: call.slot == batchedSlot,
		room:       make(chan struct{}, sessionCallsMax),
		queue:      make(chan *sharedCall, sessionCallsMax),
		answered:   make(chan struct{}, 1),
		ended:      make(chan struct{}),
		inFlight:   map[uint64][]*sharedCall{},
	}
	*place = s
	go func() {
		s.err = s.run(l, headers)
		close(s.ended)
	}()
	return s
}

// run opens the stream, and receives until it breaks or the link is closed.
func (s *session) run(l *link, headers metadata.MD) error {
	ctx, cancel := context.WithCancel(metadata.NewOutgoingContext(context.Background(), headers))
	defer cancel()
	stream, err := l.conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, sessionPath)
	if err != nil {
		return err
	}
	// Nothing is sent before the gateway has accepted the stream, so that a refusal leaves no outcome unknown.
	late := time.AfterFunc(openMax, cancel)
	header, _ := stream.Header()
	if isLate := !late.Stop(); isLate || header == nil {
		err := stream.RecvMsg(new(v1.SessionResponse))
		if code := status.Code(err); isLate || code == codes.PermissionDenied || code == codes.Unimplemented {
			l.sessions.areRefused.Store(true)
		}
		return err
	}
	go s.send(stream)
	for {
		var response v1.SessionResponse
		if err := stream.RecvMsg(&response); err != nil {
			return err
		}
		s.answer(&response)
	}
}

func (s *session) answer(response *v1.SessionResponse) {
	s.mu.Lock()
	calls := s.inFlight[response.Id]
	delete(s.inFlight, response.Id)
	s.mu.Unlock()
	for index, call := range calls {
		if len(response.Outcomes) == len(calls) {
			call.outcome <- response.Outcomes[index]
		} else {
			// Nobody can tell whose outcome is missing. An empty one is read as unknown.
			call.outcome <- new(v1.Outcome)
		}
		<-s.room
	}
	select {
	case s.answered <- struct{}{}:
	default:
	}
}

func (s *session) send(stream grpc.ClientStream) {
	for id := uint64(1); ; id++ {
		var first *sharedCall
		select {
		case first = <-s.queue:
		case <-s.ended:
			return
		}
		if !s.sendsApart {
			s.awaitTurn()
		}
		calls := s.gather(first)
		if calls == nil {
			continue
		}
		s.mu.Lock()
		s.inFlight[id] = calls
		s.mu.Unlock()
		// The receiver reports the error.
		if stream.SendMsg(s.encode(id, calls)) != nil {
			return
		}
	}
}

func (s *session) awaitTurn() {
	var late <-chan time.Time
	for {
		s.mu.Lock()
		frames := len(s.inFlight)
		s.mu.Unlock()
		if frames < eagerFramesMax || len(s.queue) >= frameCallsMax {
			return
		}
		if late == nil {
			late = time.After(gatherMax)
		}
		select {
		case <-s.answered:
		case <-late:
			return
		}
	}
}

// gather takes the queued calls that fit a frame, and drops those that were withdrawn.
func (s *session) gather(next *sharedCall) (calls []*sharedCall) {
	for bytes := 0; ; next = <-s.queue {
		if next.isTaken.Swap(true) {
			<-s.room
		} else {
			calls, bytes = append(calls, next), bytes+len(next.body)
		}
		if s.sendsApart || len(s.queue) == 0 || len(calls) == frameCallsMax || bytes >= frameBytesMax {
			return calls
		}
	}
}

// encode builds a v1.SessionRequest around requests that are encoded already.
func (s *session) encode(id uint64, calls []*sharedCall) []byte {
	const idField, requestsField, timeoutField = 1, 2, 3
	// Those of a v1.BatchedCall.
	const methodField, requestField = 1, 2
	frame := protowire.AppendVarint(protowire.AppendTag(nil, idField, protowire.VarintType), id)
	var latest time.Time
	for _, call := range calls {
		body := call.body
		if call.slot == batchedSlot {
			body = protowire.AppendString(protowire.AppendTag(nil, methodField, protowire.BytesType), call.path)
			body = protowire.AppendBytes(protowire.AppendTag(body, requestField, protowire.BytesType), call.body)
		}
		size := protowire.SizeTag(call.slot.number) + protowire.SizeBytes(len(body))
		frame = protowire.AppendVarint(protowire.AppendTag(frame, requestsField, protowire.BytesType), uint64(size))
		frame = protowire.AppendBytes(protowire.AppendTag(frame, call.slot.number, protowire.BytesType), body)
		// The latest deadline counts, so that an impatient caller cannot fail the others.
		if call.deadline.After(latest) {
			latest = call.deadline
		}
	}
	timeout := max(min(time.Until(latest), s.timeoutMax).Milliseconds(), 1)
	return protowire.AppendVarint(protowire.AppendTag(frame, timeoutField, protowire.VarintType), uint64(timeout))
}
