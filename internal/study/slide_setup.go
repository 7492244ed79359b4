package study

import (
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"quorumlab/internal/text/names"
	"quorumlab/lab"
	"quorumlab/lab/queue"
	"quorumlab/lab/workload"
)

// condition is one item in a slide's setup line, such as "5 servers".
type condition struct {
	text       string
	importance importance
}

// importance ranks conditions. If the setup line is too long, the least important conditions are
// dropped first.
type importance int

const (
	runLength importance = iota
	byDefault
	decisive // user-specified settings, the client workload and the faults
)

// setupLine returns the figure's one-line summary of the setup and the number of seeds. It drops
// minor details to fit, and uses a second line only if the essential ones do not fit on one.
func (t *Table) setupLine(intervals string) string {
	const lineLength = 145
	end := strings.TrimSuffix(names.Count(t.Seeds, "seed")+", "+intervals, ", ") + "."
	all := t.conditions()
	from := func(minImportance importance) (texts []string) {
		for _, c := range all {
			if c.importance >= minImportance && c.text != "" {
				texts = append(texts, c.text)
			}
		}
		return texts
	}
	sentences := func(texts []string) string {
		return capitalised(strings.TrimPrefix(strings.Join(texts, ", ")+". "+end, ". "))
	}
	for lines := 1; lines <= 2; lines++ {
		for minImportance := runLength; minImportance <= decisive; minImportance++ {
			if text := sentences(from(minImportance)); utf8.RuneCountInString(text) <= lines*lineLength {
				return text
			}
		}
	}
	texts := from(decisive)
	for kept := len(texts) - 1; kept > 0; kept-- {
		text := sentences(append(texts[:kept:kept], "and "+names.Count(len(texts)-kept, "more setting")))
		if utf8.RuneCountInString(text) <= 2*lineLength {
			return text
		}
	}
	return end
}

// conditions returns the conditions that all positions have in common. Some may have empty text.
func (t *Table) conditions() (all []condition) {
	s := t.plan.study
	add := func(i importance, texts ...string) {
		for _, text := range texts {
			all = append(all, condition{text, i})
		}
	}
	switch {
	case len(t.Protocols) == 1:
		add(decisive, t.newCurve(0, "").Name)
	case t.plan.isQueue:
		add(decisive, t.worded("queue on ")+"each protocol")
	}
	if s.Scenario.Vary != nil {
		add(decisive, "random configurations and faults")
		return all
	}
	first := t.plan.positions[0].scenario
	set, _ := first.Changed()
	isSet := func(name string) bool {
		return slices.ContainsFunc(set, func(setting string) bool { return strings.HasPrefix(setting, name+"=") })
	}
	if isSet("servers") {
		add(decisive, t.shared(describeServers))
	} else {
		add(byDefault, t.shared(describeServers))
	}
	if faults := t.shared(t.faultsInWords); faults == withoutFaults {
		add(byDefault, faults)
	} else {
		add(decisive, faults)
	}
	said := []string{"servers", faultsName, "duration"}
	if load := t.shared(describeLoad); load != "" {
		add(decisive, load)
		said = append(said, "clients", "rate", "publish-rate")
	}
	if !isSet("consumers") {
		add(decisive, t.shared(describeConsumers))
	}
	if !isSet("work-time") {
		add(decisive, t.shared(describeWork))
	}
	for _, v := range t.variables() {
		add(decisive, v.sharedWords...)
	}
	for _, setting := range t.fixedSettings(first, said) {
		name, text, _ := strings.Cut(setting, "=")
		v := Vary(name, text)
		add(decisive, v.phrase(v.values[0]))
	}
	// Include the run length if there are faults, because availability and tail latency depend on
	// how much of the run the faults cover.
	if s.variesFaults() || t.shared(t.describeFaults) != withoutFaults {
		add(runLength, t.shared(lengthInWords))
	}
	return all
}

func describeConsumers(s lab.Scenario) string {
	if n := len(consumerLoads(s)); n > 0 {
		return names.Count(n, "consumer")
	}
	return ""
}

// describeWork describes the consumers' processing time per message. It returns "" unless all
// consumers have the same non-zero processing time.
func describeWork(s lab.Scenario) string {
	loads := consumerLoads(s)
	if len(loads) == 0 || loads[0].Think <= 0 || slices.ContainsFunc(loads, func(l lab.Load) bool { return l.Think != loads[0].Think }) {
		return ""
	}
	return durationText(milliseconds(loads[0].Think)) + " of work per message"
}

// consumerLoads returns the workloads of the clients that consume from a work queue or log.
func consumerLoads(s lab.Scenario) (loads []lab.Load) {
	if s.Workload.Name != (queue.Messaging{}).Workload().Name || s.Workload.Driver == nil {
		return nil
	}
	ctx := workload.Context{Loads: s.Clients, Now: func() time.Duration { return 0 }}
	driver, ok := s.Workload.Driver(ctx).(interface{ Configuration() queue.Messaging })
	if !ok {
		return nil
	}
	for i, role := range driver.Configuration().Roles {
		_, receives := role.(queue.Receiver)
		_, follows := role.(queue.Follower)
		if (receives || follows) && i < len(s.Clients) && !s.Clients[i].Silent() {
			loads = append(loads, s.Clients[i])
		}
	}
	return loads
}
