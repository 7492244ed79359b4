package narrator

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"quorumlab/internal/worlds/describe"
	"quorumlab/node"
	"quorumlab/rsm"
)

// StatusOf returns what a handler reports about itself. For handlers that only implement
// node.Leader, that is role and term.
func StatusOf(h node.Handler) node.Status {
	switch s := h.(type) {
	case node.StatusReporter:
		return s.Status()
	case node.Leader:
		if term, leads := s.Leads(); leads {
			return node.Status{Role: node.LeaderRole, Term: term}
		}
		return node.Status{Role: node.FollowerRole}
	}
	return node.Status{}
}

// roleNames are for protocols that don't name their roles.
var roleNames = [...]string{node.NoRole: "up", node.FollowerRole: "follower", node.CandidateRole: "candidate", node.LeaderRole: "leader"}

// RoleOf returns the name of a server's role.
func RoleOf(s node.Status) string {
	return cmp.Or(s.RoleName, roleNames[min(int(s.Role), len(roleNames)-1)])
}

// TermOf returns the name of a server's term, such as "term 5", or nothing.
func TermOf(s node.Status) string {
	if s.TermName == "" && s.Term > 0 {
		return fmt.Sprintf("term %d", s.Term)
	}
	return s.TermName
}

// inTerm returns " in term 5", or nothing.
func inTerm(s node.Status) string {
	if term := TermOf(s); term != "" {
		return " in " + term
	}
	return ""
}

// Line returns a sentence of a story after its time. The sentences of a story then begin in one column.
func Line(at time.Duration, sentence string) string {
	return fmt.Sprintf("%6.3f s  %s", at.Seconds(), sentence)
}

// clock formats a time as a line has it.
func clock(at time.Duration) string { return fmt.Sprintf("%.3f s", at.Seconds()) }

// length formats a duration. It rounds up, so that a time above a limit doesn't look equal to it.
func length(d time.Duration) string {
	milliseconds := (d + time.Millisecond - 1).Milliseconds()
	if milliseconds < 1000 {
		return fmt.Sprintf("%d ms", milliseconds)
	}
	return fmt.Sprintf("%g s", float64(milliseconds)/1000)
}

// and joins some words: "a, b and c".
func and(words []string) string {
	last := len(words) - 1
	if last <= 0 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:last], ", ") + " and " + words[last]
}

// byNumber chooses the form of a word for one thing, or for several.
func byNumber[T any](things []T, singular, plural string) string {
	if len(things) == 1 {
		return singular
	}
	return plural
}

// shortened returns a single line of at most so many characters.
func shortened(text string, limit int) string {
	runes := []rune(strings.Join(strings.Fields(text), " "))
	if len(runes) > limit {
		runes = append(runes[:limit-1], '…')
	}
	return string(runes)
}

func (n *Narrator) name(id node.ID) string { return n.Names.Of(id) }

func (n *Narrator) list(machines []node.ID) string {
	var all []string
	for _, id := range machines {
		all = append(all, n.name(id))
	}
	return and(all)
}

// subject is the name of a machine, with its role if it leads.
func (n *Narrator) subject(id node.ID) string {
	if s := n.server(id); s != nil && s.leads() {
		return n.name(id) + ", the leader,"
	}
	return n.name(id)
}

// message describes a message with its content.
func (n *Narrator) message(m node.Message) string {
	const maxLength = 110
	command := func(c []byte) string { return n.Describe(node.LogEntry{Command: string(c)}) }
	switch m := m.(type) {
	case rsm.Request:
		return "the request " + shortened(command(m.Command), maxLength)
	case rsm.Reply:
		return "its answer"
	case fmt.Stringer:
		return shortened(m.String(), maxLength)
	}
	fields := strings.ReplaceAll(strings.TrimSpace(describe.Fields(m, command)), "\n", ", ")
	return describe.Type(m) + "(" + shortened(fields, maxLength) + ")"
}

func contentOf(m node.Message) node.Content {
	if reporter, ok := m.(node.ContentReporter); ok {
		return reporter.Content()
	}
	return node.Content{}
}
