package lab

import (
	"fmt"
	"strings"

	"quorumlab/internal/consensus/shortcut"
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

// The invariants of the built-in protocols that concern reads.
const (
	readsWaitInvariant  = "Reads Wait for a Round That Began After Them"
	freshReadsInvariant = "Reads See What Was Carried Out Before Them"
)

// bypassesInvariant reports whether the settings let servers respond to reads that the named invariant does
// not examine, and that need not satisfy it.
func bypassesInvariant(s Settings, name string) bool {
	switch name {
	case readsWaitInvariant:
		return s.Reads == ReadLocal || s.Reads == ReadLease
	case freshReadsInvariant:
		return s.Reads == ReadLocal
	}
	return false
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
		err := fmt.Errorf("%s: not supported for queues or custom drivers; remove the setting, or choose a scenario such as steady", settings)
		if d.Settings.NoDeduplication {
			return withCounterpart(err, "deduplication", d.service(), d.accepts)
		}
		return err
	case !p.is(Raft) && !p.is(Paxos):
		return names.Errorf("protocol", "the servers of %s do not support %s; choose the built-in raft or paxos, or remove the setting", p.Name, settings)
	}
	return nil
}
