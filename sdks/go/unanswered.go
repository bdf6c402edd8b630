package paycore

// Nobody can tell a second call from a retry, so the client does not guess. It remembers each payment under an invented key that
// ended without a final answer, and refuses an identical one that has no key.

import (
	"container/list"
	"crypto/sha256"
	"path"
	"slices"
	"sync"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	v1 "paycore/v1"
)

const (
	// Beyond it, the oldest payment is forgotten.
	unansweredMax  = 65536
	earlierKeyName = "earlier_key"
)

type fingerprint [sha256.Size]byte

type payment struct {
	fingerprint fingerprint
	key         string
}

// unanswered are the payments of one client whose outcomes are unknown.
type unanswered struct {
	hasAny    atomic.Bool
	mu        sync.Mutex
	oldest    list.List
	identical map[fingerprint][]*list.Element
}

// paymentOf fingerprints all of a request but its key. It reports false unless the request moves money again under each new key.
func paymentOf(method string, request proto.Message, key string) (payment, bool) {
	isPaying := payingMethods[path.Base(method)]
	switch request := request.(type) {
	case *v1.OpenAccountRequest:
		isPaying = request.GetOpeningBalance() != nil
	case *v1.RefundChargeRequest:
		isPaying = request.GetOutRefundNo() == ""
	}
	if !isPaying {
		return payment{}, false
	}
	bare := proto.Clone(request).ProtoReflect()
	if bare.IsValid() {
		bare.Clear(bare.Descriptor().Fields().ByName("idempotency_key"))
	}
	// The call has encoded it already.
	encoded, _ := proto.MarshalOptions{Deterministic: true}.MarshalAppend([]byte(method), bare.Interface())
	return payment{sha256.Sum256(encoded), key}, true
}

// check refuses a call under an invented key that may repeat a remembered one.
func (u *unanswered) check(method string, request proto.Message) *failure {
	if !u.hasAny.Load() {
		return nil
	}
	sent, isPayment := paymentOf(method, request, "")
	u.mu.Lock()
	defer u.mu.Unlock()
	if !isPayment || len(u.identical[sent.fingerprint]) == 0 {
		return nil
	}
	key := u.identical[sent.fingerprint][0].Value.(payment).key
	f := fail(refused, CodeMissingKey, "not sent, because an identical payment with the key %s has an unknown outcome; "+
		"set IdempotencyKey to that to resume it, or to a new key to pay again", key)
	f.Metadata = map[string]string{earlierKeyName: key}
	return f
}

// end remembers or forgets a call that has ended with err.
func (u *unanswered) end(method string, request proto.Message, call *call, err error) {
	var isUnknown, isFinal bool
	switch err.(type) {
	case *OutcomeUnknownError:
		isUnknown = call.isKeyInvented
	case nil, *RejectedError, *KeyInUseError, *PartlyPaidError:
		isFinal = !call.isKeyInvented && u.hasAny.Load()
	}
	if !isUnknown && !isFinal {
		return
	}
	sent, isPayment := paymentOf(method, request, call.key)
	if !isPayment {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if isUnknown {
		u.add(sent)
	} else {
		u.remove(sent)
	}
	u.hasAny.Store(u.oldest.Len() > 0)
}

func (u *unanswered) add(sent payment) {
	if u.identical == nil {
		u.identical = map[fingerprint][]*list.Element{}
	}
	u.identical[sent.fingerprint] = append(u.identical[sent.fingerprint], u.oldest.PushBack(sent))
	if u.oldest.Len() > unansweredMax {
		u.remove(u.oldest.Front().Value.(payment))
	}
}

func (u *unanswered) remove(sent payment) {
	identical := u.identical[sent.fingerprint]
	place := slices.IndexFunc(identical, func(it *list.Element) bool { return it.Value == sent })
	if place < 0 {
		return
	}
	u.oldest.Remove(identical[place])
	if u.identical[sent.fingerprint] = slices.Delete(identical, place, place+1); len(identical) == 1 {
		delete(u.identical, sent.fingerprint)
	}
}
