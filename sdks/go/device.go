package paycore

import (
	"context"
	"encoding/base64"
	"fmt"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	v1 "paycore/v1"
)

const (
	// The ledger allows five minutes. Two leave room for a clock that is wrong in either direction.
	signatureLife = 2 * time.Minute
	signedPath    = "/paycore.v1.SignedCalls/SendSigned"
)

// signedSlot returns the slot for a signed call of a method. A frame takes only four such methods.
func signedSlot(path string) slot {
	switch path {
	case "/paycore.v1.Payments/Transfer", multiTransferPath, "/paycore.v1.Payments/PlaceHold", "/paycore.v1.Envelopes/CreateEnvelope":
		return slots[signedPath]
	default:
		return slot{}
	}
}

// Device is an enrolled key of a wallet.
type Device struct {
	// Name and PublicKey are those of the key's [v1.DeviceKey].
	Name, PublicKey string
	// Sign gets a call's message, once. A passkey signs with the message's SHA-256 as its challenge.
	Sign func(ctx context.Context, message []byte) (Assertion, error)
	// Expires is in the cluster's time. The default is two minutes from now, by this machine's clock.
	Expires time.Time
}

// Assertion is a device's answer.
type Assertion struct {
	// Signature is ECDSA with P-256 and SHA-256, in DER or as 64 bytes.
	Signature []byte
	// Only a passkey has these two. ClientData is WebAuthn's clientDataJSON.
	AuthenticatorData, ClientData []byte
}

// SignedBy sends a write with a device's signature. The request must name accounts by id, not by alias.
func SignedBy(device Device) CallOption {
	return CallOption{device: &device}
}

// SignatureMessage returns the bytes that a device signs. key is the device key's name. Over gRPC, call is the method's path
// and idempotencyKey is empty. Over HTTP, call is "POST /v1/…".
func SignatureMessage(key string, expires time.Time, call, idempotencyKey string, body []byte) ([]byte, error) {
	for _, line := range []string{key, call, idempotencyKey} {
		if strings.Contains(line, "\n") {
			return nil, fmt.Errorf("%q has a line break, which cannot be signed; remove it", line)
		}
	}
	return fmt.Appendf(nil, "paycore-signature/1\n%s\n%d\n%s\n%s\n%s", key, expires.UnixMilli(), call, idempotencyKey, body), nil
}

// sign turns the call into one of SendSigned. Every retry has the same signature.
func (call *call) sign(ctx context.Context, device *Device) *failure {
	publicKey, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(device.PublicKey, "="))
	if err != nil || device.Sign == nil {
		return fail(refused, CodeInvalidField, "the device needs a function Sign, and a PublicKey in URL-safe Base64")
	}
	expires := device.Expires
	if expires.IsZero() {
		expires = time.Now().Add(signatureLife)
	}
	message, err := SignatureMessage(device.Name, expires, call.path, "", call.body)
	if err != nil {
		return fail(refused, CodeInvalidField, "%v", err)
	}
	assertion, err := device.Sign(ctx, message)
	if err != nil {
		return fail(refused, "", "the device did not sign: %v", err).because(err)
	}
	body, err := proto.Marshal(&v1.SignedRequest{Method: call.path, Request: call.body, Signature: &v1.DeviceSignature{
		Key: device.Name, ExpireMs: uint64(expires.UnixMilli()), PublicKey: publicKey,
		Signature: assertion.Signature, AuthenticatorData: assertion.AuthenticatorData, ClientData: assertion.ClientData,
	}})
	if err != nil {
		return fail(refused, CodeInvalidField, "the signature cannot be encoded: %v", err)
	}
	call.slot = signedSlot(call.path)
	call.path, call.body, call.isSigned = signedPath, body, true
	return nil
}
