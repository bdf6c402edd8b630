package main

import (
	"bytes"
	"fmt"
	"log"
	"path/filepath"
	"slices"
	"strings"

	"google.golang.org/protobuf/compiler/protogen"
)

const (
	plainString = `func (x *%s) String() string {
	return protoimpl.X.MessageStringOf(x)
}

`
	redactingMethods = `
// String hides the sensitive fields.
func (x *%[1]s) String() string { return redacted(x) }

// Format prints String for every verb.
func (x *%[1]s) Format(state fmt.State, _ rune) { fmt.Fprint(state, x.String()) }

// LogValue keeps a structured log from reading the fields.
func (x *%[1]s) LogValue() slog.Value { return slog.StringValue(x.String()) }
`
	// A response stays plain, because a server passes a new session's secret on to its app.
	requestMethods = `
// MarshalJSON fails if the request has a secret, because loggers encode requests as JSON. To store or forward one, use protojson.
func (x *%[1]s) MarshalJSON() ([]byte, error) {
	type plain %[1]s
	return marshalWithoutSecret(x, (*plain)(x))
}
`
)

// redaction returns the methods that print a message with a secret in it. It removes their String from the files of
// protoc-gen-go, which has no option to hide a field.
func redaction(api *protogen.Plugin, files map[string][]byte) []byte {
	out := bytes.NewBufferString(generated + "package paycorev1\n\nimport (\n\"fmt\"\n\"log/slog\"\n)\n")
	for _, file := range api.Files {
		for _, message := range file.Messages {
			if !file.Generate || !hasSecret(api, message) {
				continue
			}
			path, name := "v1/"+filepath.Base(file.GeneratedFilenamePrefix)+".pb.go", message.GoIdent.GoName
			before, after, isFound := bytes.Cut(files[path], fmt.Appendf(nil, plainString, name))
			if !isFound {
				log.Fatalf("%s has no String of %s as expected; update plainString", path, name)
			}
			files[path] = slices.Concat(before, after)
			fmt.Fprintf(out, redactingMethods, name)
			if strings.HasSuffix(name, "Request") {
				fmt.Fprintf(out, requestMethods, name)
			}
		}
	}
	return out.Bytes()
}

// No message of the API contains itself, so the recursion ends.
func hasSecret(api *protogen.Plugin, message *protogen.Message) bool {
	return slices.ContainsFunc(message.Fields, func(field *protogen.Field) bool {
		rule := option(api, field.Desc, "field")
		return rule.Has(rule.Descriptor().Fields().ByName("sensitive")) || field.Message != nil && hasSecret(api, field.Message)
	})
}
