// Package planted contains known bugs from real systems, in the form of patches to Quorumlab's
// source. They demonstrate that Quorumlab can find such bugs, without requiring the protocols to
// contain flags that enable them.
//
// A [Bug] is a unified diff with a description that states which rule the bug breaks, which system
// had it, what clients observe, and which checker must detect it. [Bug.Build] compiles the
// quorumlab command with the bug applied, using go build -overlay so that the source is not
// modified. `quorumlab bugs` uses the same technique, but compiles only the swarm, which is faster.
//
// # Patch format
//
// A patch file, NAME.patch, contains the output of `git diff` or `diff -u` for files in this
// module. The text before the diff is free-form, except for the following header lines:
//
//	Breaks:    the rule, and where it is specified
//	Seen in:   the system that had the bug
//	Clients:   what a client observes
//	Caught by: inside: Election Safety
//	Caught by: outside
//	Protocol:  raft
//	Set:       reads=lease
//	Scenario:  swarm
//
// "Caught by" names a checker: inside (invariant checks), outside (history checks) or live
// (liveness checks). For inside, it may also name an invariant. If there are multiple "Caught by"
// lines, each checker must detect the bug independently. If there are none, any checker may detect
// it.
//
// When an invariant is named, only that invariant stops a run, because a stricter invariant might
// otherwise report the same bug first. (A checker that finds multiple violations can return them as
// a joined error.) History and liveness checks run with invariant checks disabled, which would
// otherwise stop the run before any client was affected.
//
// "Protocol" lists the protocols to run. It defaults to the protocols whose packages the patch
// changes, or to all protocols if the patch changes only shared packages.
//
// "Set" pins a swarm setting, like the --set flag, for bugs that random configurations rarely
// trigger. The unpatched program is run with the same setting.
//
// "Scenario" overrides the default scenario, which is:
//
//   - duels for paxos/synod, insync-swarm for scenarios/insync, and mqtt-swarm for internal/queue/mqtt;
//   - kafka-swarm for Kafka topics and their clients;
//   - queue-swarm for the message queue, its checker and its clients;
//   - swarm for everything else.
//
// A header line with an invalid value is ignored, and the error is recorded in [Bug.Complaints].
//
// Like patch(1), the package tolerates small changes to the source. It searches for each hunk near
// its original position, allows up to two lines of context at each end to differ, and ignores
// differences in comment-only lines. If the code has moved, the patch is applied to a file with the
// same name (possibly with a new prefix), or to the only matching file in the same top-level
// directory.
package planted
