package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/text/digits"
	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// This file contains the wording of every kind of fault. See testdata/descriptions.golden for the
// resulting descriptions.

func (f Crash) wording() wording {
	return wording{action: "crash", target: f.Target, short: "{target} down", long: "{action} of {target}"}
}

func (f Pause) wording() wording {
	return wording{action: "pause", target: f.Target, short: "{target} paused", long: "{action} of {target}"}
}

func (f Wipe) wording() wording {
	return wording{
		action: "disk wipe",
		target: f.Target,
		short:  "disk wiped on {target}",
		long:   "crash and disk wipe of {target}",
	}
}

func (f SlowCPU) wording() wording {
	return wording{
		action: "slow CPU",
		target: f.Target,
		amount: f.PerMessage.words(),
		short:  "{action} on {target} (+{amount} per message)",
		long:   "each message takes {amount} of extra CPU time on {target}",
	}
}

func (f Restart) wording() wording {
	after := "after"
	if !f.After.isZero() {
		after = f.After.words().long + " after"
	}
	w := wording{
		action: "restarts",
		target: f.Target,
		amount: percent(f.Probability),
		name:   messagesOfTypes(f.Types),
		short:  "restarts of {target} after {amount} of {name}",
		long:   "crash of {target} " + after + " sending {amount} of {name}, for " + f.Length.words().long,
	}
	if f.Rest > 0 {
		w.long += ", with at least " + f.Rest.words() + " between crashes"
	}
	return w
}

func (f Downfall) wording() wording {
	fails, details := "crashes", ""
	switch f.By {
	case ByPause:
		fails = "pauses"
	case ByIsolation:
		fails = "is isolated"
		if f.Spared > 0 {
			details = " from all but " + names.Count(f.Spared, "server")
		}
		if f.Direction != BothWays {
			details += fmt.Sprintf(" (%s)", f.Direction)
		}
	}
	return wording{
		action: "failing leaders",
		amount: f.Length.words(),
		short:  "each new leader " + fails + " for {amount}",
		long:   "each new leader " + fails + details + " for {amount}, " + f.After.words().long + " after its election",
	}
}

func (f CrashPoint) wording() wording {
	w := wording{
		action: "crash point",
		target: f.Target,
		name:   f.location(),
		short:  interruptions[f.By] + " {target}",
	}
	w.long = w.short + " after {name}"
	if f.Length > 0 {
		w.long += ", for " + f.Length.words()
	}
	return w
}

func (f Partition) wording() wording {
	w := wording{action: "partition", target: f.Side, peer: f.Other}
	other := "{peer}"
	if f.Other == "" && f.Side.hasOnlyClients() {
		other = "all servers"
	} else if f.Other == "" {
		other = "the other servers"
	}
	var partial string
	switch f.Direction {
	case Outward:
		w.short, partial = "{target} cannot send", "{target} cannot send to {peer}"
		w.long = "one-way partition blocking messages from {target} to " + other
	case Inward:
		w.short, partial = "{target} cannot receive", "{target} cannot receive from {peer}"
		w.long = "one-way partition blocking messages from " + other + " to {target}"
	default:
		w.short, partial = "{target} isolated", "{target} partitioned from {peer}"
		w.long = "{target} partitioned from " + other
	}
	if f.Other != "" && !f.Other.Includes(All) { // Side can still reach some servers
		w.short = partial
	}
	return w
}

func (f Flapping) wording() wording {
	w := f.Partition.wording()
	w.action = "flapping partition"
	w.amount = plain(f.Period.words())
	w.short += " every {amount}"
	w.long += ", flapping with a period of {amount}"
	return w
}

// topologyWords explains the partition topologies whose names are not self-explanatory.
var topologyWords = map[ShapeName]string{
	Bridge:         "two halves, joined by one server",
	MajoritiesRing: "each server reaches a different majority",
	OneWay:         "between two random halves",
	PartialPairs:   "half of all server pairs are disconnected",
	QuorumLoss:     "only one follower's links work",
	Chained:        "the leader and one follower are disconnected",
}

