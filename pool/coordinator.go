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

// coordinator distributes a job's seeds to workers and collects their results.
type coordinator struct {
	job           job
	protocols     []lab.Protocol
	results       string
	workers       int
	listen        string
	page          string
	nats          string
	leaseDuration time.Duration // time after which a silent worker's range is reassigned
	out           io.Writer

	lock   sync.Mutex // guards the fields below
	file   *resultsFile
	leases leases
	points []point
}

// maxWorkers is the upper limit for --workers. One worker is normally enough, because it uses all
// cores.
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
	fmt.Fprintf(c.out, "To add another machine, run this command on it: quorumlab-pool work %s\n", url)
	for range c.workers {
		workers.Go(func() { stop(work(ctx, url, c.protocols)) }) // a worker returns early only on error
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
		_ = nc.FlushTimeout(requestLimit) // a worker that misses the message eventually times out
	}
	return c.report()
}

// open validates the job and opens the results file.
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

// merged returns the summary of the job's results. The caller must hold c.lock.
func (c *coordinator) merged() *lab.Merged { return c.file.merger.Sweeps()[0] }

// subscribe advertises the job, and returns a channel that receives the workers' requests.
func (c *coordinator) subscribe(nc *nats.Conn) (<-chan *nats.Msg, error) {
	if other, err := requestJob(nc); err == nil {
		return nil, fmt.Errorf("another sweep is in progress (%s on %s, %d seeds); wait for it to finish, or stop it", other.Scenario, other.Protocol, other.Seeds)
	}
	requests := make(chan *nats.Msg, 1<<14) // on overflow, NATS drops requests and the workers retry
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

// handle processes a message from a worker.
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
			c.leases.renew(p.Range, now) // releases the lease if the range is now complete
		}
	}
	if err == nil && m.Reply != "" {
		_ = m.Respond(reply) // if the reply is lost, the worker retries
	}
	return err
}

// report prints the summary of a completed sweep. It returns errFailed if any seed failed.
func (c *coordinator) report() error {
	c.lock.Lock()
	defer c.lock.Unlock()
	m := c.merged()
	fmt.Fprintf(c.out, "%d seeds, %d failed; failure rate %v\n", m.Seeds, m.Failing.Times, m.Failing)
	for _, seed := range slices.Sorted(maps.Keys(c.file.crashes)) {
		fmt.Fprintf(c.out, "seed %d: %s\n", seed, c.file.crashes[seed])
	}
	fmt.Fprintln(c.out, "To list the failures by kind, run:", shell.Line("quorumlab", "merge", shell.File(c.results)))
	if m.Failing.Times > 0 {
		return errFailed
	}
	return nil
}
