package main

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// Each history is of one account that opens with 100. An operation is "f amount call return".
func TestVerdicts(t *testing.T) {
	for _, it := range []struct {
		name, history string
		exit          int
	}{
		{"a read during a payment", "debit 30 1 4, read 100 2 3, read 70 5 6", 0},
		{"an unknown payment that came late", "debit 30 1 null, read 100 2 3, read 70 4 5", 0},
		{"an unknown payment that never came", "debit 300 1 null, read 100 2 3", 0},
		{"a stale read", "debit 30 1 2, read 100 3 4, read 70 5 6", 1},
		{"a lost write", "credit 30 1 2, read 130 3 4, read 100 5 6", 1},
		{"a doubled payment", "debit 30 1 2, read 40 3 4", 1},
		{"an overdraft", "debit 130 1 2, read -30 3 4", 1},
		{"a refusal despite funds", "insufficient 100 1 2, read 100 3 4", 1},
		{"no reads", "debit 30 1 2", 2},
		{"another format", "transfer 30 1 2, read 70 3 4", 2},
	} {
		var in, out strings.Builder
		for op := range strings.SplitSeq(it.history, ",") {
			w := strings.Fields(op)
			fmt.Fprintf(&in, `{"account":"a","opening":100,"f":%q,"amount":%s,"call":%s,"return":%s}`, w[0], w[1], w[2], w[3])
		}
		if exit := check(strings.NewReader(in.String()), &out, time.Minute); exit != it.exit {
			t.Errorf("%s: exit %d, want %d: %s", it.name, exit, it.exit, out.String())
		}
	}
}
