package paycore

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"
)

// rule says when a method may be sent again.
type rule int

const (
	// A write without a key. It is not resent once it may have been applied.
	once rule = iota
	// A write with the field idempotency_key.
	keyed
	// A write that has its keys further inside, such as a batch.
	repeatable
	read
	// A read of the whole ledger, which may need all of the call's time at one gateway.
	longRead
)

const (
	// The gateway retries by itself before it answers, so short pauses suffice. Jitter lengthens each by up to its length.
	pauseFirst = 20 * time.Millisecond
	pauseMax   = time.Second
	// A gateway answers shortly before the deadline. If an attempt of this length gets no answer, its connection may be dead.
	silenceMin = time.Second
)

// retries is the state of one call.
type retries struct {
	rule rule
	key  string
	// hasLegs is set for a multi-leg transfer.
	hasLegs bool
	// mayBeApplied is never cleared: a retry that was not applied proves nothing about an earlier attempt. Neither does a
	// refusal, because an API key may be revoked between the two.
	mayBeApplied bool
	count        int
}

// attempt makes one attempt on a link. It returns nil if it has succeeded.
type attempt func(context.Context, *link) *failure

// run repeats an attempt until the call is settled or its time is over.
func (r *retries) run(ctx context.Context, c *Client, attempt attempt) error {
	if !c.admit() {
		return fail(unapplied, "", "%v", ErrClosed).because(ErrClosed).verdict(r.key, false)
	}
	defer c.calls.Done()
	if err := ctx.Err(); err != nil {
		return fail(unapplied, "", "%v", err).because(err).verdict(r.key, false)
	}
	deadline, hasDeadline := ctx.Deadline()
	if !hasDeadline {
		deadline = time.Now().Add(c.timeout)
	}
	limit := r.attemptLimit(c, time.Until(deadline))
	unfitGateways := map[int]bool{}
	for pause := pauseFirst; ; pause = min(2*pause, pauseMax) {
		position := int(c.current.Load())
		for unfitGateways[position] {
			position = (position + 1) % len(c.gateways)
		}
		f := try(ctx, c.gateways[position], min(limit, time.Until(deadline)), attempt)
		if f == nil {
			return nil
		}
		r.count++
		f.hasLegs = r.hasLegs
		r.mayBeApplied = r.mayBeApplied || f.kind == unknown && r.rule != read && r.rule != longRead
		// A rate limit is the tenant's, and a cancellation the caller's: neither says anything against this gateway.
		if !f.isFinal() && f.Code != CodeRateLimited && !errors.Is(ctx.Err(), context.Canceled) {
			c.leave(position)
		}
		if f.kind == unfit {
			unfitGateways[position] = true
		}
		if f.isFinal() || len(unfitGateways) == len(c.gateways) || r.mayBeApplied && r.rule == once {
			return f.because(errors.Join(f.cause, ctx.Err())).verdict(r.key, r.mayBeApplied)
		}
		wait := f.retryAfter + pause + rand.N(pause)
		if err := c.pause(ctx, wait, deadline); err != nil {
			f.Message = fmt.Sprintf("%s (%v)", f.Message, err)
			return f.because(errors.Join(f.cause, err)).verdict(r.key, r.mayBeApplied)
		}
	}
}

func (r *retries) attemptLimit(c *Client, total time.Duration) time.Duration {
	switch {
	case r.rule == once || r.rule == longRead:
		return total
	case len(c.gateways) > 1:
		// A silent gateway must leave time for the next.
		return min(c.attemptTimeout, total/2)
	default:
		return c.attemptTimeout
	}
}

func try(ctx context.Context, gateway *gateway, limit time.Duration, attempt attempt) *failure {
	link, err := gateway.acquire()
	if err != nil {
		return fail(unapplied, "", "no connection to %s: %v", gateway.url, err)
	}
	defer link.release()
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	f := attempt(ctx, link)
	if f != nil && f.Code == "" && errors.Is(ctx.Err(), context.DeadlineExceeded) && time.Since(began) >= silenceMin {
		link.isSpent.Store(true)
	}
	return f
}

// pause waits before the next attempt. It returns an error if there is to be none.
func (c *Client) pause(ctx context.Context, wait time.Duration, deadline time.Time) error {
	if ctx.Err() == nil && wait >= time.Until(deadline) {
		return context.DeadlineExceeded
	}
	select {
	case <-time.After(wait):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-c.closed:
		return ErrClosed
	}
}
