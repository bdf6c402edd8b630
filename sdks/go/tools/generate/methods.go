package main

import (
	"bytes"
	"errors"
	"fmt"
	"log"
	"slices"
	"strings"

	"google.golang.org/protobuf/compiler/protogen"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"
)

// The methods whose retry rule does not follow from an HTTP GET or an idempotency key. Any other such method is not resent
// once it may have been applied.
var rules = map[string]string{
	"Audit":             "longRead",
	"BatchListPostings": "read",
	"CheckPayroll":      "read",
	"CheckTransaction":  "read",
	"DivideFeed":        "read",
	"ExportPostings":    "read",
	"FindPayee":         "read",
	"GetBookmark":       "read",
	"GetImportSecret":   "read",
	"LookupProgress":    "read",
	// These have their keys further inside, or derive them from a name.
	"BatchOpenScores":   "repeatable",
	"CreateBookmark":    "repeatable",
	"ImportLoan":        "repeatable",
	"SendSigned":        "repeatable",
	"SubmitBatch":       "repeatable",
	"SubmitCreditBatch": "repeatable",
	"SubmitPayroll":     "repeatable",
}

// The streams that never end: the request's field that resumes one, and the response's field that has its value.
var resumptions = map[string]string{
	"WatchEvents":      `"after", "id"`,
	"WatchFeed":        `"cursor", "cursor"`,
	"WatchFeedBatches": `"cursor", "cursor"`,
}

func methods(api *protogen.Plugin, additions map[string]bool) []byte {
	out := bytes.NewBufferString(notice + "import (\n\"context\"\n\"iter\"\n\nv1 \"paycore/v1\"\n)\n")
	var slots bytes.Buffer
	payments := api.FilesByPath["paycore/v1/payments.proto"].Desc
	commands := payments.Messages().ByName("Request").Fields()
	for _, file := range api.Files {
		for _, service := range file.Services {
			for _, method := range service.Methods {
				// The only such method is Session, which the client uses by itself.
				if method.Desc.IsStreamingClient() {
					continue
				}
				path := fmt.Sprintf("/%s/%s", service.Desc.FullName(), method.Desc.Name())
				writeMethod(out, path, rule(api, method), method)
				// The pages of a write report progress, and are not one list.
				if rule(api, method) != "once" {
					writeIterator(out, method)
				}
				for index := range commands.Len() {
					if command := commands.Get(index); command.Message().FullName() == method.Input.Desc.FullName() {
						if name := method.Output.Desc.Name(); name != "Posted" && name != "SignedResponse" {
							log.Fatalf("%s can share a frame, but returns %s; extend the SDK's readOutcome", method.GoName, name)
						}
						writeSlot(&slots, path, command, additions)
					}
				}
			}
		}
	}
	fmt.Fprintf(out, "\nvar slots = map[string]slot{\n%s}\n", &slots)
	return out.Bytes()
}

func writeMethod(out *bytes.Buffer, path, rule string, method *protogen.Method) {
	name, response := method.GoName, "*v1."+method.Output.GoIdent.GoName
	// Go's comments start with the name: "// Moves money" becomes "// Transfer moves money".
	comment := strings.TrimPrefix(method.Comments.Leading.String(), "// ")
	if comment == "" {
		log.Fatalf("%s has no comment; add one to its proto", path)
	}
	fmt.Fprintf(out, "\n// %s %s%s", name, strings.ToLower(comment[:1]), comment[1:])
	fmt.Fprintf(out, "func (c *Client) %s(ctx context.Context, request *v1.%s", name, method.Input.GoIdent.GoName)
	switch {
	case method.Desc.IsStreamingServer() && resumptions[name] != "":
		fmt.Fprintf(out, ") iter.Seq2[%s, error] {\nreturn follow[%[1]s](ctx, c, %q, request, %s)\n}\n", response, path, resumptions[name])
	case method.Desc.IsStreamingServer():
		fmt.Fprintf(out, ") iter.Seq2[%s, error] {\nreturn download[%[1]s](ctx, c, %q, request)\n}\n", response, path)
	case rule == "keyed":
		fmt.Fprintf(out, ", options ...CallOption) (%s, error) {\nreturn unary[%[1]s](ctx, c, %q, keyed, request, options...)\n}\n", response, path)
	default:
		fmt.Fprintf(out, ") (%s, error) {\nreturn unary[%[1]s](ctx, c, %q, %s, request)\n}\n", response, path, rule)
	}
}

