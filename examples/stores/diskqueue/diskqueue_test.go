//go:build known

package diskqueue

import (
	"log"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/nsqio/go-diskqueue"

	"quorumlab/programs"
)

// The queue may redeliver a message after a crash, so we check deliveries instead of
// linearizability.
var deliveries programs.Deliveries

// TestDiskQueue is expected to fail. After a crash, the queue overwrites old data that its reader
// has already buffered. The crash must occur during the first write, which the default faults
// rarely achieve, so the test tries every crash point.
func TestDiskQueue(t *testing.T) {
	programs.Test(t, programs.Cluster{
		Servers: 1, Main: serve, Step: send, Check: deliveries.Check,
		EveryCrashPoint: true, KeepWrites: true, Duration: 150 * time.Millisecond, Settle: time.Second,
	})
}

func serve(*programs.Machine) error {
	const syncEvery = 1
	q := diskqueue.New("queue", ".", 1<<20, 1, 1000, syncEvery, time.Second, func(_ diskqueue.LogLevel, format string, values ...any) {
		log.Printf(format, values...)
	})
	go func() {
		for message := range q.ReadChan() {
			deliveries.Receive(strings.TrimRight(string(message), "."))
		}
	}()
	return http.ListenAndServe(":80", http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if err := q.Put([]byte(r.FormValue("message"))); err != nil {
			panic(err) // net/http recovers and closes the connection
		}
		q.Depth() // wait for the sync, which happens after Put returns but before Depth does
	}))
}

// sent counts the messages sent so far, and is used to vary their length.
var sent int

func send(m *programs.Machine, _ *rand.Rand) error {
	return deliveries.Send(m, func(message string) error {
		sent++
		message += strings.Repeat(".", 100/sent)
		response, err := (&http.Client{Timeout: time.Second}).Post("http://s1/?message="+message, "", nil)
		if err != nil {
			return err
		}
		return response.Body.Close()
	})
}
