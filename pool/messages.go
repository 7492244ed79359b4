package pool

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
)

// jobSubject is where the coordinator answers with its job.
const jobSubject = "quorumlab.job"

// All other subjects begin with [job.prefix], so messages of one sweep never reach another.
const (
	takeSubject   = "take"   // a worker asks for a range; the answer is a grant, or empty if none is free
	renewSubject  = "renew"  // a worker still runs the range with this number
	resultSubject = "result" // a worker sends a piece
	endSubject    = "end"    // the coordinator has all results
)

// grant gives a range to a worker.
type grant struct {
	Range int           `json:"range"`
	Lease time.Duration `json:"lease"`
}

// piece is a part of the results of a range. They can be larger than a message of NATS.
type piece struct {
	Range  int    `json:"range"`
	Upload string `json:"upload"` // the same in all pieces of one worker
	Offset int    `json:"offset"`
	Data   []byte `json:"data"`
	Last   bool   `json:"last"`
}

// outageLimit is how long NATS or the coordinator may be away before the others give up.
var outageLimit = time.Minute

// requestLimit is how long an answer may take before the request is repeated.
const requestLimit = 5 * time.Second

// connect connects to NATS, and calls stop if the connection is lost for good.
func connect(url string, stop context.CancelCauseFunc) (*nats.Conn, error) {
	const attempts = 60
	return nats.Connect(url, nats.MaxReconnects(attempts), nats.ReconnectWait(outageLimit/attempts), nats.ClosedHandler(func(*nats.Conn) {
		stop(errors.New("the connection to NATS is lost; when its server runs again, run the same command to continue"))
	}))
}

// requestJob returns the job of the sweep in progress, or nats.ErrNoResponders.
func requestJob(nc *nats.Conn) (j job, err error) {
	m, err := nc.Request(jobSubject, nil, requestLimit)
	if err != nil {
		return j, err
	}
	if err := json.Unmarshal(m.Data, &j); err != nil {
		return j, fmt.Errorf("the answer on %s is no job: %w", jobSubject, err)
	}
	return j, nil
}
