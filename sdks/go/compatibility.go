package paycore

// An older gateway drops a field that it does not know, and executes the rest of the request. So a request that uses one of
// the generated additions travels only on a link whose gateway has confirmed them, by server reflection.

import (
	"context"
	"slices"
	"strings"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

const (
	reflectionPath = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo"
	// The number of both ServerReflectionRequest.file_containing_symbol and ServerReflectionResponse.file_descriptor_response.
	reflectionField = 4
	// Stands for the header paycore-reason. Reflection shows no headers, so this is the service that came with it.
	reasonAddition = "paycore.v1.AuditLog"
)

// findAdditions adds to found the additions that a message uses, at any depth.
func findAdditions(message protoreflect.Message, found []string) []string {
	add := func(name string) {
		if additions[name] && !slices.Contains(found, name) {
			found = append(found, name)
		}
	}
	visit := func(field protoreflect.FieldDescriptor, value protoreflect.Value) {
		if field.Message() != nil {
			found = findAdditions(value.Message(), found)
		} else if enum := field.Enum(); enum != nil {
			if member := enum.Values().ByNumber(value.Enum()); member != nil {
				add(string(enum.FullName().Append(member.Name())))
			}
		}
	}
	message.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		add(string(field.FullName()))
		switch {
		case field.IsMap():
			// The API's maps have only plain values.
		case field.IsList():
			for index := range value.List().Len() {
				visit(field, value.List().Get(index))
			}
		default:
			visit(field, value)
		}
		return true
	})
	return found
}

// knowledge is what the gateway at the end of a link has said about each name.
type knowledge struct {
	answers sync.Map
	// Held while asking, so that a burst of calls asks once.
	turn chan struct{}
}

// confirm checks that the link's gateway knows all of the names. Whatever the failure, no request was sent.
func (l *link) confirm(ctx context.Context, headers metadata.MD, names []string) *failure {
	var lacking []string
	for _, name := range names {
		if isKnown, f := l.knows(ctx, headers, name); f != nil {
			return f
		} else if !isKnown {
			lacking = append(lacking, strings.Replace(name, reasonAddition, "the header paycore-reason", 1))
		}
	}
	if lacking != nil {
		return fail(unfit, CodeGatewayTooOld, "%s does not know %s; upgrade it", l.gateway.url, strings.Join(lacking, ", "))
	}
	return nil
}

func (l *link) knows(ctx context.Context, headers metadata.MD, name string) (bool, *failure) {
	if answer, wasAsked := l.known.answers.Load(name); wasAsked {
		return answer.(bool), nil
	}
	select {
	case l.known.turn <- struct{}{}:
		defer func() { <-l.known.turn }()
	case <-ctx.Done():
		return false, fail(unapplied, "", "no answer from %s in time", l.gateway.url)
	}
	if answer, wasAsked := l.known.answers.Load(name); wasAsked {
		return answer.(bool), nil
	}
	isKnown, f := l.ask(metadata.NewOutgoingContext(ctx, headers), name)
	if f == nil {
		l.known.answers.Store(name, isKnown)
	}
	return isKnown, f
}

func (l *link) ask(ctx context.Context, name string) (bool, *failure) {
	question := protowire.AppendString(protowire.AppendTag(nil, reflectionField, protowire.BytesType), name)
	stream, f := l.open(ctx, &grpc.StreamDesc{}, reflectionPath, question)
	if f != nil {
		return false, f
	}
	var answer []byte
	switch said := status.Convert(stream.RecvMsg(&answer)); said.Code() {
	case codes.OK:
		return hasField(answer, reflectionField), nil
	case codes.NotFound:
		return false, nil
	case codes.Unimplemented:
		advice := "a proxy must pass on gRPC server reflection"
		return false, fail(unfit, CodeGatewayTooOld, "%s cannot confirm that it knows %s; %s", l.gateway.url, name, advice)
	default:
		return false, fail(unapplied, "", "%s cannot be reached: %s", l.gateway.url, said.Message())
	}
}

func hasField(message []byte, wanted protowire.Number) bool {
	for {
		number, _, length := protowire.ConsumeField(message)
		if length < 0 || number == wanted {
			return length >= 0
		}
		message = message[length:]
	}
}
