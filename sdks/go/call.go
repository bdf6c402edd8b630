package paycore

import (
	"context"
	"slices"
	"uuid"

	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	v1 "paycore/v1"
)

const (
	// The largest message that a gateway takes.
	messageBytesMax   = 4 << 20
	multiTransferPath = "/paycore.v1.Payments/MultiTransfer"
)

// NewIdempotencyKey returns a UUIDv7. Store it with the intent to pay before the first call, so that it survives a restart.
func NewIdempotencyKey() string {
	// It fails only if the system has no randomness.
	return uuid.NewV7().String()
}

// CallOption changes how a write is sent.
type CallOption struct {
	device *Device
}

// call is a request, encoded once. Every attempt has the same bytes, and the caller's message is not kept or changed.
type call struct {
	retries
	path string
	body []byte
	// needs are the names that a gateway must know, or it would drop part of the request.
	needs []string
	// headers is nil unless the caller has added metadata, which a shared frame cannot carry.
	headers       metadata.MD
	slot          slot
	isSigned      bool
	isKeyInvented bool
}

func unary[Response proto.Message](ctx context.Context, c *Client, path string, rule rule, request proto.Message, options ...CallOption) (Response, error) {
	var none Response
	response := none.ProtoReflect().New().Interface()
	if err := c.invoke(ctx, path, rule, request, response, options); err != nil {
		return none, err
	}
	return response.(Response), nil
}

func (c *Client) invoke(ctx context.Context, path string, rule rule, request, response proto.Message, options []CallOption) error {
	call, f := c.prepare(ctx, path, rule, request)
	if f == nil && call.isKeyInvented {
		if f := c.unanswered.check(path, request); f != nil {
			return f.verdict("", false)
		}
	}
	for _, option := range options {
		if f == nil && option.device != nil && !call.isSigned {
			f = call.sign(ctx, option.device)
		}
	}
	if f != nil {
		return f.verdict(call.key, false)
	}
	items, isBatch := response.(batchResponse)
	batch := batch{request: request, response: items}
	err := call.run(ctx, c, func(ctx context.Context, link *link) *failure {
		if f := link.confirm(ctx, c.headers(), call.needs); f != nil {
			return f
		}
		if outcome, f := link.share(ctx, c.headers(), call); f != nil {
			return f
		} else if outcome != nil {
			return readOutcome(outcome, response)
		}
		f := call.sendAlone(c.outgoing(ctx, call), link, response)
		if isBatch {
			return batch.after(f, call)
		}
		return f
	})
	if unknown, isUnknown := err.(*OutcomeUnknownError); isUnknown {
		unknown.Outcomes = batch.outcomes
	}
	c.unanswered.end(path, request, call, err)
	return err
}

// readOutcome turns a frame's outcome into the answer of a single call.
func readOutcome(outcome *v1.Outcome, response proto.Message) *failure {
	if f := failureOfOutcome(outcome); f != nil {
		return f
	}
	// An earlier attempt may have left part of an answer.
	proto.Reset(response)
	if signed, isSigned := response.(*v1.SignedResponse); isSigned {
		// What was just decoded can be encoded.
		signed.Response, _ = proto.Marshal(outcome.GetPosted())
	} else {
		proto.Merge(response, outcome.GetPosted())
	}
	return nil
}

func (c *Client) prepare(ctx context.Context, path string, rule rule, request proto.Message) (*call, *failure) {
	call := &call{rule: rule, hasLegs: path == multiTransferPath, path: path, slot: slots[path]}
	if batchedMethods[path] {
		call.slot = batchedSlot
	} else if signed, isSigned := request.(*v1.SignedRequest); isSigned {
		call.slot, call.hasLegs = signedSlot(signed.GetMethod()), signed.GetMethod() == multiTransferPath
	}
	if rule == keyed {
		field := request.ProtoReflect().Descriptor().Fields().ByName("idempotency_key")
		if call.key = request.ProtoReflect().Get(field).String(); call.key == "" {
			call.key, call.isKeyInvented = NewIdempotencyKey(), true
			call.body = protowire.AppendString(protowire.AppendTag(nil, field.Number(), protowire.BytesType), call.key)
		}
	}
	var err error
	if call.body, err = (proto.MarshalOptions{Deterministic: true}).MarshalAppend(call.body, request); err != nil {
		return call, fail(refused, CodeInvalidField, "the request cannot be encoded: %v", err)
	}
	if len(call.body) > messageBytesMax {
		return call, fail(refused, CodeBodyTooLarge, "the request has %d bytes; send at most %d", len(call.body), messageBytesMax)
	}
	call.needs = findAdditions(request.ProtoReflect(), nil)
	if own, _ := metadata.FromOutgoingContext(ctx); len(own) > 0 {
		call.headers = c.headers().Copy()
		for name, values := range own {
			// A service that forwards its incoming metadata would otherwise pay as its caller chooses.
			set := c.headers()[name]
			if (name == "paycore-tenant" || name == "authorization" && set != nil) && !slices.Equal(set, values) {
				return call, fail(refused, CodeInvalidField, "the context's metadata %s conflicts with Config; remove it, or use another client", name)
			}
			call.headers[name] = values
		}
		if own["paycore-reason"] != nil {
			call.needs = append(call.needs, reasonAddition)
		}
	}
	return call, nil
}

func (c *Client) outgoing(ctx context.Context, call *call) context.Context {
	if call.headers != nil {
		return metadata.NewOutgoingContext(ctx, call.headers)
	}
	return metadata.NewOutgoingContext(ctx, c.headers())
}

func (call *call) sendAlone(ctx context.Context, link *link, response proto.Message) *failure {
	if !call.isSigned {
		return link.exchange(ctx, call.path, call.body, response)
	}
	var signed v1.SignedResponse
	if f := link.exchange(ctx, call.path, call.body, &signed); f != nil {
		return f
	}
	if err := proto.Unmarshal(signed.Response, response); err != nil {
		return fail(unknown, "", "no readable answer from %s: %v", link.gateway.url, err)
	}
	return nil
}
