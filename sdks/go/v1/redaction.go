package paycorev1

import (
	"encoding/json"
	"errors"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"
)

const placeholder = "(redacted)"

// redacted is a message's text without the values of its sensitive fields, at any depth.
func redacted(message proto.Message) string {
	return prototext.MarshalOptions{}.Format(withoutSecrets(message))
}

// marshalWithoutSecret encodes the message's fields. It fails rather than write a secret, or a request that cannot be sent again.
func marshalWithoutSecret(message proto.Message, fields any) ([]byte, error) {
	if !proto.Equal(message, withoutSecrets(message)) {
		return nil, errors.New("paycore: the request has a secret; print it with fmt, or store it with protojson")
	}
	return json.Marshal(fields)
}

func withoutSecrets(message proto.Message) proto.Message {
	shown := proto.Clone(message)
	// The visitor never fails.
	_ = protorange.Range(shown.ProtoReflect(), func(path protopath.Values) error {
		if nested, isMessage := path.Index(-1).Value.Interface().(protoreflect.Message); isMessage {
			redact(nested)
		}
		return nil
	})
	return shown
}

func redact(message protoreflect.Message) {
	message.Range(func(field protoreflect.FieldDescriptor, _ protoreflect.Value) bool {
		switch {
		case !proto.GetExtension(field.Options(), E_Field).(*FieldRule).GetSensitive():
		case field.IsList() || field.Kind() != protoreflect.StringKind:
			message.Clear(field)
		default:
			message.Set(field, protoreflect.ValueOfString(placeholder))
		}
		return true
	})
}
