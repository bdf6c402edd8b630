package main

import (
	"bytes"
	"cmp"
	"fmt"
	"log"
	"maps"
	"regexp"
	"slices"
	"strings"
)

var (
	errorRow = regexp.MustCompile("(?m)^\\| `([A-Z][A-Z0-9_]+)` \\|.*\\| (.+) \\|$")
	delay    = regexp.MustCompile(`(?m)^code = "(\w+)"\n(?:.+\n)*?retry_after_ms = (\d+)$`)
	// The sections of the error reference, which has the ledger's rejections beside the codes of catalogue.toml.
	sections = [][2]string{
		{"Rejections", "rejected"}, {"Partly paid", "rejected"}, {"Refusals", "refused"},
		{"Not proposed", "unapplied"}, {"Outcome unknown", "unknown"},
	}
)

// readAdditions says for each name in additions.txt whether its loss is harmless.
func readAdditions() map[string]bool {
	additions := map[string]bool{}
	for line := range strings.Lines(string(read(protos + "/additions.txt"))) {
		if strings.HasPrefix(line, "paycore.") {
			name, _, isHarmless := strings.Cut(strings.TrimSpace(line), ": harmless")
			additions[name] = isHarmless
		}
	}
	return additions
}

func catalogue(additions map[string]bool) []byte {
	delays := map[string]string{}
	for _, match := range delay.FindAllStringSubmatch(string(read(root+"/crates/wire/catalogue.toml")), -1) {
		delays[match[1]] = match[2]
	}
	var constants, entries bytes.Buffer
	reference := string(read(root + "/docs/reference/errors.md"))
	for _, section := range sections {
		_, table, _ := strings.Cut(reference, "\n## "+section[0]+"\n")
		table, _, _ = strings.Cut(table, "\n## ")
		rows := errorRow.FindAllStringSubmatch(table, -1)
		if rows == nil {
			log.Fatalf("errors.md has no table under %q; adapt catalogue.go to its layout", section[0])
		}
		for _, row := range rows {
			var name strings.Builder
			name.WriteString("Code")
			for word := range strings.SplitSeq(row[1], "_") {
				name.WriteString(word[:1] + strings.ToLower(word[1:]))
			}
			fmt.Fprintf(&constants, "// %s\n%s = %q\n", row[2], name.String(), row[1])
			fmt.Fprintf(&entries, "%s: {%s, %s},\n", name.String(), section[1], cmp.Or(delays[row[1]], "0"))
		}
	}

	out := bytes.NewBufferString(notice)
	fmt.Fprintf(out, "// The error codes of this release, with what to do about each. A later gateway may send others.\nconst (\n%s)\n\n", &constants)
	fmt.Fprintf(out, "var catalogue = map[string]entry{\n%s}\n\nvar additions = map[string]bool{\n", &entries)
	for _, name := range slices.Sorted(maps.Keys(additions)) {
		if isHarmless := additions[name]; !isHarmless {
			fmt.Fprintf(out, "%q: true,\n", name)
		}
	}
	out.WriteString("}\n")
	writeSet(out, "payingMethods", "paying_methods.txt")
	writeSet(out, "batchedMethods", "batched_methods.txt")
	return out.Bytes()
}

func writeSet(out *bytes.Buffer, name, file string) {
	fmt.Fprintf(out, "\nvar %s = map[string]bool{\n", name)
	for line := range strings.Lines(string(read(protos + "/" + file))) {
		if !strings.HasPrefix(line, "#") {
			fmt.Fprintf(out, "%q: true,\n", strings.TrimSpace(line))
		}
	}
	out.WriteString("}\n")
}
