package paycore

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	v1 "paycore/v1"
)

func TestNoSecretIsPrinted(t *testing.T) {
	const secret = "secret-834159-of-thirty-two-byte"
	config := Config{Gateways: []string{"http://127.0.0.1:1"}, APIKey: secret}
	client := must(New(config))
	defer client.Close()
	encoded := base64.StdEncoding.EncodeToString([]byte(secret))
	keys := &v1.EndpointSecret{SigningSecrets: []string{"whsec_" + encoded}, SealingKeys: []string{encoded}}
	request := &v1.SetPasswordRequest{Account: "acc_lin", NewPassword: secret}
	for _, value := range []any{
		config, &config, []Config{config}, client, struct{ client *Client }{client}, keys, must(NewWebhook(keys)), request,
		&v1.SetEndpointRequest{Header: &v1.EndpointHeader{Value: secret}},
		&v1.Request{Command: &v1.Request_Signed{Signed: &v1.SignedRequest{Request: []byte(secret)}}},
		&v1.IssuedCredential{Secret: secret},
		(*v1.SetPasswordRequest)(nil),
	} {
		var printed strings.Builder
		for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q", "%d"} {
			fmt.Fprintf(&printed, verb, value)
		}
		slog.New(slog.NewJSONHandler(&printed, nil)).Info("", "value", value)
		slog.New(slog.NewTextHandler(&printed, nil)).Info("", "value", value)
		for _, form := range []string{secret, encoded, strings.Trim(fmt.Sprint([]byte(secret)), "[]")} {
			if strings.Contains(printed.String(), form) {
				t.Errorf("%T prints its secret: %s", value, &printed)
			}
		}
	}
	equal(t, "the request's text", strings.Join(strings.Fields(request.String()), " "), `account:"acc_lin" new_password:"(redacted)"`)
	_, err := json.Marshal(map[string]any{"request": request})
	equal(t, "JSON is refused", strings.Contains(fmt.Sprint(err), "protojson"), true)
	equal(t, "JSON without a secret", string(must(json.Marshal(&v1.SetPasswordRequest{Account: "acc_lin"}))), `{"account":"acc_lin"}`)
	equal(t, "the password to send", request.NewPassword, secret)
}