func (f Shape) wording() wording {
	w := wording{
		action: "partition",
		name:   string(f.Name),
		short:  "{name} partition",
		long:   "{name} partition" + alsoClients(f.Clients),
	}
	if words, ok := topologyWords[f.Name]; ok {
		w.long += " (" + words + ")"
	}
	return w
}

func (f ConstrainedElection) wording() wording {
	return wording{
		action: "constrained election",
		amount: plain(f.Lag.words()),
		short:  "{action} ({amount} lag)",
		long:   "{action}" + alsoClients(f.Clients) + " with one server lagging for {amount}",
	}
}

func (f Disturbance) wording() wording {
	rates := nonZeroRates([]namedRate{
		{"loss", f.Loss}, {"duplication", f.Duplication}, {"reordering", f.Reordering}, {"corruption", f.Corruption},
	})
	w := wording{
		action: "unreliable network",
		target: f.Target,
		amount: listRates(rates),
		short:  "{amount} {on links}",
	}
	if len(rates) == 1 {
		w.action = "message " + rates[0].name
		w.amount = percent(rates[0].probability)
		w.short = "{amount} {action} {on links}"
	}
	return w
}

func (f SlowNetwork) wording() wording {
	return wording{
		action: "slow network",
		target: f.Target,
		amount: f.Latency.words(),
		short:  "{amount} extra latency {on links}",
		long:   "extra latency of {amount} {on links}",
	}
}

func (f Bandwidth) wording() wording {
	w := wording{
		action: "limited bandwidth",
		target: f.Target,
		amount: plain(digits.Bandwidth(float64(f.BytesPerSecond))),
		short:  "{amount} bandwidth {on links}",
		long:   "bandwidth limited to {amount} on each link",
	}
	if f.Target != "" && f.Target != All {
		w.long += " to and from {target}"
	}
	return w
}

func (f Clog) wording() wording {
	return wording{
		action: "clogged links",
		target: f.From,
		peer:   f.To,
		short:  "{target} to {peer} clogged",
		long:   "messages from {target} to {peer} held back",
	}
}

func (f Echo) wording() wording {
	return wording{
		action: "delayed duplicates",
		target: f.Target,
		amount: phrasef("%s of messages, %s later", percent(f.Probability), f.Delay.words()),
		short:  "{action} {on links} ({amount})",
	}
}

func (f Filter) wording() wording {
	w := wording{action: "dropped messages", target: f.From, peer: f.To, name: messagesOfTypes(f.Types)}
	messages := "{name}" + pathTemplate(f.From, f.To)
	switch {
	case f.Drop == 1:
		w.short = messages + " dropped"
	case f.Delay.isZero():
		w.amount = percent(f.Drop)
		w.short = "{amount} of " + messages + " dropped"
	case f.Drop == 0:
		w.action = "delayed messages"
		w.amount = f.Delay.words()
		w.short = messages + " delayed by {amount}"
	default:
		w.amount = phrasef("%s dropped, the rest delayed by %s", percent(f.Drop), f.Delay.words())
		w.short = messages + ": {amount}"
	}
	return w
}

func (f OneMessage) wording() wording {
	w := wording{
		action: fmt.Sprintf("one %s message", f.Is),
		target: f.From,
		peer:   f.To,
		name:   cmp.Or(strings.ReplaceAll(f.Types, "+", " or "), "message"),
	}
	w.short = "next {name}"
	if f.Nth > 1 {
		w.short = fmt.Sprintf("{name} number %d", f.Nth)
	}
	w.short += pathTemplate(f.From, f.To)
	switch f.Is {
	case Late:
		w.amount = plain(f.After.words())
		w.short += " takes {amount}"
	case Repeated:
		w.amount = plain(f.After.words())
		w.short += " repeated after {amount}"
	default:
		w.short += " lost"
	}
	return w
}

func (f Drop) wording() wording {
	w := wording{
		action: "one lost message",
		target: f.From,
		peer:   f.To,
		short:  "message from {target} to {peer} lost",
	}
	if f.Nth > 1 {
		w.long = fmt.Sprintf("%s (number %d of those in flight)", w.short, f.Nth)
	}
	return w
}

