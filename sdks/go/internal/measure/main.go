// Measure compares the SDK with a bare gRPC stub, on a new local cluster with TLS and API keys. It needs Linux.
//
//	go run ./internal/measure ../../target/release/paycore
package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"paycore"
	v1 "paycore/v1"
)

const (
	accountCount = 1000
	pairs        = 3
	// The unit of processor time in /proc.
	tick = 10 * time.Millisecond
)

var (
	callers  = flag.Int("callers", 1000, "concurrent callers")
	turn     = flag.Duration("turn", 5*time.Second, "the length of each turn")
	basePort = flag.Int("base-port", 27100, "the cluster's first port")
)

type way struct {
	name     string
	transfer func(*v1.TransferRequest) error
}

func main() {
	flag.Parse()
	if flag.NArg() != 1 {
		log.Fatal("usage: measure [FLAGS] BINARY")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	home := must(os.MkdirTemp("", "paycore-measure"))
	defer os.RemoveAll(home)
	run := func(command string) string {
		process := exec.Command(must(filepath.Abs(flag.Arg(0))), strings.Fields(command)...)
		process.Dir, process.Env, process.Stderr = home, []string{"HOME=" + home, "PATH=" + os.Getenv("PATH")}, os.Stderr
		return strings.TrimSpace(string(must(process.Output())))
	}
	run(fmt.Sprintf("init --local --quiet --base-port %d", *basePort))
	defer run("local stop --quiet")
	run("local start --quiet")

	trust := &tls.Config{RootCAs: x509.NewCertPool()}
	trust.RootCAs.AppendCertsFromPEM(must(os.ReadFile(home + "/local/certs/ca.pem")))
	address := fmt.Sprint("127.0.0.1:", *basePort)
	config := paycore.Config{Gateways: []string{"https://" + address}, TLS: trust, Tenant: 1}
	config.APIKey = run("keys new --tenant 0 --scope admin --name measure")
	accounts := openAccounts(ctx, must(paycore.New(config)))

	config.APIKey, config.Tenant = run("keys new --tenant 1 --scope tenant --name shop"), 0
	client := must(paycore.New(config))
	defer client.Close()
	conn := must(grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(credentials.NewTLS(trust))))
	defer conn.Close()
	authorized := metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+config.APIKey)
	ways := []way{
		{"SDK", func(request *v1.TransferRequest) error { _, err := client.Transfer(ctx, request); return err }},
		// A generated stub's method is this one call.
		{"stub", func(request *v1.TransferRequest) error {
			return conn.Invoke(authorized, "/paycore.v1.Payments/Transfer", request, new(v1.Posted))
		}},
	}
	pay := func(way way) error {
		payer := rand.N(len(accounts))
		payee := (payer + 1 + rand.N(len(accounts)-1)) % len(accounts)
		amount := &v1.Money{CurrencyCode: "CNY", UnitsMinor: 1}
		return way.transfer(&v1.TransferRequest{
			IdempotencyKey: paycore.NewIdempotencyKey(), DebitAccount: accounts[payer], CreditAccount: accounts[payee], Amount: amount,
		})
	}
	compareLatency(ways, pay)
	compareCost(ways, pay, servers(home))
}

func openAccounts(ctx context.Context, operator *paycore.Client) []string {
	defer operator.Close()
	accounts, failures := make([]string, accountCount), make([]error, accountCount)
	var opening sync.WaitGroup
	for index := range accounts {
		opening.Go(func() {
			balance := &v1.Money{CurrencyCode: "CNY", UnitsMinor: 1e9}
			posted, err := operator.OpenAccount(ctx, &v1.OpenAccountRequest{CurrencyCode: "CNY", OpeningBalance: balance})
			accounts[index], failures[index] = posted.GetResource(), err
		})
	}
	opening.Wait()
	return must(accounts, errors.Join(failures...))
}

// compareLatency alternates call by call, so that both ways meet the same conditions.
func compareLatency(ways []way, pay func(way) error) {
	var ratios []float64
	for range pairs {
		waits := make([][]time.Duration, len(ways))
		for end := time.Now().Add(*turn); time.Now().Before(end); {
			for _, index := range rand.Perm(len(ways)) {
				began := time.Now()
				must(0, pay(ways[index]))
				waits[index] = append(waits[index], time.Since(began))
			}
		}
		sdk, stub := median(waits[0]), median(waits[1])
		ratios = append(ratios, sdk.Seconds()/stub.Seconds())
		fmt.Printf("One caller, median of %d calls each: SDK %v, stub %v\n", len(waits[0]), sdk, stub)
	}
	fmt.Printf("One caller's latency, SDK over stub: median %.2f of %.2f\n\n", median(ratios), ratios)
}

func compareCost(ways []way, pay func(way) error, servers []string) {
	var ratios []float64
	for range pairs {
		ratios = append(ratios, cost(ways[0], pay, servers).Seconds()/cost(ways[1], pay, servers).Seconds())
	}
	fmt.Printf("The servers' CPU for a transfer with %d callers, SDK over stub: median %.2f of %.2f\n", *callers, median(ratios), ratios)
}

// cost loads the cluster for a turn, and returns the servers' processor time for each transfer.
func cost(way way, pay func(way) error, servers []string) time.Duration {
	var paid, failed atomic.Int64
	var running sync.WaitGroup
	began, before := time.Now(), processorTime(servers)
	for range *callers {
		running.Go(func() {
			for time.Since(began) < *turn {
				if pay(way) == nil {
					paid.Add(1)
				} else {
					failed.Add(1)
				}
			}
		})
	}
	running.Wait()
	if paid.Load() == 0 {
		panic("every transfer failed")
	}
	rate := float64(paid.Load()) / time.Since(began).Seconds()
	// Work that the servers do after their answers must not count for the next turn.
	time.Sleep(*turn / 10)
	each := (processorTime(servers) - before) / time.Duration(paid.Load())
	fmt.Printf("%-4s %7.0f transfers/s, %v of the servers' CPU each, %d failed\n", way.name, rate, each, failed.Load())
	return each
}

// servers returns the ids of the processes that `paycore local start` has started.
func servers(home string) (ids []string) {
	for _, path := range must(filepath.Glob(home + "/local/run/*.pid")) {
		ids = append(ids, strings.Fields(string(must(os.ReadFile(path))))[0])
	}
	if len(ids) != 4 {
		panic(fmt.Sprintf("found the processes %v instead of three nodes and a gateway", ids))
	}
	return ids
}

func processorTime(ids []string) (sum time.Duration) {
	for _, id := range ids {
		stat := must(os.ReadFile("/proc/" + id + "/stat"))
		// User and system time are the 12th and 13th fields after the command's name.
		for _, field := range strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))[11:13] {
			sum += time.Duration(must(strconv.Atoi(field))) * tick
		}
	}
	return sum
}

func median[T cmp.Ordered](values []T) T {
	return slices.Sorted(slices.Values(values))[len(values)/2]
}

// must panics, so that the deferred calls stop the cluster.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
