//go:build linux

package paycore

// These tests run against the binary in $PAYCORE.

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"

	"google.golang.org/protobuf/proto"

	v1 "paycore/v1"
)

func TestOnTheDemo(t *testing.T) {
	if os.Getenv("PAYCORE") == "" {
		t.Fatal("set PAYCORE to the binary, or run sdks/go/check")
	}
	home := t.TempDir()
	log := must(os.Create(filepath.Join(home, "demo.log")))
	defer log.Close()
	demo := exec.Command(os.Getenv("PAYCORE"), "demo", "--random-ports")
	demo.Dir, demo.Env, demo.Stdout, demo.Stderr = home, []string{"HOME=" + home, "TMPDIR=" + home}, log, log
	// A test that panics or times out must not leave it running.
	demo.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := demo.Start(); err != nil {
		t.Fatal(err)
	}
	defer demo.Wait()
	defer demo.Process.Kill()
	var screen string
	until(t, "the demo starts", func() bool {
		screen = string(must(os.ReadFile(log.Name())))
		return strings.Contains(screen, "Ctrl-C")
	})
	url := regexp.MustCompile(`--endpoint (\S+)`).FindStringSubmatch(screen)[1]
	client := must(New(Config{Gateways: []string{url}, Timeout: patience}))
	defer client.Close()

	t.Run("a project outside the checkout runs the page", func(t *testing.T) { runPage(t, url) })
	t.Run("concurrent transfers are paid, listed and fed once", func(t *testing.T) { payConcurrently(t, client) })
	t.Run("the parts of the feed have each event once", func(t *testing.T) { readDividedFeed(t, client) })
	t.Run("a multi-leg transfer is partly paid", func(t *testing.T) { payPartly(t, client) })
	t.Run("errors", func(t *testing.T) {
		bothWays(t, func(t *testing.T, ctx context.Context) { provokeErrors(t, ctx, client) })
	})
	t.Run("a device signs", func(t *testing.T) { paySigned(t, client) })
	t.Run("a customer session", func(t *testing.T) { useCustomerSession(t, client, url) })
	t.Run("a webhook", func(t *testing.T) { receiveWebhook(t, client) })
}

func yuan(fen int64) *v1.Money { return &v1.Money{CurrencyCode: "CNY", UnitsMinor: fen} }

func openAccount(t *testing.T, client *Client) string {
	return must(client.OpenAccount(t.Context(), &v1.OpenAccountRequest{CurrencyCode: "CNY"})).Resource
}

func account(t *testing.T, client *Client, name string) *v1.Account {
	return must(client.GetAccount(t.Context(), &v1.GetAccountRequest{Name: name}))
}

// runPage types the page's commands into an empty folder, and runs its program twice.
func runPage(t *testing.T, url string) {
	page, project := string(must(os.ReadFile("../../docs/go-sdk.md"))), t.TempDir()
	block := func(language string) string {
		return regexp.MustCompile("(?ms)^```" + language + "[^\n]*\n(.*?)^```").FindStringSubmatch(page)[1]
	}
	program := strings.ReplaceAll(block("go"), "http://127.0.0.1:7100", url)
	if err := os.WriteFile(filepath.Join(project, "main.go"), []byte(program), 0o644); err != nil {
		t.Fatal(err)
	}
	shell := exec.CommandContext(t.Context(), "bash", "-ec", block("sh")+"go run .")
	shell.Dir, shell.Env = project, append(os.Environ(), "CHECKOUT="+must(filepath.Abs("../..")))
	var problems strings.Builder
	shell.Stderr = &problems
	shown, err := shell.Output()
	if err != nil {
		t.Fatalf("%v: %s", err, &problems)
	}
	equal(t, "the output of both runs", string(shown), strings.Repeat(block("text"), 2))
}

func payConcurrently(t *testing.T, client *Client) {
	const count = 250
	payee, transfers := openAccount(t, client), make([]string, 2*count)
	var callers sync.WaitGroup
	for caller := range transfers {
		callers.Go(func() {
			// Two callers send each payment.
			key := fmt.Sprint("concurrent-", caller%count)
			request := &v1.TransferRequest{IdempotencyKey: key, DebitAccount: "acc_lin", CreditAccount: payee, Amount: yuan(1), Memo: key}
			transfers[caller] = must(client.Transfer(t.Context(), request)).Transfer
		})
	}
	callers.Wait()
	equal(t, "the second callers' transfers", fmt.Sprint(transfers[count:]), fmt.Sprint(transfers[:count]))
	equal(t, "the balance", account(t, client, payee).Posted.UnitsMinor, count)

	postings := 0
	for posting, err := range client.IterPostings(t.Context(), &v1.ListPostingsRequest{Parent: payee}) {
		must(posting, err)
		postings++
	}
	equal(t, "postings", postings, count)
	var listed []string
	for event, err := range client.IterEvents(t.Context(), &v1.ListEventsRequest{Parent: payee}) {
		listed = append(listed, must(event, err).Id)
	}
	equal(t, "events", len(listed), count+1)

	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	var watched, fed []string
	for event, err := range client.WatchEvents(ctx, &v1.WatchEventsRequest{Parent: payee}) {
		if watched = append(watched, must(event, err).Id); len(watched) == len(listed) {
			break
		}
	}
	for item, err := range client.WatchFeed(ctx, nil) {
		if event := must(item, err).Event; event.GetAccount() == payee {
			if fed = append(fed, event.Id); len(fed) == len(listed) {
				break
			}
		}
	}
	equal(t, "the account's stream", fmt.Sprint(watched), fmt.Sprint(listed))
	equal(t, "the feed", fmt.Sprint(fed), fmt.Sprint(listed))
}