func (f BareQuorums) wording() wording {
	reached := "a bare majority"
	if f.Quorum > 0 {
		reached = names.Count(f.Quorum-1, "other server")
	}
	w := wording{
		action: "bare quorums",
		amount: percent(f.Probability),
		name:   strings.TrimSpace(listTypes(f.Types) + " broadcasts"),
		short:  "{action} for {amount} of {name}",
		long:   "{amount} of {name} reach only " + reached,
	}
	if f.Within > 0 {
		w.long += " (if sent within " + f.Within.words() + ")"
	}
	return w
}

func (f Stragglers) wording() wording {
	kind := "the same type"
	if f.AnyType {
		kind = "any type"
	}
	w := wording{
		action: "stale messages",
		amount: percent(f.Probability),
		short:  "{action} ({amount})",
		long:   "{amount} of messages arrive with an old message of " + kind,
	}
	if f.Among > 0 {
		w.long += fmt.Sprintf(" (one of the last %d)", f.Among)
	}
	if f.Limit > 0 {
		w.long += fmt.Sprintf(", up to a limit of %d", f.Limit)
	}
	return w
}

func (f ClockSkew) wording() wording {
	return wording{
		action: "clock skew",
		target: f.Target,
		amount: plain(f.By.words()),
		short:  "{action} of {amount} on {target}",
	}
}

func (f ClockDrift) wording() wording {
	return wording{
		action: "clock drift",
		target: f.Target,
		amount: percent(f.Rate),
		short:  "{action} of {amount} on {target}",
	}
}

func (f ClockJump) wording() wording {
	return wording{
		action: "clock jump",
		target: f.Target,
		amount: plain(f.By.words()),
		short:  "{action} of {amount} on {target}",
	}
}

func (f ClockStrobe) wording() wording {
	return wording{
		action: "clock strobe",
		target: f.Target,
		amount: plain(f.By.words() + " every " + f.Every.words()),
		short:  "{action} on {target} ({amount})",
		long:   "clock on {target} jumps back and forth by {amount}",
	}
}

func (f Expiry) wording() wording {
	if f.sendsRequest() {
		return Request{From: f.Target}.wording()
	}
	return wording{
		action: "early timeout",
		target: f.Target,
		name:   f.what(),
		short:  "{name} on {target} expires",
		long:   "{name} on {target} expires early",
	}
}

func (f SlowDisk) wording() wording {
	amount := phrase{fmt.Sprintf("×%g", f.factor()), fmt.Sprintf("%g times as long", f.factor())}
	switch extra := f.PerSync.words(); {
	case f.PerSync.isZero():
	case f.factor() == 1:
		amount = phrase{"+" + extra.short + " per sync", extra.long + " longer"}
	default:
		amount = phrasef("%s plus %s", amount, extra)
	}
	return wording{
		action: "slow disk",
		target: f.Target,
		amount: amount,
		short:  "{action} on {target} ({amount})",
		long:   "syncs on {target} take {amount}",
	}
}

func (f FullDisk) wording() wording {
	return wording{action: "full disk", target: f.Target, short: "{action} on {target}"}
}

func (f DiskErrors) wording() wording {
	rates := nonZeroRates([]namedRate{{"of reads", f.Read}, {"of writes", f.Write}, {"of syncs", f.Sync}})
	return wording{
		action: "disk errors",
		target: f.Target,
		amount: listRates(rates),
		short:  "{action} on {target} ({amount})",
	}
}

func (f FailedSync) wording() wording {
	return wording{
		action: "failed syncs",
		target: f.Target,
		short:  "{action} on {target}",
		long:   "syncs on {target} fail and lose their data",
	}
}

func (f LyingDisk) wording() wording {
	return wording{
		action: "lying disk",
		target: f.Target,
		short:  "{action} on {target}",
		long:   "syncs on {target} report success without writing",
	}
}

func (f LostWrite) wording() wording {
	return wording{
		action: "lost writes",
		target: f.Target,
		amount: percent(f.Probability),
		short:  "{action} on {target} ({amount})",
		long:   "{action} to {amount} of sectors on {target}" + onlySettled(f.Settled),
	}
}

