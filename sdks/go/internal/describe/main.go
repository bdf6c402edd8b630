// Describe prints the SDK's public declarations, for sdks/released/pins.py. It runs in sdks/go.
package main

import (
	"encoding/json"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"log"
	"os"
	"os/exec"
	"regexp"
	"strings"
)

type declaration struct {
	Facts []string `json:"facts,omitempty"`
}

func main() {
	sdk, err := importer.ForCompiler(token.NewFileSet(), "gc", openCompiled).Import("paycore")
	if err != nil {
		log.Fatal(err)
	}
	if err := json.NewEncoder(os.Stdout).Encode(describe(sdk)); err != nil {
		log.Fatal(err)
	}
}

// openCompiled takes a package from the build cache, which is much faster than checking the sources of its imports.
func openCompiled(path string) (io.ReadCloser, error) {
	list := exec.Command("go", "list", "-export", "-f", "{{.Export}}", path)
	list.Stderr = os.Stderr
	file, err := list.Output()
	if err != nil {
		return nil, err
	}
	return os.Open(strings.TrimSpace(string(file)))
}

func describe(sdk *types.Package) map[string]declaration {
	found := map[string]declaration{}
	add := func(name string, facts ...string) { found[name] = declaration{append(found[name].Facts, facts...)} }
	text := func(kind types.Type) string { return typeText(kind, sdk) }

	// The protos pin the content of the generated package.
	for _, one := range append([]*types.Package{sdk}, sdk.Imports()...) {
		if one == sdk || one.Path() == sdk.Path()+"/v1" {
			add("package "+one.Path(), "named "+one.Name())
		}
	}
	for _, name := range sdk.Scope().Names() {
		if !token.IsExported(name) {
			continue
		}
		switch object := sdk.Scope().Lookup(name).(type) {
		case *types.Const:
			add(name, "const "+text(object.Type())+" = "+strings.ReplaceAll(object.Val().ExactString(), ";", `\x3b`))
		case *types.Var:
			add(name, "var "+text(object.Type()))
		case *types.Func:
			add(name, text(object.Type()))
		case *types.TypeName:
			add(name, typeFacts(object.Type(), sdk)...)
			// A method may move from the pointer to the value, but not back.
			for receiver, kind := range map[string]types.Type{"values": object.Type(), "pointers": types.NewPointer(object.Type())} {
				for method := range types.NewMethodSet(kind).Methods() {
					if method.Obj().Exported() {
						add(name+"."+method.Obj().Name(), text(method.Type()), "on "+receiver)
					}
				}
			}
		}
	}
	return found
}

func typeFacts(kind types.Type, sdk *types.Package) (facts []string) {
	if types.Comparable(kind) {
		facts = append(facts, "comparable")
	}
	switch shape := kind.Underlying().(type) {
	case *types.Struct:
		for field := range shape.Fields() {
			if field.Exported() && field.Embedded() {
				facts = append(facts, "embeds "+typeText(field.Type(), sdk))
			} else if field.Exported() {
				facts = append(facts, field.Name()+" "+typeText(field.Type(), sdk))
			}
		}
		return append(facts, "struct")
	case *types.Interface:
		implementable := []string{"implementable"}
		for method := range shape.Methods() {
			if !method.Exported() {
				return append(facts, "interface")
			}
			implementable = append(implementable, "requires "+method.Name())
		}
		return append(append(facts, "interface"), implementable...)
	default:
		return append(facts, "type "+typeText(shape, sdk))
	}
}

// parameterName matches a word and a space at the start of a parameter. That is its name, unless the word is `chan`.
var parameterName = regexp.MustCompile(`(\(|, )\w+ `)

// singleResult matches the parentheses that one result has only if it is named.
var singleResult = regexp.MustCompile(`\) \(([^(),]+)\)`)

// typeText leaves out the names of parameters, which no caller sees, and semicolons, which separate the facts of a pin.
func typeText(kind types.Type, sdk *types.Package) string {
	text := parameterName.ReplaceAllStringFunc(types.TypeString(kind, types.RelativeTo(sdk)), func(match string) string {
		start := parameterName.FindStringSubmatch(match)[1]
		if match == start+"chan " {
			return match
		}
		return start
	})
	return strings.ReplaceAll(singleResult.ReplaceAllString(text, ") $1"), ";", ",")
}
