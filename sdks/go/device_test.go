package paycore

import (
	"encoding/json"
	"os"
	"testing"
	"time"
)

func TestTheSignedMessageMatchesTheSharedVectors(t *testing.T) {
	var vectors []struct {
		Name, Key, Call string
		ExpireMs        int64  `json:"expire_ms"`
		IdempotencyKey  string `json:"idempotency_key"`
		Body            []byte `json:"body_base64"`
		Message         []byte `json:"message_base64"`
	}
	if err := json.Unmarshal(must(os.ReadFile("../signature-vectors.json")), &vectors); err != nil || len(vectors) == 0 {
		t.Fatalf("no vectors: %v", err)
	}
	for _, it := range vectors {
		message := must(SignatureMessage(it.Key, time.UnixMilli(it.ExpireMs), it.Call, it.IdempotencyKey, it.Body))
		equal(t, it.Name, string(message), string(it.Message))
	}
	if _, err := SignatureMessage("key", time.Now(), "call", "a\nb", nil); err == nil {
		t.Error("a line break was accepted")
	}
}
