package pool

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"quorumlab/internal/text/shell"
	"quorumlab/lab"
)

// coordinator hands out the seeds of a job and collects the results.
type coordinator struct {
	job           job
	protocols     []lab.Protocol
	results       string
	workers       int
	listen        string
	page          string
	nats          string
	leaseDuration time.Duration // with a silent worker
	out           io.Writer

	lock   sync.Mutex // of what follows
	file   *resultsFile
	leases leases
	points []point
}

// maxWorkers limits --workers. One is enough, because it uses all cores.
const maxWorkers = 256

func (c *coordinator) run(interrupted context.Context) error {
	if err := c.open(); err != nil {
		return err
	}
	defer c.file.close()
	url := c.nats
	if url == "" {
		server, err := startServer(c.listen)
		if err != nil {
			return err
		}
		defer server.stop()
		url = server.url
	}
	var workers sync.WaitGroup
	defer workers.Wait()
	ctx, stop := context.WithCancelCause(interrupted)
	defer stop(nil)
	nc, err := connect(url, stop)
	if err != nil {
		return fmt.Errorf("--nats: %w", err)
	}
	defer nc.Close()
	requests, err := c.subscribe(nc)
	if err != nil {
		return fmt.Errorf("--nats: %w", err)
	}
	if err := c.serve(ctx); err != nil {
		return err
	}
	fmt.Fprintf(c.out, "To add another computer, type there: quorumlab-pool work %s\n", url)
	for range c.workers {
		workers.Go(func() { stop(work(ctx, url, c.protocols)) }) // it ends early only with an error
	}
	for !c.file.complete() {
		select {
		case m := <-requests:
			if err := c.handle(m); err != nil {
				return err
			}
		case <-ctx.Done():
			if interrupted.Err() != nil {
				return errStopped
			}
			return context.Cause(ctx)
		}
	}
	if nc.Publish(c.job.prefix()+endSubject, nil) == nil {
		_ = nc.FlushTimeout(requestLimit) // a worker that misses it gives up after a while
	}
	return c.report()
}

// open checks the job and opens the file of results.
func (c *coordinator) open() (err error) {
	if c.workers < 0 || c.workers > maxWorkers {
		return fmt.Errorf("--workers: %d is not between 0 and %d", c.workers, maxWorkers)
	}
	if err := (lab.Batch{Count: c.job.Seeds}).Validate(); err != nil {
		return fmt.Errorf("--%w", err)
	}
	if c.job.Program, err = identity(c.protocols); err != nil {
		return err
	}
	s, p, err := c.job.setting(c.protocols)
	if err != nil {
		return err
	}
	c.job.Protocol = p.Name
	if c.file, err = openResults(c.results, c.job, s, p); err != nil {
		return fmt.Errorf("--results: %w", err)
	}
	c.leases = leases{duration: c.leaseDuration, ranges: c.job.ranges(), done: c.file.hasRange, open: make(map[int]*lease)}
	return nil
}

// merged is the summary of the job's results. Call it with the lock.
func (c *coordinator) merged() *lab.Merged { return c.file.merger.Sweeps()[0] }

// subscribe offers the job, and returns the requests of its workers.
func (c *coordinator) subscribe(nc *nats.Conn) (<-chan *nats.Msg, error) {
	if other, err := requestJob(nc); err == nil {
		return nil, fmt.Errorf("another sweep is in progress: %s on %s, %d seeds; wait until it ends, or stop it", other.Scenario, other.Protocol, other.Seeds)
	}
	requests := make(chan *nats.Msg, 1<<14) // if it overflows, workers repeat their requests
	if _, err := nc.ChanSubscribe(c.job.prefix()+"*", requests); err != nil {
		return nil, err
	}
	if _, err := nc.Subscribe(jobSubject, func(m *nats.Msg) { _ = m.Respond(c.job.encode()) }); err != nil {
		return nil, err
	}
	if _, err := requestJob(nc); err != nil {
		return nil, fmt.Errorf("%w; allow this user to publish and subscribe to quorumlab.> and _INBOX.>", err)
	}
	return requests, nil
}

// handle handles a message of a worker.
func (c *coordinator) handle(m *nats.Msg) (err error) {
	c.lock.Lock()
	defer c.lock.Unlock()
	var reply []byte
	switch now := time.Now(); strings.TrimPrefix(m.Subject, c.job.prefix()) {
	case takeSubject:
		if r, ok := c.leases.take(now); ok {
			reply, err = json.Marshal(grant{r, c.leaseDuration})
		}
	case renewSubject:
		var r int
		if json.Unmarshal(m.Data, &r) == nil {
			c.leases.renew(r, now)
		}
	case resultSubject:
		var p piece
		if json.Unmarshal(m.Data, &p) != nil {
			break
		}
		if lines := c.leases.assemble(p, now); lines != nil {
			err = c.file.add(lines)
			c.leases.renew(p.Range, now) // ends the lease, unless results are missing
		}
	}
	if err == nil && m.Reply != "" {
		_ = m.Respond(reply) // the worker repeats its request
	}
	return err
}

// report prints the result of a complete sweep.
func (c *coordinator) report() error {
	c.lock.Lock()
	defer c.lock.Unlock()
	m := c.merged()
	fmt.Fprintf(c.out, "%d seeds, %d failed; true rate %v\n", m.Seeds, m.Failing.Times, m.Failing)
	for _, seed := range slices.Sorted(maps.Keys(c.file.crashes)) {
		fmt.Fprintf(c.out, "seed %d: %s\n", seed, c.file.crashes[seed])
	}
	fmt.Fprintln(c.out, "To see the kinds of failures:", shell.Line("quorumlab", "merge", shell.File(c.results)))
	if m.Failing.Times > 0 {
		return errFailed
	}
	return nil
}
