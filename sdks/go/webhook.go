package paycore

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	v1 "paycore/v1"
)

const webhookAlgorithm = "AEAD_AES_256_GCM"

// ErrWebhook is the cause of every error of [Webhook.Verify].
var ErrWebhook = errors.New("paycore: the webhook is not valid")

// Webhook verifies and decrypts the deliveries to one endpoint. Goroutines may share it.
type Webhook struct {
	verifiers []*standardwebhooks.Webhook
	ciphers   []cipher.AEAD
}

// WebhookEvent is a CloudEvent. It can arrive more than once, so deduplicate by its ID.
type WebhookEvent struct {
	ID      string    `json:"id"`
	Type    string    `json:"type"`
	Source  string    `json:"source"`
	Subject string    `json:"subject"`
	Time    time.Time `json:"time"`
	// Data is decrypted. It has the JSON of the HTTP API, which is not protobuf's.
	Data json.RawMessage `json:"data"`
}

// NewWebhook takes an endpoint's keys, from [Client.GetEndpointSecret] or [Client.GetTenantEndpointSecret]. Read them again
// after a rotation.
func NewWebhook(secret *v1.EndpointSecret) (*Webhook, error) {
	if len(secret.GetSigningSecrets()) == 0 || len(secret.GetSealingKeys()) == 0 {
		return nil, errors.New("paycore: a signing secret or an encryption key is missing; pass those of the endpoint")
	}
	w := new(Webhook)
	for _, text := range secret.SigningSecrets {
		verifier, err := standardwebhooks.NewWebhook(text)
		if err != nil {
			return nil, fmt.Errorf("paycore: a signing secret is not whsec_ and Base64: %w", err)
		}
		w.verifiers = append(w.verifiers, verifier)
	}
	for _, text := range secret.SealingKeys {
		key, err := base64.StdEncoding.DecodeString(text)
		if err != nil || len(key) != 32 {
			return nil, errors.New("paycore: an encryption key is not 32 bytes in Base64")
		}
		block, err := aes.NewCipher(key)
		if err != nil {
			return nil, err
		}
		gcm, err := cipher.NewGCM(block)
		if err != nil {
			return nil, err
		}
		w.ciphers = append(w.ciphers, gcm)
	}
	return w, nil
}

// Verify checks the signature and timestamp of a raw body, and returns its event.
func (w *Webhook) Verify(body []byte, header http.Header) (*WebhookEvent, error) {
	err := errors.New("it has no keys; use NewWebhook")
	for _, verifier := range w.verifiers {
		if err = verifier.Verify(body, header); err == nil {
			break
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrWebhook, err)
	}
	var event WebhookEvent
	var data struct {
		Algorithm         string
		Nonce, Ciphertext []byte
	}
	if err = json.Unmarshal(body, &event); err == nil {
		err = json.Unmarshal(event.Data, &data)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: the body is not an encrypted event: %w", ErrWebhook, err)
	}
	if data.Algorithm != webhookAlgorithm {
		return nil, fmt.Errorf("%w: the algorithm %q is not %s; upgrade the SDK", ErrWebhook, data.Algorithm, webhookAlgorithm)
	}
	for _, gcm := range w.ciphers {
		if len(data.Nonce) != gcm.NonceSize() {
			return nil, fmt.Errorf("%w: the nonce has %d bytes", ErrWebhook, len(data.Nonce))
		}
		if event.Data, err = gcm.Open(nil, data.Nonce, data.Ciphertext, []byte(event.Type)); err == nil {
			return &event, nil
		}
	}
	return nil, fmt.Errorf("%w: no encryption key decrypts it; read the endpoint's keys again", ErrWebhook)
}
