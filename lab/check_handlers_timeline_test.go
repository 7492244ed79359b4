package lab

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// The handler buffers each message, and discards the buffer long after the first job has ended.
func TestTimelineShowsLateWriteThatLostMessage(t *testing.T) {
	handler := func(job *Job) {
		rows := append(strings.Fields(job.Get("buffer")), job.Text)
		job.Set("buffer", strings.Join(rows, " "))
		if len(rows) == 30 {
			job.Effect("insert")
			job.Delete("buffer")
		}
		job.Acknowledge()
	}
	s := Queues{"q": {}}.Scenario(Producer{Queue: "q", Rate: 5}, Consumer{Queue: "q"}.Handle(handler))
	s.Expect = []Expectation{ExactlyOnce("q", "insert")}
	assert.Regexp(t, `(?s)"C1-1" never produced it.*set "buffer" to "C1-1".*handling "C1-30", deleted "buffer"`, Run(s, Raft, 1).Violation)
}
