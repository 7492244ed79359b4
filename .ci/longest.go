//go:build ignore

// This program converts the output of go test -json to the normal text format, and then lists the
// slowest packages and tests. Its exit code ignores test failures, so check the exit code of go test.
//
//	go test -json ./... | go run .ci/longest.go
package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"slices"
	"strings"
)

// shown is the number of packages and of tests to list.
const shown = 20

// event is one line of input; see "go doc test2json".
type event struct {
	Action  string
	Package string
	Test    string
	Output  string
	Elapsed float64
}

type report struct {
	// output buffers the output lines of each running package. A test's lines are discarded when it
	// passes or is skipped, so only the output of failed or unfinished tests remains.
	output   map[string][]event
	packages []event
	tests    []event
}

func main() {
	r := report{output: make(map[string][]event)}
	input := json.NewDecoder(os.Stdin)
	for {
		var e event
		err := input.Decode(&e)
		if err == io.EOF {
			break
		}
		if err != nil {
			log.Fatal(err)
		}
		r.add(e)
	}
	printLongest("packages", r.packages)
	printLongest("tests", r.tests)
}

func (r *report) add(e event) {
	switch e.Action {
	case "build-output":
		fmt.Print(e.Output)
	case "output":
		r.output[e.Package] = append(r.output[e.Package], e)
	case "pass", "skip", "fail":
		if e.Test == "" {
			r.endPackage(e)
		} else {
			r.endTest(e)
		}
	}
}

func (r *report) endTest(end event) {
	if end.Action != "fail" {
		r.output[end.Package] = slices.DeleteFunc(r.output[end.Package], func(e event) bool { return e.Test == end.Test })
	}
	if !strings.Contains(end.Test, "/") {
		r.tests = append(r.tests, end)
	}
}

func (r *report) endPackage(end event) {
	lines := r.output[end.Package]
	delete(r.output, end.Package)
	switch end.Action {
	case "skip": // the package has no tests
		return
	case "pass":
		lines = lines[len(lines)-1:] // keep only the final "ok" line
	}
	for _, line := range lines {
		fmt.Print(line.Output)
	}
	r.packages = append(r.packages, end)
}

func printLongest(what string, ends []event) {
	slices.SortStableFunc(ends, func(a, b event) int { return cmp.Compare(b.Elapsed, a.Elapsed) })
	fmt.Printf("\nSlowest %s:\n", what)
	for _, e := range ends[:min(shown, len(ends))] {
		fmt.Printf("%7.1f s  %s %s\n", e.Elapsed, e.Package, e.Test)
	}
}