func rule(api *protogen.Plugin, method *protogen.Method) string {
	route := option(api, method.Desc, "http")
	switch {
	case !route.IsValid():
		log.Fatalf("%s has no option (http); add one to its proto", method.GoName)
		return ""
	case rules[method.GoName] != "":
		return rules[method.GoName]
	case route.Has(route.Descriptor().Fields().ByName("get")):
		return "read"
	case has(method.Input, "idempotency_key"):
		return "keyed"
	default:
		return "once"
	}
}

// option reads an option of options.proto, which is empty if it is not set. This program is not linked with its type.
func option(api *protogen.Plugin, of protoreflect.Descriptor, name protoreflect.Name) protoreflect.Message {
	extension := dynamicpb.NewExtensionType(api.FilesByPath["paycore/v1/options.proto"].Desc.Extensions().ByName(name))
	types, options := new(protoregistry.Types), of.Options().ProtoReflect().New()
	err := errors.Join(
		types.RegisterExtension(extension),
		proto.UnmarshalOptions{Resolver: types}.Unmarshal(must(proto.Marshal(of.Options())), options.Interface()),
	)
	if err != nil {
		log.Fatalf("%s has an unreadable option (%s): %v", of.FullName(), name, err)
	}
	return options.Get(extension.TypeDescriptor()).Message()
}

func writeIterator(out *bytes.Buffer, method *protogen.Method) {
	if !has(method.Output, "next_page_token") && !has(method.Output, "next_after") {
		return
	}
	lists := slices.DeleteFunc(slices.Clone(method.Output.Fields), func(field *protogen.Field) bool { return !field.Desc.IsList() })
	hasToken := has(method.Input, "page_token") || has(method.Input, "query")
	if has(method.Output, "next_after") {
		hasToken = has(method.Input, "after") && has(method.Output, "has_more")
	}
	if len(lists) != 1 || !hasToken {
		log.Fatalf("%s pages in a new way; extend methods.go and the SDK's pages.go", method.GoName)
	}
	row := lists[0].Desc.Kind().String()
	if lists[0].Message != nil {
		row = "*v1." + lists[0].Message.GoIdent.GoName
	}
	name := "Iter" + strings.TrimPrefix(strings.TrimPrefix(method.GoName, "List"), "Get")
	fmt.Fprintf(out, "\n// %s yields the rows of all pages of [Client.%s].\n", name, method.GoName)
	fmt.Fprintf(out, "func (c *Client) %s(ctx context.Context, request *v1.%s) iter.Seq2[%s, error] {\n", name, method.Input.GoIdent.GoName, row)
	fmt.Fprintf(out, "return pages(ctx, c.%s, request, (*v1.%s).Get%s)\n}\n", method.GoName, method.Output.GoIdent.GoName, lists[0].GoName)
}

// Even a harmless addition counts here: an older gateway would refuse in a frame what it takes as a single call.
func writeSlot(out *bytes.Buffer, path string, command protoreflect.FieldDescriptor, additions map[string]bool) {
	addition := string(command.FullName())
	if _, isListed := additions[addition]; !isListed {
		addition = ""
	}
	fmt.Fprintf(out, "%q: {%d, %q},\n", path, command.Number(), addition)
}

func has(message *protogen.Message, field protoreflect.Name) bool {
	return message.Desc.Fields().ByName(field) != nil
}
