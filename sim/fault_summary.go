package sim

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/text/explain"
	"quorumlab/node"
)

func init() {
	explain.Fault = summarise
	explain.ResolveLinks = resolveLinkFault
	explain.KeepsLinksUp = keepsLinksUp
}

func keepsLinksUp(fault any) bool {
	_, onlyDelays := fault.(SlowNetwork)
	traits := TraitsOf(fault.(Fault))
	return onlyDelays || traits.ByType || traits.Duplicates
}

// summarise describes a fault for a sequence diagram, which shows the fault's time span itself.
func summarise(fault any, purposes [node.Purposes]string) (title, label string) {
	title = fault.(Fault).Label()
	switch f := fault.(type) {
	case Filter:
		return f.summarise(purposes)
	case OneMessage:
		f.Types = typesFor(f.Types, purposes)
		label = f.Label()
		if f.Nth <= 1 {
			label = "next " + label
		}
		return fmt.Sprintf("one %s message", f.Is), label
	case Disturbance:
		label = title
		switch rates := f.rates(); len(rates) {
		case 1:
			title, label = rates[0], rates[0]
		case 2: // more would not fit
			label = strings.ReplaceAll(strings.Join(rates, ", "), " message", "")
		}
		return title, label + linksSuffix(f.Target)
	case Bandwidth:
		return title, title + linksSuffix(f.Target)
	case Wipe:
		return "disk wipe", fmt.Sprintf("disk wiped on %s", f.Target)
	case Echo:
		return title, title + delaySuffix(f.Delay) + linksSuffix(f.Target)
	case SlowNetwork:
		return title, title + delaySuffix(f.Latency) + linksSuffix(f.Target)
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

// rates returns a label such as "20% message loss" for each rate that is set.
func (f Disturbance) rates() (rates []string) {
	add := func(name string, probability float64) {
		if probability > 0 {
			rates = append(rates, fmt.Sprintf("%.3g%% message %s", 100*probability, name))
		}
	}
	add("loss", f.Loss)
	add("duplication", f.Duplication)
	add("reordering", f.Reordering)
	add("corruption", f.Corruption)
	return rates
}

// delaySuffix returns a suffix such as " (+5ms)". A random distribution is too long for a label.
func delaySuffix(d Distribution) string {
	if delay := time.Duration(d.body.a); delay > 0 && d == Constant(delay) {
		return fmt.Sprintf(" (+%v)", delay)
	}
	return ""
}

// linksSuffix returns a suffix such as " on links of S2", or "" if a fault affects all servers.
func linksSuffix(t Target) string {
	if t == "" || t == All {
		return ""
	}
	return " on links of " + string(t)
}

// resolveLinkFault implements [explain.ResolveLinks].
func resolveLinkFault(world, fault any) any {
	senders, receivers, both := world.(*World).linkEnds(fault.(Fault))
	named := func(t Target, ids []node.ID) Target {
		if t == "" || t == All || len(ids) == 0 {
			return t
		}
		return Machines(slices.Compact(slices.Sorted(slices.Values(ids)))...)
	}
	switch f := fault.(type) {
	case Disturbance:
		f.Target = named(f.Target, both)
		return f
	case SlowNetwork:
		f.Target = named(f.Target, both)
		return f
	case Bandwidth:
		f.Target = named(f.Target, both)
		return f
	case Echo:
		f.Target = named(f.Target, both)
		return f
	case Filter:
		f.From, f.To = named(f.From, senders), named(f.To, receivers)
		return f
	case OneMessage:
		f.From, f.To = named(f.From, senders), named(f.To, receivers)
		return f
	case Clog:
		f.From, f.To = named(f.From, senders), named(f.To, receivers)
		return f
	}
	return nil
}

// linkEnds returns the machines that an active fault selects as senders, as receivers, and as both
// ends of a link.
func (w *World) linkEnds(f Fault) (senders, receivers, both []node.ID) {
	for _, a := range w.active {
		if a.effect.link == nil || a.fault != f {
			continue
		}
		for _, from := range w.machines {
			for _, to := range w.machines[:len(from.links)] {
				var c linkCondition
				a.effect.link(from, to, &c)
				if reflect.ValueOf(c).IsZero() {
					continue
				}
				senders, receivers = append(senders, from.id), append(receivers, to.id)
				if from == to {
					both = append(both, from.id)
				}
			}
		}
	}
	return senders, receivers, both
}
