package paycore

import (
	"context"
	"iter"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// pages yields the rows of all pages, from the request's own on. An error is the last thing that it yields.
func pages[Request, Page proto.Message, Row any](
	ctx context.Context, list func(context.Context, Request) (Page, error), first Request, rows func(Page) []Row,
) iter.Seq2[Row, error] {
	return func(yield func(Row, error) bool) {
		request := mutableCopy(first)
		for {
			page, err := list(ctx, request.Interface().(Request))
			if err != nil {
				yield(*new(Row), err)
				return
			}
			for _, row := range rows(page) {
				if !yield(row, nil) {
					return
				}
			}
			if !turn(request, page) {
				return
			}
		}
	}
}

// turn points a request at the next page, if there is one. A page can be empty although more follow.
func turn(request protoreflect.Message, page proto.Message) bool {
	fields := request.Descriptor().Fields()
	if page, ok := page.(interface {
		GetNextAfter() string
		GetHasMore() bool
	}); ok {
		request.Set(fields.ByName("after"), protoreflect.ValueOfString(page.GetNextAfter()))
		return page.GetHasMore()
	}
	if fields.ByName("page_token") == nil {
		return turn(request.Mutable(fields.ByName("query")).Message(), page)
	}
	token := page.(interface{ GetNextPageToken() string }).GetNextPageToken()
	request.Set(fields.ByName("page_token"), protoreflect.ValueOfString(token))
	return token != ""
}

// mutableCopy leaves the caller's request unchanged, and turns a nil one into an empty one.
func mutableCopy(request proto.Message) protoreflect.Message {
	message := request.ProtoReflect().New()
	proto.Merge(message.Interface(), request)
	return message
}
