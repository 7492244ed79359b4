package pool

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
)

// jobSubject is the NATS subject on which the coordinator replies with its job.
const jobSubject = "quorumlab.job"

// These subjects are appended to [job.prefix], so that messages from one sweep never reach another
// sweep.
const (
	takeSubject   = "take"   // a worker requests a range; the reply is a grant, or empty if no range is free
	renewSubject  = "renew"  // a worker renews its lease on the range with the given number
	resultSubject = "result" // a worker uploads a piece of its results
	endSubject    = "end"    // the coordinator announces that the sweep is complete
)

// grant assigns a seed range to a worker.
type grant struct {
	Range int           `json:"range"`
	Lease time.Duration `json:"lease"`
}

// piece is one chunk of a range's results, which can exceed the maximum size of a NATS message.
type piece struct {
	Range  int    `json:"range"`
	Upload string `json:"upload"` // random ID shared by all pieces of one upload
	Offset int    `json:"offset"`
	Data   []byte `json:"data"`
	Last   bool   `json:"last"`
}

// outageLimit is how long NATS or the coordinator may be unreachable before the other processes
// give up.
var outageLimit = time.Minute

// requestLimit is the timeout for a single NATS request.
const requestLimit = 5 * time.Second

// connect connects to NATS. It calls stop if the connection is lost permanently.
func connect(url string, stop context.CancelCauseFunc) (*nats.Conn, error) {
	const attempts = 60
	return nats.Connect(url, nats.MaxReconnects(attempts), nats.ReconnectWait(outageLimit/attempts), nats.ClosedHandler(func(*nats.Conn) {
		stop(errors.New("lost the connection to NATS; once the NATS server is back, run the same command to resume"))
	}))
}

// requestJob returns the job of the sweep in progress. If there is no such sweep, it returns
// nats.ErrNoResponders.
func requestJob(nc *nats.Conn) (j job, err error) {
	m, err := nc.Request(jobSubject, nil, requestLimit)
	if err != nil {
		return j, err
	}
	if err := json.Unmarshal(m.Data, &j); err != nil {
		return j, fmt.Errorf("the reply on %s is not a valid job: %w", jobSubject, err)
	}
	return j, nil
}
