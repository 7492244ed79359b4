package commit

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"quorumlab/docs/exercises/grading"
)

const root = "../../.."

// inTheRealRaft returns the source of raft/commit.go, patched to use the commit rule in this
// package.
func inTheRealRaft() (string, error) {
	source, err := os.ReadFile(filepath.Join(root, "raft", "commit.go"))
	if err != nil {
		return "", err
	}
	text := string(source)
	for _, change := range [][2]string{
		{"package raft\n", "package raft\n\nimport \"quorumlab/docs/exercises/commit\"\n"},
		{`n := s.majorityMatchIndex()`, `n := s.exercise()`},
		{` || s.log.term(n) != s.currentTerm {`, ` {`},
	} {
		if strings.Count(text, change[0]) != 1 {
			return "", fmt.Errorf("raft/commit.go has changed: it no longer contains %q", change[0])
		}
		text = strings.Replace(text, change[0], change[1], 1)
	}
	return text + `
func (s *Server) exercise() Index {
	index := s.exerciseIn(func(m member) bool { return m.voters })
	if s.configuration().Joint() {
		index = min(index, s.exerciseIn(func(m member) bool { return m.old }))
	}
	return index
}

func (s *Server) exerciseIn(in func(m member) bool) Index {
	l := commit.Leader{
		Term: uint64(s.currentTerm), Commit: uint64(s.commitIndex), Last: uint64(s.log.lastIndex()),
		TermOf: func(index uint64) uint64 { return uint64(s.log.term(Index(index))) },
	}
	if in(s.votes) {
		l.Match = append(l.Match, uint64(s.journal.durable))
	}
	for i := range s.peers {
		if p := &s.peers[i]; in(p.votes) {
			l.Match = append(l.Match, uint64(p.matchIndex))
		}
	}
	for next := commit.Index(l); next > l.Commit; next = commit.Index(l) {
		l.Commit = next // the rule may return the lowest index first
	}
	return Index(l.Commit)
}
`, nil
}

// withOverlay runs the go command with an overlay in which package raft uses the commit rule in
// this package.
func withOverlay(arguments ...string) error {
	text, err := inTheRealRaft()
	if err != nil {
		return err
	}
	return grading.RunGo(root, map[string]string{filepath.Join(root, "raft", "commit.go"): text}, arguments[0], arguments[1:]...)
}
