package sim

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"quorumlab/internal/text/explain"
	"quorumlab/node"
)

func init() { explain.Fault = summarise }

// summarise describes a fault for a sequence diagram, which shows the fault's time span itself.
func summarise(fault any, purposes [node.Purposes]string) (title, label string) {
	title = fault.(Fault).Label()
	switch f := fault.(type) {
	case Filter:
		return f.summarise(purposes)
	case OneMessage:
		f.Types = typesFor(f.Types, purposes)
		return fmt.Sprintf("one %s message", f.Is), f.Label()
	case Disturbance:
		title = cmp.Or(f.onlyRate(), title)
	case Wipe:
		return "disk wipe", fmt.Sprintf("disk wiped on %s", f.Target)
	case Echo:
		return title, title + delaySuffix(f.Delay)
	case SlowNetwork:
		return title, title + delaySuffix(f.Latency)
	case SlowCPU:
		return title, title + delaySuffix(f.PerMessage)
	case SlowDisk:
		if f.Factor != 0 {
			return title, fmt.Sprintf("%s (×%g)%s", title, f.Factor, delaySuffix(f.PerSync))
		}
		return title, title + delaySuffix(f.PerSync)
	}
	return title, title
}

func (f Filter) summarise(purposes [node.Purposes]string) (title, label string) {
	messages := cmp.Or(typesFor(f.Types, purposes), "messages")
	if f.From != "" {
		messages += " from " + f.From.phrase()
	}
	if f.To != "" {
		messages += " to " + f.To.phrase()
	}
	switch f.Drop {
	case 0:
		return "delayed messages", messages + " delayed" + delaySuffix(f.Delay)
	case 1:
		return "dropped messages", messages + " dropped"
	}
	return "dropped messages", fmt.Sprintf("%.3g%% of %s dropped", 100*f.Drop, messages)
}

// typesFor replaces the purposes in a list such as [Filter.Types] with their message types.
func typesFor(list string, purposes [node.Purposes]string) string {
	types := strings.Split(list, "+")
	for i, name := range types {
		for purpose, listed := range purposes {
			if listed != "" && name == node.Purpose(purpose).String() {
				types[i] = strings.ReplaceAll(listed, "+", ", ")
			}
		}
	}
	return strings.Join(types, ", ")
}

// onlyRate returns a label such as "20% message loss", or "" unless exactly one rate is set.
func (f Disturbance) onlyRate() string {
	var rates []string
	add := func(name string, probability float64) {
		if probability > 0 {
			rates = append(rates, fmt.Sprintf("%.3g%% message %s", 100*probability, name))
		}
	}
	add("loss", f.Loss)
	add("duplication", f.Duplication)
	add("reordering", f.Reordering)
	add("corruption", f.Corruption)
	if len(rates) != 1 {
		return ""
	}
	return rates[0]
}

// delaySuffix returns a suffix such as " (+5ms)". A random distribution is too long for a label.
func delaySuffix(d Distribution) string {
	if delay := time.Duration(d.body.a); delay > 0 && d == Constant(delay) {
		return fmt.Sprintf(" (+%v)", delay)
	}
	return ""
}
