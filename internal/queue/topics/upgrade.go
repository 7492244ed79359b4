package topics

import (
	"crypto/sha256"
	"fmt"
)

// All servers must return the same response to a command. That includes a server that is replaying
// a log from release 0.3. A machine therefore keeps the behaviour and snapshot format of that
// release until it applies an Upgrade command from the log.

// Upgrade enables the features added after release 0.3: topic IDs, the full set of Kafka's topic
// settings, and compaction. Until it is applied, commands must not set fields tagged "added", and
// the commands listed after Upgrade in kinds must not be used. Upgrade is idempotent.
type Upgrade struct {
	Time int64 // server's wall-clock time, in Unix milliseconds
}

func (c Upgrade) apply(m *Machine) Code {
	if m.Upgraded {
		return noError
	}
	m.Upgraded = true
	m.setWallClock(c.Time)
	for _, t := range m.Topics {
		t.ID = m.newTopicID(t.Name)
	}
	return noError
}

// topicIDBytes is the length of a topic ID, which is sent as a UUID on the wire.
const topicIDBytes = 16

// newTopicID returns an ID that distinguishes a topic from earlier topics with the same name
// (KIP-516). Kafka generates the ID at random, but we must be deterministic: the counter makes it
// unique within the cluster, and the timestamp makes it unique across clusters.
func (m *Machine) newTopicID(name string) string {
	m.Counter++
	hash := sha256.Sum256(fmt.Append(nil, m.Counter, m.timestamp(), " ", name))
	hash[0] &= 0x7f // avoid a leading hyphen in Base64, which Kafka's tools would parse as a flag
	return string(hash[:topicIDBytes])
}

// rulesOfRelease03 lists the topic settings that are accepted before Upgrade.
var rulesOfRelease03 = []rule{
	{name: "cleanup.policy", accepts: oneOf("delete")},
	{name: "compression.type", accepts: compressionType},
	{name: "delete.retention.ms", accepts: longFrom(0)},
	{name: "file.delete.delay.ms", accepts: longFrom(0)},
	{name: "flush.messages", accepts: longFrom(1)},
	{name: "flush.ms", accepts: longFrom(0)},
	{name: "max.message.bytes", accepts: between(0, MaxBatchBytes)},
	{name: "message.timestamp.type", accepts: timestampType},
	{name: "min.insync.replicas", accepts: intFrom(1)},
	{name: "preallocate", accepts: oneOf("true", "false")},
	{name: "retention.bytes", accepts: longFrom(-1)},
	{name: "retention.ms", accepts: longFrom(-1)},
	{name: "segment.bytes", accepts: intFrom(14)},
	{name: "segment.ms", accepts: longFrom(1)},
	{name: "unclean.leader.election.enable", accepts: oneOf("true", "false")},
}

// checkSettings validates topic settings. Until the machine has applied an Upgrade command, it
// accepts only the settings that release 0.3 supports.
func (m *Machine) checkSettings(s Settings) Status {
	if m.Upgraded {
		return s.check()
	}
	status := s.checkEach(rulesOfRelease03)
	if status.failed() && !s.check().failed() {
		status.Message = "these settings need release 0.4 on every server; upgrade the others"
	}
	return status
}
