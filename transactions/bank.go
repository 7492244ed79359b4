package transactions

import (
	"fmt"
	"math/big"
	"slices"
	"strconv"

	"quorumlab/internal/checkers/position"
	"quorumlab/linearizability"
)

// CheckBank checks a bank workload, in which clients transfer money between accounts and read all
// of the balances. Every read must return the same total, and no balance may be negative. If total
// is nil, the expected total is the most common total among the reads. Anomalies are named as in
// Jepsen's bank test. The history should contain only Read steps; if there is no successful read,
// the verdict is unknown.
func CheckBank(h History, total *int64) (Report, error) {
	x := &index{h: h}
	report := Report{Verdict: linearizability.VerdictOK, Level: Level{name: "a bank with a constant total"}, history: h}
	totals, reads := make(map[string]int), make(map[int]string) // totals are decimal strings, so that they cannot overflow
	expected := ""
	var first []Step // steps of the first read, which define the expected accounts
	for t := range h {
		if err := h[t].validate(); err != nil {
			return report, position.Errorf("%v: %w", position.Transaction(t), err)
		}
		steps := h[t].Steps
		if h[t].Outcome != linearizability.OutcomeOK || len(steps) == 0 {
			continue
		}
		if first == nil {
			first = steps
		}
		if len(steps) != len(first) {
			x.report("unexpected-key", fmt.Sprintf("T1 read %s, but the first read returned %d", count(len(steps), "account"), len(first)), int32(t))
			continue
		}
		sum, complete := new(big.Int), true
		for i, s := range steps {
			if s.Key != first[i].Key && !slices.ContainsFunc(first, func(other Step) bool { return other.Key == s.Key }) {
				x.report("unexpected-key", fmt.Sprintf("T1 read account %s, which the first read did not return", s.Key), int32(t))
			}
			if len(s.Seen) == 0 {
				x.report("nil-balance", fmt.Sprintf("T1 read no balance for account %s", s.Key), int32(t))
				complete = false
				continue
			}
			balance, err := strconv.ParseInt(s.Seen[0], 10, 64)
			if err != nil {
				return report, position.Errorf("%v: balance: %s for account %s is not an integer", position.Transaction(t), s.Seen[0], s.Key)
			}
			if balance < 0 {
				x.report("negative-value", fmt.Sprintf("T1 read a negative balance for account %s: %d", s.Key, balance), int32(t))
			}
			sum.Add(sum, big.NewInt(balance))
		}
		if complete {
			reads[t] = sum.String()
			totals[reads[t]]++
			if totals[reads[t]] > totals[expected] {
				expected = reads[t]
			}
		}
	}
	if total != nil {
		expected = strconv.FormatInt(*total, 10)
	}
	for t := range h {
		if sum, complete := reads[t]; complete && sum != expected {
			x.report("wrong-total", fmt.Sprintf("T1 read a total of %s instead of %s", sum, expected), int32(t))
		}
	}
	report.Anomalies = x.anomalies
	if len(x.anomalies) > 0 {
		report.Verdict = linearizability.VerdictViolation
	} else if first == nil {
		report.Verdict, report.unread = linearizability.VerdictUnknown, true
	}
	return report, nil
}
