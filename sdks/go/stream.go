package paycore

import (
	"context"
	"io"
	"iter"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

const (
	// The wait before a broken stream is opened again.
	reopenAfter = 200 * time.Millisecond
	// An idle stream that has lasted this long was working.
	workingAfter = 5 * time.Second
)

// download yields the parts of a stream that ends. It cannot be resumed, so a broken one ends with an error.
func download[Part proto.Message](ctx context.Context, c *Client, path string, request proto.Message) iter.Seq2[Part, error] {
	return func(yield func(Part, error) bool) {
		var none Part
		f, err := c.receive(ctx, path, request, none, func(part proto.Message) bool { return yield(part.(Part), nil) })
		if f != nil && f != endOfStream {
			err = f.verdict("", false)
		}
		if err != nil {
			yield(none, err)
		}
	}
}

// follow yields the items of a stream that never ends. If it breaks, follow opens it again with the request's field resume
// set to the last item's field position. It ends with an error after a refusal, or if no stream has worked for the timeout.
func follow[Item proto.Message](ctx context.Context, c *Client, path string, request proto.Message, resume, position protoreflect.Name) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		var none Item
		request := mutableCopy(request)
		from, at := request.Descriptor().Fields().ByName(resume), none.ProtoReflect().Descriptor().Fields().ByName(position)
		for worked := time.Now(); ; {
			opened, start := time.Now(), request.Get(from)
			f, err := c.receive(ctx, path, request.Interface(), none, func(item proto.Message) bool {
				request.Set(from, item.ProtoReflect().Get(at))
				return yield(item.(Item), nil)
			})
			if f == nil && err == nil {
				return
			}
			if time.Since(opened) > workingAfter || !request.Get(from).Equal(start) {
				worked = time.Now()
			}
			if f != nil && (f.isFinal() || f.cause != nil) {
				err = f.verdict("", false)
			} else if f != nil {
				if cause := c.pause(ctx, reopenAfter+f.retryAfter, worked.Add(c.timeout+reopenAfter)); cause != nil {
					last := *f
					err = last.because(cause).verdict("", false)
				}
			}
			if err != nil {
				yield(none, err)
				return
			}
		}
	}
}

var endOfStream = fail(unapplied, "", "the gateway ended the stream")

// receive opens a stream, with retries, and passes its messages to take until that returns false. The failure is what ended
// an open stream, and the error is why none could be opened.
func (c *Client) receive(ctx context.Context, path string, request, like proto.Message, take func(proto.Message) bool) (*failure, error) {
	call, f := c.prepare(ctx, path, read, request)
	if f != nil {
		return nil, f.verdict("", false)
	}
	var stream grpc.ClientStream
	var held *link
	whole, end := context.WithCancel(c.outgoing(ctx, call))
	defer end()
	opening, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	err := call.run(opening, c, func(attempt context.Context, link *link) (f *failure) {
		if f = link.confirm(attempt, c.headers(), call.needs); f != nil {
			return f
		}
		if stream, f = link.openStream(whole, attempt, call); f == nil {
			held = link
			link.retain()
		}
		return f
	})
	if err != nil {
		return nil, err
	}
	defer held.release()
	for {
		message := like.ProtoReflect().New().Interface()
		if err := stream.RecvMsg(message); err == io.EOF {
			return endOfStream, nil
		} else if err != nil {
			f := failureOfStatus(err, held.gateway.url, path).because(ctx.Err())
			select {
			case <-c.closed:
				f.cause = ErrClosed
			default:
			}
			return f, nil
		}
		if !take(message) {
			return nil, nil
		}
	}
}

// openStream waits until the gateway has accepted a stream. Only that wait is bounded by the attempt.
func (l *link) openStream(whole, attempt context.Context, call *call) (grpc.ClientStream, *failure) {
	ctx, cancel := context.WithCancel(whole)
	keep := context.AfterFunc(attempt, cancel)
	stream, f := l.open(ctx, &grpc.StreamDesc{ServerStreams: true}, call.path, call.body)
	if f != nil {
		return nil, f
	}
	if header, _ := stream.Header(); header == nil {
		// Without headers, the stream has only its status. If that is a success, it is empty.
		if err := stream.RecvMsg(new([]byte)); err != io.EOF {
			return nil, failureOfStatus(err, l.gateway.url, call.path)
		}
	}
	if !keep() {
		return nil, fail(unapplied, "", "no answer from %s in time", l.gateway.url)
	}
	return stream, nil
}
