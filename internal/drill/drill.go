// Package drill tests the queue with real processes. It kills the servers again and again while
// clients work, and then checks what the clients saw.
package drill

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"quorumlab/host"
	"quorumlab/linearizability"
	"quorumlab/node"
)

// Config describes a drill.
type Config struct {
	Length   time.Duration
	Protocol string    // that the servers use
	Out      io.Writer // for the progress and the verdict
	// Command returns the command that runs a server. It should end with its standard input.
	Command func(id node.ID, dir string, peers map[node.ID]string) *exec.Cmd
}

// drill is a running drill.
type drill struct {
	Config
	dir     string // of all servers
	peers   map[node.ID]string
	running map[node.ID]*exec.Cmd
	clients *clients
}

// Times between the kills, and until a killed server is started again.
const (
	killInterval = 2 * time.Second
	downtime     = time.Second
)

// Shortest is the length of a drill that is enough to kill a server.
const Shortest = 5 * time.Second

// Run runs a drill. It keeps the data and logs of the servers unless the verdict is ok.
func Run(ctx context.Context, c Config) (linearizability.Verdict, error) {
	dir, err := os.MkdirTemp("", "quorumlab-drill-")
	if err != nil {
		return linearizability.VerdictUnknown, err
	}
	d := &drill{Config: c, dir: dir, peers: make(map[node.ID]string), running: make(map[node.ID]*exec.Cmd)}
	verdict, err := d.run(ctx)
	if err = errors.Join(err, d.killAll()); err != nil || verdict != linearizability.VerdictOK {
		fmt.Fprintf(d.Out, "The data and logs of the servers are in %s.\n", dir)
		return verdict, err
	}
	return verdict, os.RemoveAll(dir)
}

func (d *drill) run(ctx context.Context) (_ linearizability.Verdict, err error) {
	if err := d.choosePorts(); err != nil {
		return linearizability.VerdictUnknown, err
	}
	for id := range d.peers {
		if err := d.start(id); err != nil {
			return linearizability.VerdictUnknown, err
		}
	}
	if d.clients, err = startClients(ctx, d.peers); err != nil {
		return linearizability.VerdictUnknown, err
	}
	defer d.clients.stop()
	fmt.Fprintf(d.Out, "Three servers replicate queues with %s. For %v, they are killed while clients work.\n", d.Protocol, d.Length)
	if err := d.killRepeatedly(ctx); err != nil {
		return linearizability.VerdictUnknown, err
	}
	return d.clients.judge(ctx, d.Out)
}

// choosePorts finds free ports for the servers.
func (d *drill) choosePorts() error {
	for id := node.ID(1); id <= 3; id++ {
		l, err := host.Listen("")
		if err != nil {
			return err
		}
		defer l.Close() // only now, so that the ports differ
		d.peers[id] = l.Addr().String()
	}
	return nil
}

// start starts the process of a server.
func (d *drill) start(id node.ID) error {
	log, err := os.OpenFile(filepath.Join(d.dir, fmt.Sprintf("server-%d.log", id)), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close() // the process has its own handle
	p := d.Command(id, filepath.Join(d.dir, fmt.Sprint(id)), d.peers)
	p.Stdout, p.Stderr = log, log
	if _, err := p.StdinPipe(); err != nil { // closed when this process ends, whatever ends it
		return err
	}
	if err := p.Start(); err != nil {
		return err
	}
	d.running[id] = p
	return nil
}

// kill ends the process of a server with SIGKILL.
func (d *drill) kill(id node.ID) error {
	p := d.running[id]
	delete(d.running, id)
	if err := p.Process.Kill(); err != nil {
		return fmt.Errorf("server %d has stopped by itself: %w", id, err)
	}
	_ = p.Wait() // it reports the kill
	return nil
}

func (d *drill) killAll() (all error) {
	for id := range d.running {
		all = errors.Join(all, d.kill(id))
	}
	return all
}

// killRepeatedly kills servers until the time is over: usually one, sometimes all.
func (d *drill) killRepeatedly(ctx context.Context) error {
	began := time.Now()
	for pause(ctx, killInterval) && time.Since(began) < d.Length-downtime {
		killed := []node.ID{node.ID(1 + rand.IntN(3))}
		if rand.IntN(5) == 0 {
			killed = []node.ID{1, 2, 3}
		}
		for _, id := range killed {
			if err := d.kill(id); err != nil {
				return err
			}
		}
		fmt.Fprintf(d.Out, "%6.1fs  killed %s\n", time.Since(began).Seconds(), strings.Trim(fmt.Sprint(killed), "[]"))
		pause(ctx, downtime)
		if len(killed) > 1 {
			d.clients.excuseOutage()
		}
		for _, id := range killed {
			if err := d.start(id); err != nil {
				return err
			}
		}
	}
	return nil
}

// pause waits for a random time around the given one. It reports whether the context is
// still valid.
func pause(ctx context.Context, around time.Duration) bool {
	select {
	case <-time.After(around/2 + rand.N(around)):
		return true
	case <-ctx.Done():
		return false
	}
}
