package narrator

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"quorumlab/internal/simulation/describe"
	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// StatusOf returns the status that a handler reports. If the handler implements node.Leader but not
// node.StatusReporter, the result contains only the role and, for a leader, the term.
func StatusOf(h node.Handler) node.Status {
	switch s := h.(type) {
	case node.StatusReporter:
		return describe.Status(s)
	case node.Leader:
		if term, leads := s.Leads(); leads {
			return node.Status{Role: node.LeaderRole, Term: term}
		}
		return node.Status{Role: node.FollowerRole}
	}
	return node.Status{}
}

// roleNames contains the default role names, for protocols that don't provide their own.
var roleNames = [...]string{node.NoRole: "up", node.FollowerRole: "follower", node.CandidateRole: "candidate", node.LeaderRole: "leader"}

// RoleOf returns the name of a server's role.
func RoleOf(s node.Status) string {
	return cmp.Or(s.RoleName, roleNames[min(int(s.Role), len(roleNames)-1)])
}

// TermOf returns the display name of a server's term, such as "term 5", or "" if it has none.
func TermOf(s node.Status) string {
	if s.TermName == "" && s.Term > 0 {
		return fmt.Sprintf("term %d", s.Term)
	}
	return s.TermName
}

// inTerm returns a suffix such as " in term 5", or "" if the server has no term.
func inTerm(s node.Status) string {
	if term := TermOf(s); term != "" {
		return " in " + term
	}
	return ""
}

// Line formats a timeline line by prefixing a sentence with its time. The time is padded so that
// the sentences line up.
func Line(at time.Duration, sentence string) string {
	return fmt.Sprintf("%6.3f s  %s", at.Seconds(), sentence)
}

// Length formats a duration. It rounds up to a whole millisecond, so that a duration that exceeds a
// limit never appears equal to it.
func Length(d time.Duration) string {
	milliseconds := (d + time.Millisecond - 1).Milliseconds()
	if milliseconds < 1000 {
		return fmt.Sprintf("%d ms", milliseconds)
	}
	return fmt.Sprintf("%g s", float64(milliseconds)/1000)
}

// ComponentLength is like Length, but rounds down, so that components never add up to more than their total.
func ComponentLength(d time.Duration) string {
	if d < time.Millisecond {
		return precisely(d.Truncate(time.Microsecond))
	}
	if d < 10*time.Millisecond {
		return precisely(d.Truncate(100 * time.Microsecond))
	}
	return Length(d.Truncate(time.Millisecond))
}

// precisely formats a duration that may be much shorter than a millisecond.
func precisely(d time.Duration) string {
	if d < time.Millisecond {
		return fmt.Sprintf("%d µs", d.Round(time.Microsecond).Microseconds())
	}
	if d.Round(time.Millisecond) >= time.Second {
		return Length(d)
	}
	return fmt.Sprintf("%.3g ms", d.Seconds()*1000)
}

// byNumber returns singular if things has exactly one element, and plural otherwise.
func byNumber[T any](things []T, singular, plural string) string {
	if len(things) == 1 {
		return singular
	}
	return plural
}

// Shortened collapses text into a single line and truncates it to about limit characters.
func Shortened(text string, limit int) string {
	return names.Truncate(strings.Join(strings.Fields(text), " "), limit)
}

// shortValue is like Shortened for text that contains a user's value, whose spaces are significant.
func shortValue(text string, limit int) string {
	return names.Truncate(names.EscapeControls(names.EscapeBinary(text), ""), limit)
}

func (n *narrator) name(id node.ID) string { return n.Hosts.Of(id) }

func (n *narrator) list(machines []node.ID) string {
	var all []string
	for _, id := range machines {
		all = append(all, n.name(id))
	}
	return names.Join(all, "and")
}