// readDividedFeed reads two parts, and then goes on from their cursors in four.
func readDividedFeed(t *testing.T, client *Client) {
	payees := map[string]bool{}
	for range 24 {
		payees[openAccount(t, client)] = true
	}
	var cursors []string
	for _, parts := range []uint32{2, 4} {
		var transfers []string
		for payee := range payees {
			request := &v1.TransferRequest{DebitAccount: "acc_lin", CreditAccount: payee, Amount: yuan(1)}
			transfers = append(transfers, must(client.Transfer(t.Context(), request)).Transfer)
		}
		cursors = must(client.DivideFeed(t.Context(), &v1.DivideFeedRequest{Parts: parts, Cursors: cursors})).Cursors
		equal(t, "cursors", len(cursors), int(parts))

		ctx, stop := context.WithTimeout(t.Context(), patience)
		var mu sync.Mutex
		var consumers sync.WaitGroup
		credited, busyParts := map[string]int{}, map[int]bool{}
		for part, cursor := range cursors {
			consumers.Go(func() {
				for batch, err := range client.WatchFeedBatches(ctx, &v1.WatchFeedBatchesRequest{Cursor: cursor, Types: []string{"account.credited"}}) {
					if err != nil {
						equal(t, err.Error()+" is the cancellation", errors.Is(err, context.Canceled), true)
						return
					}
					mu.Lock()
					for _, event := range batch.Events {
						if payees[event.Account] {
							credited[event.Subject]++
							busyParts[part] = true
						}
					}
					if cursors[part] = batch.Cursor; len(credited) >= len(transfers) {
						stop()
					}
					mu.Unlock()
				}
			})
		}
		consumers.Wait()
		stop()
		equal(t, "credits", len(credited), len(transfers))
		for _, transfer := range transfers {
			equal(t, "credits of "+transfer, credited[transfer], 1)
		}
		equal(t, "several parts have events", len(busyParts) > 1, true)
	}
}

func payPartly(t *testing.T, client *Client) {
	payer, payee := account(t, client, "acc_lin").Name, openAccount(t, client)
	// A closed account on the payer's own shard fails the whole transfer.
	for range 30 {
		closed := openAccount(t, client)
		must(client.CloseAccount(t.Context(), &v1.CloseAccountRequest{Name: closed}))
		_, err := client.MultiTransfer(t.Context(), &v1.MultiTransferRequest{InitiatorAccount: payer, CurrencyCode: "CNY", Legs: []*v1.TransferLeg{
			{DebitAccount: payer, CreditAccount: payee, UnitsMinor: 7},
			{DebitAccount: payer, CreditAccount: closed, UnitsMinor: 5},
		}})
		if ErrorCode(err) == CodeAccountClosed {
			continue
		}
		partly := errorAs[*PartlyPaidError](t, err)
		equal(t, "the legs", fmt.Sprint(partly.PaidLegs, partly.ReturnedLegs, returnedMask(partly.Details)), "[0] map[1:ACCOUNT_CLOSED] 2")
		equal(t, "the paid leg", account(t, client, payee).Posted.UnitsMinor, 7)
		return
	}
	t.Fatal("no account was on another shard")
}

func provokeErrors(t *testing.T, ctx context.Context, client *Client) {
	request := &v1.TransferRequest{IdempotencyKey: NewIdempotencyKey(), DebitAccount: openAccount(t, client), CreditAccount: "acc_lin", Amount: yuan(5)}
	for _, isReplay := range []bool{false, true} {
		_, err := client.Transfer(ctx, request)
		rejected := errorAs[*RejectedError](t, err)
		equal(t, "the rejection", fmt.Sprint(rejected.Code, rejected.Metadata["requested"], rejected.Replayed), fmt.Sprint("INSUFFICIENT5", isReplay))
	}
	request.Amount = yuan(-1)
	_, err := client.Transfer(ctx, request)
	equal(t, "the field", errorAs[*RefusedError](t, err).Violations[0].Field, "amount.units_minor")
}

