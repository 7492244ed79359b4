package lab

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// The first message is delivered many times while the second message waits.
func TestTimelineDoesNotCountRedeliveriesAsMessages(t *testing.T) {
	handler := func(job *Job) {
		if job.Text == "C1-1" && job.Attempt < 10 {
			job.Extend(time.Millisecond)
			job.Work(200 * time.Millisecond)
			return
		}
		if job.Text != "C1-2" {
			job.Effect("insert")
		}
		job.Acknowledge()
	}
	s := Queues{"q": {}}.Scenario(Producer{Queue: "q", Rate: 5}, Consumer{Queue: "q"}.Handle(handler))
	s.Expect = []Expectation{AtLeastOnce("q", "insert")}
	assert.Regexp(t, `received "C1-2" from q, \S+ after it was published and behind \d+ other deliveries`, Run(s, Raft, 1).Violation)
}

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
