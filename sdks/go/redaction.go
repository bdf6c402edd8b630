package paycore

import (
	"encoding/json"
	"fmt"
)

// Format prints the settings without the API key, for every verb. It leaves out TLS and DialOptions, which can hold keys too.
func (c Config) Format(state fmt.State, _ rune) {
	if c.APIKey != "" {
		c.APIKey = "(redacted)"
	}
	fmt.Fprintf(state, "paycore.Config{Gateways:%v APIKey:%s Tenant:%d Timeout:%v AttemptTimeout:%v}",
		c.Gateways, c.APIKey, c.Tenant, c.Timeout, c.AttemptTimeout)
}

// MarshalJSON writes the same text, because a structured log encodes a program's settings as JSON.
func (c Config) MarshalJSON() ([]byte, error) {
	return json.Marshal(fmt.Sprint(c))
}

// Format prints none of the keys, for every verb.
func (Webhook) Format(state fmt.State, _ rune) {
	fmt.Fprint(state, "paycore.Webhook{}")
}

// hidden keeps a value from being printed. A Format method would not suffice, because fmt calls none below an unexported field.
type hidden[T any] func() T

func hide[T any](value T) hidden[T] {
	return func() T { return value }
}
