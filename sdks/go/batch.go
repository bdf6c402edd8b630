package paycore

import (
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	v1 "paycore/v1"
)

type batchResponse interface {
	proto.Message
	GetOutcomes() []*v1.Outcome
}

// batch gathers the outcomes of a batch or a payroll over its attempts. The open items are those that failed and may be retried.
type batch struct {
	request  proto.Message
	response batchResponse
	// outcomes has each item's latest.
	outcomes []*v1.Outcome
	open     []int
	// isPart says that the last attempt had only the open items. A payroll is resent whole, because its rows must add up.
	isPart bool
	// wasLost says that the open items may have been applied, whatever their next attempt says.
	wasLost bool
}

// after takes the result of an attempt. While items stay open, it returns a failure, and gives the call the body of its next attempt.
func (b *batch) after(f *failure, call *call) *failure {
	if f != nil {
		b.wasLost = b.wasLost || f.kind == unknown
		// The rejection of a whole batch is not the outcome of its items.
		if f.kind == rejected && call.mayBeApplied {
			f.kind = refused
		}
		return f
	}
	answered := b.response.GetOutcomes()
	if b.outcomes == nil {
		b.outcomes = slices.Clone(answered)
		for place := range answered {
			b.open = append(b.open, place)
		}
	}
	if b.isPart && len(answered) != len(b.open) || !b.isPart && len(answered) != len(b.outcomes) {
		b.wasLost = true
		return fail(unknown, "", "the answer has the wrong number of outcomes")
	}
	for sent, place := range b.open {
		if !b.isPart {
			sent = place
		}
		if failed := answered[sent].GetFailed(); failed != nil && (b.wasLost || b.outcomes[place].GetFailed().GetOutcomeUnknown()) {
			failed.OutcomeUnknown = true
		}
		b.outcomes[place] = answered[sent]
	}
	b.open = slices.DeleteFunc(b.open, func(place int) bool { return !b.outcomes[place].GetFailed().GetRetryable() })
	if len(b.open) == 0 {
		setList(b.response, "outcomes", len(b.outcomes), func(place int) protoreflect.Value {
			return protoreflect.ValueOfMessage(b.outcomes[place].ProtoReflect())
		})
		return nil
	}
	if field := b.request.ProtoReflect().Descriptor().Fields().ByName("requests"); field != nil {
		part, all := proto.Clone(b.request), b.request.ProtoReflect().Get(field).List()
		setList(part, field.Name(), len(b.open), func(place int) protoreflect.Value { return all.Get(b.open[place]) })
		// The whole has been encoded.
		call.body, _ = proto.Marshal(part)
		b.isPart = true
	}
	// The other items may have been applied.
	f = failureOfOutcome(b.outcomes[b.open[0]])
	f.kind = unknown
	return f
}

func setList(message proto.Message, name protoreflect.Name, length int, item func(place int) protoreflect.Value) {
	list := message.ProtoReflect().Mutable(message.ProtoReflect().Descriptor().Fields().ByName(name)).List()
	list.Truncate(0)
	for place := range length {
		list.Append(item(place))
	}
}
