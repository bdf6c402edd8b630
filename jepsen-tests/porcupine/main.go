// Porcupine checks that each account of a jepsen run is linearizable.
//
// It reads the output of `jepsen export --format porcupine` from standard input. It exits with 0 if
// every account is linearizable, with 1 if one is not, and with 2 if it cannot tell.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

type operation struct {
	Account string
	Opening int64
	F       string
	// The amount paid or refused, or the balance that was read.
	Amount int64
	Call   int64
	// Nil if the outcome is unknown. Such a payment can be placed after everything else, which is
	// the same as never.
	Return *int64
}

// model is one account. Its state is the balance.
func model(opening int64) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return opening },
		Step: func(state, input, _ any) (bool, any) {
			balance, op := state.(int64), input.(operation)
			switch op.F {
			case "credit":
				return true, balance + op.Amount
			case "debit":
				if balance < op.Amount {
					return op.Return == nil, balance
				}
				return true, balance - op.Amount
			case "insufficient":
				return balance < op.Amount, balance
			default:
				return balance == op.Amount, balance
			}
		},
	}
}

// check reports on each account that fails, and returns the exit code.
func check(in io.Reader, out io.Writer, timeout time.Duration) int {
	accounts, count, reads := map[string][]porcupine.Operation{}, 0, 0
	for decoder := json.NewDecoder(in); ; count++ {
		var op operation
		err := decoder.Decode(&op)
		if err == io.EOF {
			break
		}
		if err == nil && !slices.Contains([]string{"credit", "debit", "insufficient", "read"}, op.F) {
			err = fmt.Errorf("f is %q; use `jepsen export --format porcupine`", op.F)
		}
		if err != nil {
			fmt.Fprintf(out, "line %d: %v\n", count+1, err)
			return 2
		}
		ended := int64(math.MaxInt64)
		if op.Return != nil {
			ended = *op.Return
		}
		if op.F == "read" {
			reads++
		}
		accounts[op.Account] = append(accounts[op.Account], porcupine.Operation{Input: op, Call: op.Call, Return: ended})
	}
	if reads == 0 || reads == count {
		fmt.Fprintln(out, "the history needs both reads and payments")
		return 2
	}
	results := map[porcupine.CheckResult]int{}
	for _, account := range slices.Sorted(maps.Keys(accounts)) {
		ops := accounts[account]
		result := porcupine.CheckOperationsTimeout(model(ops[0].Input.(operation).Opening), ops, timeout)
		results[result]++
		if result != porcupine.Ok {
			fmt.Fprintf(out, "%s: %s\n", account, result)
		}
	}
	fmt.Fprintf(out, "%d operations; accounts: %d linearizable, %d not, %d undecided\n",
		count, results[porcupine.Ok], results[porcupine.Illegal], results[porcupine.Unknown])
	switch {
	case results[porcupine.Illegal] > 0:
		return 1
	case results[porcupine.Unknown] > 0:
		return 2
	}
	return 0
}

func main() {
	timeout := flag.Duration("timeout", 30*time.Second, "time limit for each account")
	flag.Parse()
	os.Exit(check(os.Stdin, os.Stdout, *timeout))
}
