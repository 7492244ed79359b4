package mqjudge

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/mq"
)

// C2 uses 17 sequence numbers, so the service has forgotten number 1 by the time C1 sends it with the
// same producer ID. That response confirms nothing, so C1 must resend its message.
func TestOvertakenProducerMustResend(t *testing.T) {
	for _, resends := range []bool{false, true} {
		declare := mq.DeclareQueue{Queue: "work"}
		service := mq.New()
		service.Apply(mq.Encode(declare))
		var now time.Duration
		transcript := NewTranscript(func() time.Duration { return now })
		ask := func(client int, c mq.Command) []byte {
			now += time.Millisecond
			call := 2*int64(len(transcript.Asked)) + 1
			response := append([]byte(nil), service.Apply(mq.Encode(c))...)
			transcript.Asked = append(transcript.Asked, Asked{
				Machine: client, Session: client, Command: c, Call: call, End: call + 1, Called: now, Ended: now, Answer: response,
			})
			return response
		}
		publish := func(client, message int, sequence uint64) {
			value := fmt.Sprintf("C%d-%d", client, message)
			if _, exists := transcript.Made[value]; !exists {
				transcript.Made[value] = Making{At: now, Machine: client, Number: message}
			}
			ask(client, mq.Publish{Key: "work", Number: mq.Number{Producer: 7, Sequence: sequence}, Messages: [][]byte{[]byte(value)}})
		}
		for n := 1; n <= 17; n++ {
			publish(2, n, uint64(n))
		}
		publish(1, 1, 1)
		if resends {
			publish(1, 1, 18)
		}

		plan := mq.Publish{Key: "work", Number: mq.Number{Producer: 7}}
		evidence := Read(Case{
			Transcript: transcript, Topology: NewTopology([]mq.Command{declare}),
			Drained: true, DrainedAt: now, End: now, Plans: map[int]mq.Command{1: plan, 2: plan},
		})
		report := fmt.Sprint(evidence.Judge().Broken)
		const loss = "gave up without learning whether it was stored"
		if resends {
			require.NotContains(t, report, loss)
		} else {
			require.Contains(t, report, loss)
		}
	}
}

// The service forgets a producer after an idle day. The producer must then resend its message with a
// new number, and report nothing but the confirmation.
func TestForgottenProducerMayRenumber(t *testing.T) {
	declare := mq.DeclareQueue{Queue: "work"}
	service := mq.New()
	service.Apply(service.Stamp(mq.Encode(declare), 1, 0))
	var now time.Duration
	transcript := NewTranscript(func() time.Duration { return now })
	publish := func(message int, sequence uint64) error {
		now += time.Millisecond
		value := fmt.Sprint("C1-", message)
		if _, exists := transcript.Made[value]; !exists {
			transcript.Made[value] = Making{At: now, Machine: 1, Number: message}
		}
		c := mq.Publish{Key: "work", Number: mq.Number{Producer: 7, Sequence: sequence}, Messages: [][]byte{[]byte(value)}}
		response := service.Apply(service.Stamp(mq.Encode(c), 1, now))
		index := len(transcript.Asked)
		call := 2*int64(index) + 1
		transcript.Asked = append(transcript.Asked, Asked{
			Machine: 1, Session: 1, Command: c, Call: call, End: call + 1, Called: now, Ended: now, Answer: response,
		})
		_, err := c.Result(response)
		if err == nil {
			confirmed := Confirmed{c.Number, c.Messages, mq.Confirmation{Copies: 1}}
			transcript.Told = append(transcript.Told, Told{Machine: 1, At: now, Answer: index, What: confirmed})
		}
		return err
	}
	require.NoError(t, publish(1, 1))
	now += mq.ProducerExpiry
	require.ErrorIs(t, publish(2, 2), mq.ErrSequenceGap)
	require.NoError(t, publish(2, 1))

	evidence := Read(Case{
		Transcript: transcript, Topology: NewTopology([]mq.Command{declare}), End: now, Tell: []int{1},
		Plans: map[int]mq.Command{1: mq.Publish{Key: "work", Number: mq.Number{Producer: 7}}},
	})
	require.Empty(t, evidence.Judge().Broken)
}
