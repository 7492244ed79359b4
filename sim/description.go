package sim

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/text/digits"
	"quorumlab/internal/text/names"
)

// Description describes a fault in the words that figures use. The wording may change between
// releases, so use [FaultText] to save or compare faults.
type Description struct {
	Action string // such as "slow network"
	Target string // such as "the leader"; empty if the fault selects no particular machines
	Amount string // such as "5 ms"; empty if the fault has no size or probability
	Time   string // such as "from 1 s to 2 s"

	// Short is a label, such as "5 ms extra latency on links of leader". Long is a phrase for a
	// caption, such as "extra latency of 5 ms on links to and from the leader". Both include the
	// target and the amount, but not the time, which a figure usually shows on an axis.
	Short, Long string
}

// Describe returns the description of a fault. For a type in another package, Action, Short and
// Long are the fault's Label.
func Describe(f Fault) Description {
	worded, ok := f.(wordedFault)
	if !ok || reflect.TypeOf(valueOf(f)).PkgPath() != thisPackage {
		return Description{Action: f.Label(), Time: describeWindow(f.Window()), Short: f.Label(), Long: f.Label()}
	}
	w := worded.wording()
	return Description{
		Action: w.action,
		Target: w.target.words().long,
		Amount: w.amount.long,
		Time:   describeWindow(f.Window()),
		Short:  w.fill(w.short, func(p phrase) string { return p.short }),
		Long:   w.fill(cmp.Or(w.long, w.short), func(p phrase) string { return p.long }),
	}
}

// wordedFault is implemented by every fault in this package, in fault_description.go.
type wordedFault interface{ wording() wording }

// wording contains the elements of a fault's description, and the templates that combine them. A
// template refers to a field by its name in braces, and to the target's links as {on links}.
type wording struct {
	action       string
	target, peer Target
	amount       phrase
	name         string // user-specified text, such as a message type or a file name
	short        string
	long         string // if empty, it defaults to short
}

// fill expands a template, using the short or long form of each element.
func (w wording) fill(template string, form func(phrase) string) string {
	return strings.NewReplacer(
		"{action}", w.action,
		"{target}", form(w.target.words()),
		"{peer}", form(w.peer.words()),
		" {on links}", form(w.target.linkWords()),
		"{amount}", form(w.amount),
		"{name}", w.name,
	).Replace(template)
}

// phrase is an element of a description, in its short and long forms.
type phrase struct{ short, long string }

// plain returns a phrase whose two forms are the same.
func plain(text string) phrase { return phrase{text, text} }

// phrasef formats the short and long forms of the arguments separately.
func phrasef(format string, arguments ...phrase) phrase {
	var short, long []any
	for _, p := range arguments {
		short = append(short, p.short)
		long = append(long, p.long)
	}
	return phrase{fmt.Sprintf(format, short...), fmt.Sprintf(format, long...)}
}

func describeWindow(start, end time.Duration) string {
	switch {
	case start == 0 && end == 0:
		return "throughout the run"
	case end == 0:
		return "from " + digits.ExactDuration(start) + " on"
	case start == end:
		return "at " + digits.ExactDuration(start)
	}
	return "from " + digits.ExactDuration(start) + " to " + digits.ExactDuration(end)
}

var (
	rolePhrases = map[Target]phrase{
		All:            {"all servers", "all servers"},
		AnyOne:         {"1 random server", "1 random server"},
		Leader:         {"leader", "the leader"},
		Followers:      {"followers", "all followers"},
		Follower:       {"follower", "a follower"},
		Minority:       {"minority", "a minority"},
		Majority:       {"majority", "a majority"},
		LeaderMinority: {"leader's minority", "a minority that includes the leader"},
		Clients:        {"clients", "the clients"},
	}
	// randomRolePlurals lists the roles that make another random choice each time they are repeated.
	randomRolePlurals = map[Target]string{AnyOne: "servers", Follower: "followers", Minority: "minorities", Majority: "majorities"}
)

// words describes the target without its syntax. For example, "one+one" is "2 random servers".
func (t Target) words() phrase {
	counts := make(map[Target]int)
	for part := range t.Parts() {
		counts[part]++
	}
	var short, long []string
	for part := range t.Parts() {
		p := part.elementWords(counts[part])
		if !slices.Contains(long, p.long) {
			short = append(short, p.short)
			long = append(long, p.long)
		}
	}
	return phrase{names.Join(short, "and"), names.Join(long, "and")}
}

// elementWords describes an element that occurs count times in a target.
func (t Target) elementWords(count int) phrase {
	if plural, ok := randomRolePlurals[t]; ok && count > 1 {
		return plain(fmt.Sprintf("%d random %s", count, plural))
	}
	if role, ok := rolePhrases[t]; ok {
		return role
	}
	if kind, start, ok := t.reference(); ok {
		earlier := strings.ReplaceAll(kind, "-", " ") + " at " + digits.ExactDuration(start)
		return phrase{"target of " + earlier, "the servers affected by the " + earlier}
	}
	if region, ok := t.region(); ok {
		return plain("region " + region)
	}
	return plain(string(t))
}

// linkWords returns a suffix that describes the links to and from the target.
func (t Target) linkWords() phrase {
	if t == "" || t == All {
		return phrase{"", " on all links"}
	}
	machines := t.words()
	return phrase{" on links of " + machines.short, " on links to and from " + machines.long}
}

// Describe returns the distribution in words, such as "1 ms to 3 ms". The long form also names the
// shape of a skewed distribution, as in "about 1 ms (log-normal, σ 0.3)".
func (d Distribution) Describe() (short, long string) {
	p := d.words()
	return p.short, p.long
}

func (d Distribution) words() phrase {
	if d.share == 0 {
		return d.body.words()
	}
	return phrasef("%s, or %s with probability %s", d.body.words(), d.tail.words(), plain(fmt.Sprint(d.share)))
}

func (f form) words() phrase {
	a := digits.ExactDuration(time.Duration(f.a))
	withShape := func(text, shape string) phrase { return phrase{text, text + " (" + shape + ")"} }
	switch f.shape {
	case uniform:
		return plain(a + " to " + digits.ExactDuration(time.Duration(f.b)))
	case normal:
		return plain(a + " ± " + digits.ExactDuration(time.Duration(f.b)))
	case logNormal:
		return withShape("about "+a, fmt.Sprintf("log-normal, σ %g", f.b))
	case exponential:
		return withShape(a+" on average", "exponential")
	case pareto:
		return withShape(a+" or more", fmt.Sprintf("Pareto, shape %g", f.b))
	}
	return plain(a)
}

func (d Duration) words() string { return digits.ExactDuration(time.Duration(d)) }