func (f MisdirectedWrite) wording() wording {
	return wording{
		action: "misdirected writes",
		target: f.Target,
		amount: percent(f.Probability),
		short:  "{action} on {target} ({amount})",
		long:   "{action} to {amount} of sectors on {target}" + onlySettled(f.Settled),
	}
}

func (f StaleFile) wording() wording {
	return wording{
		action: "stale file",
		target: f.Target,
		name:   f.File,
		short:  "{action} on {target}",
		long:   "updates to file {name} on {target} are silently lost",
	}
}

func (f BitRot) wording() wording {
	file := ""
	if f.File != "" {
		file = " in file {name}"
	}
	return wording{
		action: "bit rot",
		target: f.Target,
		name:   f.File,
		short:  "{action} on {target}",
		long:   "{action}" + file + " on {target}" + onlySettled(f.Settled),
	}
}

func (f Heal) wording() wording {
	return wording{action: "heal", target: f.Target, short: "{target} healed"}
}

func (f Recovery) wording() wording {
	w := wording{
		action: "recovery",
		target: f.Target,
		peer:   f.To,
		name:   string(f.Of),
		short:  "{name} repaired on {target}",
	}
	switch {
	case f.Of == PartPower:
		w.short = "recovery of {target}" // a paused machine resumes, and a running machine is unaffected
	case f.To != "":
		w.short = "{target}→{peer} healed"
		w.long = "links from {target} to {peer} restored"
	}
	return w
}

func (f Request) wording() wording {
	return wording{
		action: "request",
		target: f.From,
		peer:   f.To,
		short:  "{target} sends a request" + pathTemplate("", f.To),
	}
}

func (f Action) wording() wording {
	return wording{
		action: "action",
		target: f.Target,
		name:   strings.ReplaceAll(f.Do, "+", " "),
		short:  "{target}: {name}",
	}
}

func (f Transfer) wording() wording {
	return wording{
		action: "leadership transfer",
		target: f.Target,
		short:  "transfer to {target}",
		long:   "{action} to {target}",
	}
}

func (f Membership) wording() wording {
	return wording{
		action: "membership change",
		target: f.Members,
		short:  "members {target}",
		long:   "{action} to {target}",
	}
}

func (Added) wording() wording { return wording{action: "added faults", short: "{action}"} }

// pathTemplate returns a template suffix for the sender and receiver of a message, omitting any
// that is empty.
func pathTemplate(from, to Target) (template string) {
	if from != "" {
		template += " from {target}"
	}
	if to != "" {
		template += " to {peer}"
	}
	return template
}

// listTypes formats a list such as [Filter.Types].
func listTypes(types string) string { return strings.ReplaceAll(types, "+", ", ") }

// messagesOfTypes returns a noun phrase for the messages that a list such as [Filter.Types]
// selects. Unlike a message type, a purpose such as "replicate" is not a noun on its own.
func messagesOfTypes(types string) string {
	for purpose := range node.Purpose(node.Purposes) {
		if slices.Contains(strings.Split(types, "+"), purpose.String()) {
			return listTypes(types) + " messages"
		}
	}
	return cmp.Or(listTypes(types), "messages")
}

func percent(fraction float64) phrase { return plain(digits.Percent(fraction)) }

// namedRate is one of the probabilities of a fault that has multiple effects.
type namedRate struct {
	name        string
	probability float64
}

// nonZeroRates returns the rates that are set, or the first rate if none is set.
func nonZeroRates(all []namedRate) []namedRate {
	set := slices.DeleteFunc(slices.Clone(all), func(r namedRate) bool { return r.probability == 0 })
	if len(set) == 0 {
		return all[:1]
	}
	return set
}

func listRates(rates []namedRate) phrase {
	var texts []string
	for _, r := range rates {
		texts = append(texts, digits.Percent(r.probability)+" "+r.name)
	}
	return phrase{strings.Join(texts, ", "), names.Join(texts, "and")}
}
