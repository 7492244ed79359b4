package lab

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/shortcut"
	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// The settings reads=local and deduplication=off disable the client safeguards in §8 of the Raft
// paper. The log stays correct, but the client history need not be linearizable.

// shortcutsIn names the settings in s that give up linearizability, or returns "" if there are none.
func shortcutsIn(s Settings) string {
	var all []string
	if s.Reads == ReadLocal {
		all = append(all, "reads=local")
	}
	if s.NoDeduplication {
		all = append(all, "deduplication=off")
	}
	return strings.Join(all, " and ")
}

// describeShortcuts returns a sentence for each of the settings that shortcutsIn names.
func describeShortcuts(s Settings) (sentences []string) {
	if s.Reads == ReadLocal {
		sentences = append(sentences, "With reads=local, any server responds to a read from its own state, which may be stale.")
	}
	if s.NoDeduplication {
		sentences = append(sentences, "With deduplication=off, the servers apply every copy of a request, including retries.")
	}
	return sentences
}

// withShortcuts returns the environment in which a server's executor follows the settings.
func withShortcuts(env node.Env, s Settings) node.Env {
	if shortcutsIn(s) == "" {
		return env
	}
	return shortcut.Env{Env: env, LocalReads: s.Reads == ReadLocal, NoDeduplication: s.NoDeduplication}
}

// validateShortcuts returns an error if the run's servers or clients would ignore these settings.
func (d *draft) validateShortcuts(p Protocol) error {
	switch settings := shortcutsIn(d.Settings); {
	case settings == "":
		return nil
	case d.Workload.Driver != nil || d.replicatesQueue():
		return fmt.Errorf("%s: not supported for queues or custom drivers; remove the setting, or choose a scenario such as steady", settings)
	case !p.is(Raft) && !p.is(Paxos):
		return names.Errorf("protocol", "the servers of %s do not support %s; choose the built-in raft or paxos, or remove the setting", p.Name, settings)
	}
	return nil
}

// noteIdleShortcuts reports a setting as ignored if the clients issued no operation that it affects.
func (r *Result) noteIdleShortcuts() {
	isRead := func(o Operation) bool { return r.commands.accessOf(o.Input) == readAccess }
	isWrite := func(o Operation) bool { return !isRead(o) }
	if r.plan.Settings.Reads == ReadLocal && !slices.ContainsFunc(r.Operations, isRead) {
		r.checks.AddIgnored("reads=local had no effect, because the clients issued no reads. Remove the setting, or add reads.")
	}
	if r.plan.Settings.NoDeduplication && !slices.ContainsFunc(r.Operations, isWrite) {
		r.checks.AddIgnored("deduplication=off had no effect, because the clients issued no writes. Remove the setting, or add writes.")
	}
}

// withRetriedWrite adds the latest retried write on the same key to the operations that prove a
// violation, if deduplication is off. The proof need not include the write that was applied twice.
func (r *Result) withRetriedWrite(proof []*Operation) []*Operation {
	if !r.plan.Settings.NoDeduplication || len(proof) == 0 {
		return proof
	}
	last := proof[len(proof)-1]
	for i := range slices.Backward(r.Operations) {
		o := &r.Operations[i]
		isEarlierWrite := o.Key == last.Key && o.Called < last.Ended && r.commands.accessOf(o.Input) != readAccess
		if !isEarlierWrite || o.Ended-o.Called <= r.plan.times.try {
			continue
		}
		if !slices.Contains(proof, o) {
			proof = append(proof, o)
			slices.SortStableFunc(proof, func(a, b *Operation) int { return cmp.Compare(a.Call, b.Call) })
		}
		break
	}
	return proof
}
