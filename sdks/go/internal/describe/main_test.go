package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"strings"
	"testing"
)

const source = `package sdk

const Code, hidden = "A; B", 1
var Closed error
func Pay(to string, sign func(message []byte) error, done chan int, legs ...int) (paid bool)
func Wait(chan int)

type Details struct{ Code string; cause error }
func (*Details) Unwrap() error
func (Details) String() string
func (Details) describe() string
type Refused struct{ Details; Fields []string }
type State int

type Signer interface{ Sign() }
type Option interface{ Name() string; apply() }
`

func TestFacts(t *testing.T) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "sdk.go", source, 0)
	if err != nil {
		t.Fatal(err)
	}
	sdk, err := (&types.Config{IgnoreFuncBodies: true}).Check("sdk", files, []*ast.File{file}, nil)
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for name, one := range describe(sdk) {
		lines = append(lines, name+": "+strings.Join(slices.Compact(slices.Sorted(slices.Values(one.Facts))), "; "))
	}
	slices.Sort(lines)
	const want = `Closed: var error
Code: const untyped string = "A\x3b B"
Details.String: func() string; on pointers; on values
Details.Unwrap: func() error; on pointers
Details: Code string; comparable; struct
Option.Name: func() string; on values
Option: comparable; interface
Pay: func(string, func([]byte) error, chan int, ...int) bool
Refused.String: func() string; on pointers; on values
Refused.Unwrap: func() error; on pointers
Refused: Fields []string; embeds Details; struct
Signer.Sign: func(); on values
Signer: comparable; implementable; interface; requires Sign
State: comparable; type int
Wait: func(chan int)
package sdk: named sdk`
	if got := strings.Join(lines, "\n"); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}
