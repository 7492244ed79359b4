package mqstory

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// The tests in package mqtest exercise the decoders with real clients.

func TestLongReportKeepsUnusualMessages(t *testing.T) {
	var s Story
	for i := range 100 {
		for _, step := range []Step{Published, Delivered, Acknowledged} {
			s.Add(Event{Step: step, Body: fmt.Sprint(i), Lost: i == 77 && step == Acknowledged})
		}
	}
	s.Fault("broker restarted")
	assert.Equal(t, "77 published, delivered, acknowledgement lost, (broker restarted)\n99 other messages are not shown", s.String())
	assert.Equal(t, "`{\"id\":1}` never reached the broker", s.Line(`{"id":1}`))
}

// FuzzDecoders splits its input at each "|", and passes the pieces to the decoders alternately
// as client and server traffic.
func FuzzDecoders(f *testing.F) {
	f.Add("AMQP\x00\x00\x09\x01\x01\x00\x01\x00\x00\x00\x04\x00\x14\x00\x0a\xce|\x02\x00\x01\x00\x00\x00\x00\xce")
	f.Add("\x32\x06\x00\x01t\x00\x01x|\x40\x02\x00\x01")
	f.Add("\x00\x00\x00\x22\x00\x08\x00\x00\x00\x00\x00\x01\x00\x00\x00\x01g\x00\x00\x00\x00" + strings.Repeat("\x00", 17) +
		"|\x00\x00\x00\x15\x00\x00\x00\x01\x00\x00\x00\x01\x00\x01t\x00\x00\x00\x01\x00\x00\x00\x00\x00\x07")
	f.Fuzz(func(t *testing.T, text string) {
		for _, d := range []Decoder{AMQP(), MQTT(), Kafka()} {
			var s Story
			for i, part := range strings.Split(text, "|") {
				for data, n := []byte(part), 1; n > 0; data = data[n:] {
					var events []Event
					n, events = d.Next(i%2 == 0, data)
					for _, e := range append(events, d.End()...) {
						s.Add(e)
					}
				}
			}
			assert.NotContains(t, s.String(), "\x1b")
		}
	})
}
