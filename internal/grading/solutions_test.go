package grading_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// exercisesDir contains the exercises, the forwarding packages and the reference solutions.
const exercisesDir = "../../docs/exercises"

// solutionOf returns the source of an exercise's reference solution.
func solutionOf(t *testing.T, exercise string) string {
	path := filepath.Join(exercisesDir, "grading", exercise, "solution", exercise+".go")
	if fillings[exercise] != nil {
		path = filepath.Join(exercisesDir, exercise, exercise+".go")
	}
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	if fillings[exercise] != nil && !strings.Contains(string(text), "// GAP") {
		t.Skipf("the exercise %s has been solved in this checkout", exercise)
	}
	return strings.NewReplacer(fillings[exercise]...).Replace(string(text))
}

// edited applies edits, which are pairs of old and new strings, to text.
func edited(t *testing.T, text string, edits ...string) string {
	for i := 0; i < len(edits); i += 2 {
		require.Equal(t, 1, strings.Count(text, edits[i]), "%q", edits[i])
		text = strings.Replace(text, edits[i], edits[i+1], 1)
	}
	return text
}

// fillings contains the edits that solve each small exercise, as pairs of old and new strings.
var fillings = map[string][]string{
	"acceptor": {
		"// GAP 1", `if m.Number < a.promised {
			a.send(from, synod.Nack{Number: m.Number, Promised: a.promised})
			return
		}
		a.promised = m.Number
		a.persist(a.promised, a.accepted)
		a.sendWhenDurable(from, synod.Promise{Number: m.Number, Accepted: a.accepted})`,
		"// GAP 2", `if m.Proposal.Number < a.promised {
			a.send(from, synod.Nack{Number: m.Proposal.Number, Promised: a.promised})
			return
		}
		a.promised = m.Proposal.Number
		a.accepted = m.Proposal
		a.persist(a.promised, a.accepted)
		a.sendWhenDurable(from, synod.Accepted{Proposal: m.Proposal})`,
		"a.promised, a.accepted = promised, accepted", "a.promised = promised\na.accepted = accepted",
	},
	"commit": {
		"// GAP", `for n := l.Last; n > l.Commit; n-- {
			holders := 0
			for _, match := range l.Match {
				if match >= n {
					holders++
				}
			}
			if holders > len(l.Match)/2 && l.TermOf(n) == l.Term {
				return n
			}
		}`,
	},
	"lease": {
		`import "time"`, `import ("cmp"; "slices"; "time"; "quorumlab/mq")`,
		"// GAP 1", `for _, m := range q.messages {
			if m.leased {
				continue
			}
			m.leased = true
			m.holder = consumer
			m.until = now + q.Lease
			m.attempts++
			return Delivery{Number: m.number, Attempt: m.attempts, Body: m.body}, true
		}`,
		"// GAP 2", `i := slices.IndexFunc(q.messages, func(m *message) bool { return m.number == number })
		switch {
		case number < 1 || number > q.last || attempt < 1:
			return mq.ErrUnknownLease
		case i < 0:
			return mq.ErrSettled
		case attempt > q.messages[i].attempts:
			return mq.ErrUnknownLease
		case !q.messages[i].leased || attempt < q.messages[i].attempts:
			return mq.ErrLeaseExpired
		case q.messages[i].holder != consumer:
			return mq.ErrNotHolder
		}
		q.messages = slices.Delete(q.messages, i, i+1)`,
		"// GAP 3", `byEnd := slices.Clone(q.messages)
		slices.SortStableFunc(byEnd, func(a, b *message) int { return cmp.Compare(a.until, b.until) })
		for _, m := range byEnd {
			if !m.leased || m.until > now {
				continue
			}
			m.leased = false
			if m.attempts >= q.Limit {
				q.Dead = append(q.Dead, m.body)
				q.messages = slices.DeleteFunc(q.messages, func(other *message) bool { return other == m })
			}
		}`,
	},
}
