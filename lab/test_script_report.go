package lab

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/renameio/v2/maybe"

	"quorumlab/internal/shell"
	"quorumlab/internal/testflags"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

// describeFault is a fault in words, without its times, which a script doesn't use.
func describeFault(f sim.Fault) string {
	words := f.String()
	if at := strings.LastIndex(words, ", "); at >= 0 {
		words = words[:at]
	}
	return words
}

// fail ends the test with the failure that ended the simulation. The checkers report the rest.
func (s *Script) fail() {
	s.t.Helper()
	err := s.e.world.Run(s.Now())
	if err == nil {
		err = errors.New("the simulation has no events left")
	}
	s.t.Fatalf("%v", err)
}

// report fails the test unless the verdict is ok. Then, with -v, it prints what the script did.
func (s *Script) report(r *Result) {
	s.t.Helper()
	switch {
	case r.Verdict == linearizability.VerdictOK:
		if t, ok := s.t.(*testing.T); ok && testing.Verbose() {
			fmt.Fprintln(t.Output(), strings.Join(s.steps, "\n"))
		}
		return
	case r.Violation == "":
		s.t.Errorf("no verdict: checking what clients saw took too long; send fewer requests at the same time")
		return
	}
	text := s.failureReport(r)
	s.t.Errorf("%s", text)
	if keeper, ok := s.t.(interface{ ArtifactDir() string }); ok && testflags.Artifacts() {
		s.writeFiles(r, keeper.ArtifactDir(), text)
	}
}

// failureReport is [Result.Account] for a script.
func (s *Script) failureReport(r *Result) string {
	b, part := r.beginReport()
	if named, ok := s.t.(interface{ Name() string }); ok {
		part("To see it again:", shell.GoTest(named.Name(), "-artifacts"))
	}
	part(fmt.Sprintf("What the script did, with %d servers:", len(s.servers)), strings.Join(s.steps, "\n"))
	part("The servers at the end:", strings.Join(r.States, "\n"))
	part("The last events, the latest at the bottom:", SpaceTime(s.last.Events()))
	return b.String()
}

// writeFiles writes the failure report and the history to a folder.
func (s *Script) writeFiles(r *Result, dir, text string) {
	s.t.Helper()
	files := []artifact{
		{"account.txt", func(path string) error { return maybe.WriteFile(path, []byte(text), 0o644) }},
		{"history.jsonl", r.writeHistory},
	}
	files = append(files, r.violationPage()...)
	if _, err := r.write(dir, files); err != nil {
		s.t.Errorf("%v", err)
	}
}
