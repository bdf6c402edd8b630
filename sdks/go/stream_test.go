package paycore

import (
	"errors"
	"fmt"
	"strconv"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	v1 "paycore/v1"
)

func TestTheFeedResumesUntilItIsRefused(t *testing.T) {
	ends := []error{status.Error(codes.Unavailable, "a proxy gave up"), nil, coded(CodeCursorLost, nil)}
	gateway := (&fake{other: func(_ string, stream grpc.ServerStream) error {
		at, _ := strconv.Atoi(received(stream, new(v1.WatchFeedRequest)).Cursor)
		stream.SendMsg(&v1.FeedItem{Cursor: strconv.Itoa(at + 1)})
		return ends[at]
	}}).start(t)
	var seen []string
	for item, err := range connect(t, Config{}, gateway).WatchFeed(t.Context(), nil) {
		seen = append(seen, item.GetCursor()+ErrorCode(err))
	}
	equal(t, "items", fmt.Sprint(seen), "[1 2 3 CURSOR_LOST]")
}

func TestAFeedThatNeverWorksEnds(t *testing.T) {
	gateway := (&fake{other: func(_ string, stream grpc.ServerStream) error { return stream.SendHeader(nil) }}).start(t)
	var last error
	for _, last = range connect(t, Config{Timeout: 300 * time.Millisecond}, gateway).WatchFeed(t.Context(), nil) {
	}
	errorAs[*UnavailableError](t, last)
}

func TestCloseEndsAStream(t *testing.T) {
	gateway := (&fake{other: func(_ string, stream grpc.ServerStream) error {
		stream.SendMsg(new(v1.FeedItem))
		<-stream.Context().Done()
		return nil
	}}).start(t)
	client := connect(t, Config{}, gateway)
	var last error
	for _, last = range client.WatchFeed(t.Context(), nil) {
		equal(t, "Close", client.Close(), nil)
	}
	equal(t, "the cause is Close", errors.Is(last, ErrClosed), true)
}

func TestABrokenDownloadIsNotRestarted(t *testing.T) {
	gateway := (&fake{other: func(_ string, stream grpc.ServerStream) error {
		stream.SendMsg(new(v1.BillPart))
		return status.Error(codes.Unavailable, "a proxy gave up")
	}}).start(t)
	var seen []string
	for _, err := range connect(t, Config{}, gateway).DownloadBill(t.Context(), nil) {
		seen = append(seen, fmt.Sprintf("%T", err))
	}
	equal(t, "results", fmt.Sprint(seen), "[<nil> *paycore.UnavailableError]")
}

func TestPagingGoesOnAfterAnEmptyPage(t *testing.T) {
	pages := map[string]*v1.ListAccountsResponse{
		"":  {Accounts: []*v1.Account{{Name: "a"}, {Name: "b"}}, NextPageToken: "2"},
		"2": {NextPageToken: "3"},
		"3": {Accounts: []*v1.Account{{Name: "c"}}},
	}
	gateway := (&fake{other: func(_ string, stream grpc.ServerStream) error {
		return stream.SendMsg(pages[received(stream, new(v1.ListAccountsRequest)).GetQuery().GetPageToken()])
	}}).start(t)
	request, names := new(v1.ListAccountsRequest), ""
	for account, err := range connect(t, Config{}, gateway).IterAccounts(t.Context(), request) {
		names += must(account, err).Name
	}
	equal(t, "rows", names, "abc")
	equal(t, "the caller's query", request.Query, nil)
}
