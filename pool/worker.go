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

// worker takes ranges of seeds from the coordinator and sends it their results.
type worker struct {
	nc     *nats.Conn
	job    job
	runner runner
}

var errEnded = errors.New("the sweep has ended")

// work runs ranges until the sweep ends.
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
		return errors.New("no sweep is in progress there")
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
		return errors.New("the coordinator runs another program; build this one from the same source")
	}
	if w.runner, err = newRunner(w.job); err != nil {
		return err
	}
	// Two ranges at a time: cores that are done with one begin the next.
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

// pollInterval is the pause before a worker asks again.
const pollInterval = 250 * time.Millisecond

// next takes a range and runs it.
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
			// If this fails, another worker runs the range too.
			_ = w.nc.Publish(w.job.prefix()+renewSubject, []byte(strconv.Itoa(g.Range)))
		}
	}()
	results, err := w.runner.runRange(ctx, g.Range)
	if err != nil {
		return err
	}
	return w.upload(ctx, g.Range, results)
}

// upload sends the results of a range.
func (w *worker) upload(ctx context.Context, r int, results []byte) error {
	size := int(w.nc.MaxPayload() / 2) // leaves room for base64 and the other fields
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

// request repeats a request until the coordinator answers, because it or NATS may be restarting.
func (w *worker) request(ctx context.Context, subject string, data []byte) ([]byte, error) {
	for deadline := time.Now().Add(outageLimit); ; {
		attempt, stop := context.WithTimeout(ctx, requestLimit)
		m, err := w.nc.RequestWithContext(attempt, w.job.prefix()+subject, data)
		stop()
		switch {
		case err == nil:
			return m.Data, nil
		case time.Now().After(deadline) || !sleep(ctx, pollInterval):
			return nil, fmt.Errorf("the coordinator doesn't answer any more (%w); check that it and NATS run, and run the same command again", err)
		}
	}
}

// sleep waits, and reports whether the context is still alive.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
