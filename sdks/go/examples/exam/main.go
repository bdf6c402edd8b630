// Exam pays the orders on standard input, each exactly once. It is the Go program for `paycore sandbox exam`.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	"paycore"
	v1 "paycore/v1"
)

func main() {
	client, err := paycore.New(paycore.Config{
		Gateways:       strings.Split(os.Getenv("PAYCORE_EXAM_GRPC"), ","),
		APIKey:         os.Getenv("PAYCORE_API_KEY"),
		AttemptTimeout: 3 * time.Second,
	})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	var orders sync.WaitGroup
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		// The order's id is its key, so it is the same after a restart.
		order := &v1.TransferRequest{Amount: new(v1.Money)}
		_, err := fmt.Sscan(lines.Text(), &order.IdempotencyKey, &order.DebitAccount, &order.CreditAccount,
			&order.Amount.UnitsMinor, &order.Amount.CurrencyCode)
		if err != nil {
			log.Fatalf("%q is not ID PAYER PAYEE AMOUNT CURRENCY: %v", lines.Text(), err)
		}
		orders.Go(func() { fmt.Println(order.IdempotencyKey, pay(client, order)) })
	}
	orders.Wait()
}

// pay returns only when the ledger has answered.
func pay(client *paycore.Client, order *v1.TransferRequest) string {
	for {
		_, err := client.Transfer(context.Background(), order)
		switch {
		case err == nil:
			return "paid"
		case errors.As(err, new(*paycore.RejectedError)):
			return "rejected"
		case errors.As(err, new(*paycore.OutcomeUnknownError)), errors.As(err, new(*paycore.UnavailableError)):
			log.Printf("%s: %v", order.IdempotencyKey, err)
			time.Sleep(time.Second)
		default:
			// A person must look at this. The order stays open.
			log.Fatalf("%s: %v", order.IdempotencyKey, err)
		}
	}
}
