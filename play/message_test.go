package play

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/draw/recording"
)

// sentLast returns the last event that sends a message of the named type, ignoring heartbeats. It searches
// only the first chunk of the run's recording.
func sentLast(t *testing.T, link, name string) (last recording.Event) {
	for _, e := range recordLink(t, link).Detail(1, recording.ChunkEvents).Events {
		if e.Kind == "sent" && e.Name == name && !e.Beat {
			last = e
		}
	}
	require.NotZero(t, last.ID, name)
	return last
}

func TestMessagesShowLabelsAndFields(t *testing.T) {
	const request = "/1?v=8&faults=request,at=400ms,from=C1,to=S1"
	for _, c := range []struct{ protocol, name, label, fields string }{
		{"paxos", "Accept", "1.1: x←1", "Ballot: 1.1\nFirst: 1\nRequests: [x←1]\n"},
		{"paxos", "Prepare", "1.1", "Ballot: 1.1\n"},
		{"raft", "AppendEntries", "", "Entries: [term 1 x←1]\n"},
		{"raft", "Request", "", "Command: x←1\n"},
	} {
		link := "sandbox/" + c.protocol + request
		e := sentLast(t, link, c.name)
		assert.Equal(t, c.label, e.Label)
		answer, err := (&Engine{}).Call("fields", fmt.Appendf(nil, `{"link":%q,"at":%d,"id":%d}`, link, e.At, e.ID))
		require.NoError(t, err)
		var fields string
		require.NoError(t, json.Unmarshal(answer, &fields))
		assert.Contains(t, fields, c.fields)
	}
}

func TestStepModeMessagesShowLabelsAndFields(t *testing.T) {
	steps, err := (&Engine{}).stepsOf("step/chosen-value-stands/11")
	require.NoError(t, err)
	fields := make(map[string]string)
	for _, m := range steps.View.Messages {
		fields[m.Type+" "+m.Label] = m.Fields
	}
	assert.Equal(t, "Number: 1.2\nAccepted: 1.1=A\n", fields["Promise 1.2 (1.1=A)"])
	assert.Equal(t, "Proposal: 1.1=A\n", fields["Accept 1.1=A"])
}

// MQTT 5.0 §4.4 allows a message to be retransmitted only after a reconnection.
func TestMQTTRetransmitsOnlyAfterReconnect(t *testing.T) {
	for _, c := range []struct{ client, lost, qos, repeated string }{
		{"C1", "PUBLISH", "1", "PUBLISH (DUP)"}, {"C1", "PUBACK", "1", "PUBLISH (DUP)"}, {"C2", "PUBREC", "2", "PUBLISH (DUP)"},
		{"C1", "PUBREL", "2", "PUBREL"}, {"C2", "PUBCOMP", "2", "PUBREL"},
	} {
		link := fmt.Sprintf("mqtt-playground/mqtt/1?v=8&faults=action,at=1s,target=%s,do=lose+%s;action,at=1.1s,target=C1,do=publish+%s", c.client, c.lost, c.qos)
		var packets []string
		for _, s := range recordLink(t, link).Steps() {
			if s.Label != "" && (s.From() == c.client || s.To() == c.client) {
				packets = append(packets, s.Label)
			}
		}
		assert.Contains(t, fmt.Sprint(packets), c.lost+" new connection "+c.repeated)
	}
}

func TestMenuGroupsScenariosBySubject(t *testing.T) {
	subjects, titles := make(map[string]string), make(map[string]bool)
	for _, s := range catalogue().Scenarios {
		subjects[s.Name] = s.Subject
		assert.False(t, titles[s.Title], "duplicate title in the menu: %s", s.Title)
		titles[s.Title] = true
	}
	for _, name := range []string{"sandbox", "sandbox-single", "swarm", "duels", "stale-lease"} {
		assert.Equal(t, "consensus", subjects[name], name)
	}
	for _, name := range []string{"queue-sandbox", "queue-poison", "queue-swarm", "log-groups", "insync-swarm", "mqtt-swarm", "late-commit"} {
		assert.Equal(t, "queues", subjects[name], name)
	}
}
