package pool

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"quorumlab/lab"
)

// worker requests seed ranges from the coordinator, runs them, and uploads the results.
type worker struct {
	nc     *nats.Conn
	job    job
	runner runner
}

var errEnded = errors.New("the sweep has ended")

// work connects to the coordinator and runs seed ranges until the sweep ends.
func work(parent context.Context, url string, protocols []lab.Protocol) error {
	ctx, stop := context.WithCancelCause(parent)
	defer stop(nil)
	nc, err := connect(url, stop)
	if err != nil {
		return fmt.Errorf("%s: %w; copy the URL that the coordinator prints", url, err)
	}
	defer nc.Close()
	w := worker{nc: nc}
	if w.job, err = requestJob(nc); errors.Is(err, nats.ErrNoResponders) {
		return errors.New("no sweep is in progress at that URL")
	} else if err != nil {
		return err
	}
	if _, err := nc.Subscribe(w.job.prefix()+endSubject, func(*nats.Msg) { stop(errEnded) }); err != nil {
		return err
	}
	program, err := identity(protocols)
	if err != nil {
		return err
	}
	if program != w.job.Program {
		return errors.New("the coordinator is running a different build; rebuild this worker from the same source")
	}
	if w.runner, err = newRunner(w.job); err != nil {
		return err
	}
	// Run two ranges at a time, so that cores stay busy while the last seeds of a range finish.
	var both sync.WaitGroup
	for range 2 {
		both.Go(func() {
			for ctx.Err() == nil {
				if err := w.next(ctx); err != nil {
					stop(err)
				}
			}
		})
	}
	both.Wait()
	if err := context.Cause(ctx); parent.Err() == nil && !errors.Is(err, errEnded) {
		return err
	}
	return nil
}

// pollInterval is the delay before a worker retries a request.
const pollInterval = 250 * time.Millisecond

// next requests a seed range, runs it, and uploads the results.
func (w *worker) next(ctx context.Context) error {
	reply, err := w.request(ctx, takeSubject, nil)
	if err != nil {
		return err
	}
	if len(reply) == 0 {
		sleep(ctx, pollInterval)
		return nil
	}
	var g grant
	if err := json.Unmarshal(reply, &g); err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		for sleep(ctx, g.Lease/3) {
			// Errors are harmless: if the lease expires, another worker also runs the range.
			_ = w.nc.Publish(w.job.prefix()+renewSubject, []byte(strconv.Itoa(g.Range)))
		}
	}()
	results, err := w.runner.runRange(ctx, g.Range)
	if err != nil {
		return err
	}
	return w.upload(ctx, g.Range, results)
}

// upload sends a range's results to the coordinator, in pieces if necessary.
func (w *worker) upload(ctx context.Context, r int, results []byte) error {
	size := int(w.nc.MaxPayload() / 2) // leave space for base64 encoding and the other fields
	for p := (piece{Range: r, Upload: rand.Text()}); !p.Last; p.Offset += size {
		end := min(p.Offset+size, len(results))
		p.Data, p.Last = results[p.Offset:end], end == len(results)
		text, err := json.Marshal(p)
		if err != nil {
			return err
		}
		if _, err := w.request(ctx, resultSubject, text); err != nil {
			return err
		}
	}
	return nil
}

// request sends a request to the coordinator. It retries for up to outageLimit, because the
// coordinator or NATS may be restarting.
func (w *worker) request(ctx context.Context, subject string, data []byte) ([]byte, error) {
	for deadline := time.Now().Add(outageLimit); ; {
		attempt, stop := context.WithTimeout(ctx, requestLimit)
		m, err := w.nc.RequestWithContext(attempt, w.job.prefix()+subject, data)
		stop()
		switch {
		case err == nil:
			return m.Data, nil
		case time.Now().After(deadline) || !sleep(ctx, pollInterval):
			return nil, fmt.Errorf("the coordinator has stopped responding (%w); check that the coordinator and NATS are running, then run the same command again", err)
		}
	}
}

// sleep waits for d or until ctx is done, and reports whether ctx is still active.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
