package slide

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"quorumlab/internal/narrative/sequence"
	"quorumlab/node"
	"quorumlab/sim"
)

// checkLogs compares the logs at both ends of each panel with the servers' logs.
func (k *checker) checkLogs() {
	for _, p := range k.panels {
		for _, at := range p.Points {
			// A panel's first messages may be sent by the last handler call of the previous slide.
			if at.Call >= 0 && (at.Call < p.Before.Next-1 || at.Call >= p.After.Next) {
				k.fail("log", "call %d is not between the logs, which precede the calls %d and %d", at.Call, p.Before.Next, p.After.Next)
			}
		}
		for _, logs := range logsOf(p.Panel) {
			for _, lane := range p.Lanes {
				k.checkLog(logs, lane.Machine)
			}
		}
	}
}

func (k *checker) checkLog(logs sequence.Logs, id node.ID) {
	log := k.logs[int(logs.Sampled[id])][id]
	if logs.Cells[id] != nil && logs.Last[id] != log.status.Last {
		k.fail("log", "before call %d, the log of server %d ends at %d, want %d", logs.Next, id, logs.Last[id], log.status.Last)
	}
	for column, index := range logs.Indexes {
		var got, want sequence.Cell
		if cells := logs.Cells[id]; cells != nil {
			got = cells[column]
		}
		switch entry := log.entries[index]; {
		case index < log.status.First && index <= log.status.Committed:
			want = sequence.Cell{Compacted: true, Committed: true}
			k.count("compacted entries")
		case entry != node.LogEntry{}:
			want = sequence.Cell{
				Term:      cmp.Or(entry.TermName, fmt.Sprint(entry.Term)),
				Command:   cmp.Or(entry.Name, entry.Text),
				Committed: index <= log.status.Committed,
				TermRank:  got.TermRank, // see checkTermRanks
			}
			if entry.Command != "" {
				want.Command = k.describe([]byte(entry.Command))
			}
			if entry.Term == 0 && entry.TermName != "" {
				want.Term = "learned"
			}
			if entry.Command == "" && entry.Name != "" && entry.Name != "no-op" {
				k.count("membership entries")
			}
			k.count("log entries")
		}
		if got != want {
			k.fail("log", "before call %d, index %d of server %d is drawn as %+v, want %+v", logs.Next, index, id, got, want)
		}
	}
}

// checkLifelines checks the roles, crashes, pauses and isolation of every server.
func (k *checker) checkLifelines() {
	for i, p := range k.panels {
		for _, lane := range p.Lanes {
			if k.isServer(lane.Machine) {
				k.checkLifeline(p, lane, k.breaksOf(i))
			}
		}
		for _, at := range p.Points {
			k.checkMark(at)
		}
		for _, c := range p.Columns {
			k.checkPartition(p, c)
		}
	}
}

func (k *checker) checkMark(at *sequence.Point) {
	if at.Call >= 0 && k.isServer(at.Machine) {
		if want := k.conditionAfter(at.Machine, int(at.Call)); at.After != want {
			k.fail("lifeline", "after call %d, server %d is drawn as %+v, want %+v", at.Call, at.Machine, at.After, want)
		}
	}
	switch event := (machineAt{at.Machine, at.At}); {
	case at.Mark == sequence.Crash && !k.crashes[event],
		at.Mark == sequence.Restart && !k.boots[event],
		at.Mark == sequence.Timeout && k.calls[at.Call].kind != sim.Expired:
		k.fail("lifeline", "mark %d on machine %d at %v never happened", at.Mark, at.Machine, at.At)
	}
}

// checkLifeline checks that a lifeline shows only real conditions, in their real order, and that it
// omits conditions only within a break in the time axis.
func (k *checker) checkLifeline(p *panel, lane sequence.Lane, breaks []timeBreak) {
	var drawn []sequence.Condition
	for _, s := range p.stretches(lane) {
		drawn = append(drawn, s.Condition)
		for name, shown := range map[string]bool{"crashes": s.Down, "pauses": s.Paused, "isolations": s.Isolated} {
			if shown {
				k.count(name)
			}
		}
	}
	first, end := int(p.Before.Next), int(p.After.Next)
	allowed := []sequence.Condition{k.conditionAfter(lane.Machine, first-2)}
	var required []sequence.Condition
	changes := k.changes[lane.Machine]
	for i, c := range changes {
		if first-1 <= c.next && c.next <= end+1 {
			allowed = append(allowed, c.Condition)
		}
		inPanel := first < c.next && c.next < end || c.inCall && first < c.next && c.next == end
		instant := i+1 < len(changes) && changes[i+1].at == c.at
		skipped := slices.ContainsFunc(breaks, func(b timeBreak) bool { return b.start <= c.at && c.at <= b.end })
		if inPanel && !instant && !skipped {
			required = append(required, c.Condition)
		}
	}
	if !isSubsequence(drawn, allowed) || !isSubsequence(slices.Compact(required), drawn) {
		k.fail("lifeline", "server %d is drawn as %v, want at least %v and at most %v", lane.Machine, drawn, required, allowed)
	}
}