func paySigned(t *testing.T, client *Client) {
	secret := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	before, payee := account(t, client, "acc_mei"), openAccount(t, client)
	key := must(client.CreateDeviceKey(t.Context(), &v1.CreateDeviceKeyRequest{
		Account: before.Name, Password: "246810", PublicKey: base64.RawURLEncoding.EncodeToString(must(secret.PublicKey.Bytes())),
	}))
	signed := SignedBy(Device{Name: key.Name, PublicKey: key.PublicKey, Sign: func(_ context.Context, message []byte) (Assertion, error) {
		digest := sha256.Sum256(message)
		signature, err := ecdsa.SignASN1(rand.Reader, secret, digest[:])
		return Assertion{Signature: signature}, err
	}})
	transfer := &v1.TransferRequest{DebitAccount: before.Name, CreditAccount: payee, Amount: yuan(100)}
	_, err := client.Transfer(t.Context(), transfer)
	equal(t, "the protected wallet pays unsigned", err == nil, false)
	// The first travels in a frame, and the second alone.
	must(client.Transfer(t.Context(), transfer, signed))
	posted := must(client.Pay(t.Context(), &v1.PayRequest{PayerAccount: before.Name, Payee: payee, Amount: yuan(20)}, signed))
	equal(t, "the answer names a transfer", strings.HasPrefix(posted.Transfer, "transfers/"), true)

	// A server forwards what a phone has signed.
	prepared, _ := client.prepare(t.Context(), "/paycore.v1.Payments/Transfer", keyed, transfer)
	equal(t, "signing", prepared.sign(t.Context(), signed.device), nil)
	var forwarded v1.SignedRequest
	equal(t, "decoding the request", proto.Unmarshal(prepared.body, &forwarded), nil)
	equal(t, "decoding the answer", proto.Unmarshal(must(client.SendSigned(t.Context(), &forwarded)).Response, posted), nil)
	equal(t, "the forwarded call's answer names a transfer", strings.HasPrefix(posted.Transfer, "transfers/"), true)
	equal(t, "paid", before.Posted.UnitsMinor-account(t, client, before.Name).Posted.UnitsMinor, 220)
}

// A customer session may not open a gRPC session, but it may send some calls that a frame could carry.
func useCustomerSession(t *testing.T, client *Client, url string) {
	wallet := account(t, client, "acc_jun").Name
	token := must(client.CreateCustomerSession(t.Context(), &v1.CreateCustomerSessionRequest{Account: wallet})).Secret
	customer := connect(t, Config{Gateways: []string{url}, APIKey: token})
	freeze := &v1.FreezeAccountRequest{Name: wallet, Scope: 1, Authority: v1.Authority_AUTHORITY_USER}
	must(customer.FreezeAccount(t.Context(), freeze))
	_, err := customer.Transfer(t.Context(), &v1.TransferRequest{DebitAccount: "acc_lin", CreditAccount: wallet, Amount: yuan(1), Memo: "needs reflection"})
	equal(t, "the code", errorAs[*RefusedError](t, err).Code, CodePermissionDenied)
}

func receiveWebhook(t *testing.T, client *Client) {
	type delivery struct {
		body   []byte
		header http.Header
	}
	deliveries := make(chan delivery, 100)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		deliveries <- delivery{must(io.ReadAll(request.Body)), request.Header}
	}))
	defer receiver.Close()
	shop := openAccount(t, client)
	keys := func() *v1.EndpointSecret {
		return must(client.GetEndpointSecret(t.Context(), &v1.GetEndpointSecretRequest{Account: shop}))
	}
	must(client.SetEndpoint(t.Context(), &v1.SetEndpointRequest{Account: shop, Url: receiver.URL}))
	must(client.RotateEndpointSecret(t.Context(), &v1.RotateEndpointSecretRequest{Account: shop, KeepOldKeys: true}))
	webhook := must(NewWebhook(keys()))
	posted := must(client.Transfer(t.Context(), &v1.TransferRequest{DebitAccount: "acc_lin", CreditAccount: shop, Amount: yuan(888)}))

	var got delivery
	var event *WebhookEvent
	until(t, "the payment's webhook arrives", func() bool {
		if len(deliveries) > 0 {
			got = <-deliveries
			event, _ = webhook.Verify(got.body, got.header)
		}
		return event != nil && event.Subject == posted.Transfer
	})
	var data struct{ Amount struct{ Amount int64 } }
	equal(t, "decoding", json.Unmarshal(event.Data, &data), nil)
	equal(t, "the event", fmt.Sprint(event.Type, data.Amount.Amount), "paycore.account.credited.v1888")

	_, err := webhook.Verify(append(got.body, ' '), got.header)
	equal(t, "a changed body is refused", errors.Is(err, ErrWebhook), true)
	// After a rotation, the older key encrypts.
	newest := keys()
	newest.SealingKeys = newest.SealingKeys[:1]
	_, err = must(NewWebhook(newest)).Verify(got.body, got.header)
	equal(t, "a wrong key is refused", errors.Is(err, ErrWebhook), true)
}