func isSubsequence[T comparable](part, whole []T) bool {
	for _, x := range whole {
		if len(part) > 0 && part[0] == x {
			part = part[1:]
		}
	}
	return len(part) == 0
}

var (
	serverName   = regexp.MustCompile(`S(\d)`)
	isolatesText = regexp.MustCompile(`^Partition(?:ed)? isolates (.*)$`)
	oneWayText   = regexp.MustCompile(`^Partition(?:ed)? (.*) cannot send to (.*)$`)
	splitText    = regexp.MustCompile(`^Partition(?:ed)? splits (.*) from (.*)$`)
	linkText     = regexp.MustCompile(`S(\d)([–→])S(\d)`)
	countText    = regexp.MustCompile(`^Partition(?:ed)? cuts (\d+) of \d+ links$`)
)

func serversIn(text string) (ids []node.ID) {
	for _, match := range serverName.FindAllStringSubmatch(text, -1) {
		ids = append(ids, node.ID(match[1][0]-'0'))
	}
	return ids
}

// checkPartition parses the label of a partition, and compares it with the links that were cut
// between the panel's lanes.
func (k *checker) checkPartition(p *panel, c *sequence.Column) {
	text := textOf(c.Top)
	if !strings.HasPrefix(text, "Partition") {
		return
	}
	k.count("partitions")
	hasLane := func(id node.ID) bool {
		return slices.ContainsFunc(p.Lanes, func(lane sequence.Lane) bool { return lane.Machine == id })
	}
	said := make(map[[2]node.ID]bool)
	cut := func(senders, receivers []node.ID, bothWays bool) {
		for _, from := range senders {
			for _, to := range receivers {
				said[[2]node.ID{from, to}] = true
				if bothWays {
					said[[2]node.ID{to, from}] = true
				}
			}
		}
	}
	if match := isolatesText.FindStringSubmatch(text); match != nil {
		side := serversIn(match[1])
		for id := node.ID(1); k.isServer(id); id++ {
			if hasLane(id) && !slices.Contains(side, id) {
				cut(side, []node.ID{id}, true)
			}
		}
	}
	if match := oneWayText.FindStringSubmatch(text); match != nil {
		cut(serversIn(match[1]), serversIn(match[2]), false)
	}
	if match := splitText.FindStringSubmatch(text); match != nil {
		cut(serversIn(match[1]), serversIn(match[2]), true)
	}
	for _, match := range linkText.FindAllStringSubmatch(text, -1) {
		cut(serversIn("S"+match[1]), serversIn("S"+match[3]), match[2] == "–")
	}
	// The label may describe the links just before the column's time or at that time.
	var candidates []map[[2]node.ID]bool
	for _, real := range k.cuts {
		if real.at < c.At {
			candidates = nil
		}
		if real.at <= c.At {
			links := maps.Clone(real.links)
			maps.DeleteFunc(links, func(link [2]node.ID, _ bool) bool { return !hasLane(link[0]) || !hasLane(link[1]) })
			candidates = append(candidates, links)
		}
	}
	matches := func(real map[[2]node.ID]bool) bool {
		if match := countText.FindStringSubmatch(text); match != nil {
			pairs := make(map[[2]node.ID]bool)
			for link := range real {
				pairs[[2]node.ID{min(link[0], link[1]), max(link[0], link[1])}] = true
			}
			return match[1] == strconv.Itoa(len(pairs))
		}
		return maps.Equal(said, real)
	}
	if !slices.ContainsFunc(candidates, matches) {
		k.fail("partition", "%q at %v, but the cut links were %v", text, c.At, candidates)
	}
}
