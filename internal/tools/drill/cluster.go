package drill

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"

	"quorumlab/internal/tools/drill/machine"
	"quorumlab/node"
)

// cluster holds the running server processes of the broker under test.
type cluster struct {
	all, servers []*machine.Machine
	ready        *regexp.Regexp
	starting     map[*machine.Machine]int // log offset at which each server's current run starts; deleted once it is ready
}

// start starts all machines. The caller must close the cluster even if start returns an error.
func (c *cluster) start(l *layout) error {
	c.ready, c.starting = regexp.MustCompile("(?m)"+l.Ready), make(map[*machine.Machine]int)
	for _, config := range l.machines {
		m, err := machine.New(config)
		if err != nil {
			return err
		}
		c.all = append(c.all, m)
	}
	c.servers = c.all[:l.Servers]
	if _, err := order(c.all[l.Servers:], machine.Start); err != nil {
		return err
	}
	return c.boot(c.servers)
}

func (c *cluster) boot(servers []*machine.Machine) error {
	for _, m := range servers {
		c.starting[m] = len(output(m))
	}
	_, err := order(servers, machine.Start)
	return err
}

func (c *cluster) close() {
	for _, m := range c.all {
		m.Close()
	}
}

func output(m *machine.Machine) []byte {
	text, _ := os.ReadFile(m.Log()) // The log does not exist before the first start.
	return text
}

// order sends a command, such as kill or pause, to the supervisors of all the given machines
// concurrently. It returns an error if any server has exited on its own.
func order(machines []*machine.Machine, o machine.Order, peers ...string) ([]machine.Status, error) {
	statuses, errs := make([]machine.Status, len(machines)), make([]error, len(machines))
	var all sync.WaitGroup
	for i, m := range machines {
		all.Go(func() {
			statuses[i], errs[i] = m.Do(o, peers...)
			if statuses[i].Ended != "" {
				lines := strings.Split(string(bytes.TrimSpace(output(m))), "\n")
				errs[i] = fmt.Errorf("%s exited unexpectedly (%s); its last output was %.400q", m.Name, statuses[i].Ended, strings.Join(lines[max(0, len(lines)-3):], " / "))
				if statuses[i].Succeeded {
					errs[i] = fmt.Errorf("%w; its command must stay in the foreground", errs[i])
				}
			}
		})
	}
	all.Wait()
	return statuses, cmp.Or(errs...)
}

// notReady describes the first server that has not yet logged its ready message, or returns "" if
// all servers are ready.
func (c *cluster) notReady() string {
	for _, m := range c.servers {
		if from, is := c.starting[m]; is {
			if text := output(m); !c.ready.Match(text[min(from, len(text)):]) {
				return fmt.Sprintf("%s has not printed %q", m.Name, strings.TrimPrefix(c.ready.String(), "(?m)"))
			}
			delete(c.starting, m)
		}
	}
	return ""
}

// split divides the servers into those that s targets and the rest.
func (c *cluster) split(s step) (targets, others []*machine.Machine) {
	for i, m := range c.servers {
		if slices.Contains(s.servers, node.ID(i+1)) {
			targets = append(targets, m)
		} else {
			others = append(others, m)
		}
	}
	return targets, others
}

// begin injects a fault and returns the unsynced changes that it discarded. If the fault may not
// have had its intended effect, doubt explains why.
func (c *cluster) begin(s step) (forgotten machine.Forgotten, doubt string, err error) {
	targets, others := c.split(s)
	if s.kind == partition {
		near, err1 := cut(targets, others)
		far, err2 := cut(others, targets)
		if near+far == 0 {
			doubt = fmt.Sprintf("the partition may have had no effect, because no messages were seen between %s and the other servers; make the servers communicate over the ports in the description, without compression or encryption", s.target())
		}
		return forgotten, doubt, cmp.Or(err1, err2)
	}
	statuses, err := order(targets, s.begin)
	rest, failed := order(others, machine.Report)
	writes := 0
	for _, status := range append(statuses, rest...) {
		forgotten.Writes += status.Forgotten.Writes
		forgotten.Names += status.Forgotten.Names
		writes += status.Writes
	}
	if s.kind == power && writes == 0 {
		doubt = "the power failure acted only as a kill, because no server had written a message to {{data}}; make the servers store messages there, without compression or encryption"
	}
	return forgotten, doubt, cmp.Or(err, failed)
}

// cut blocks the connections opened by the machines in from to the machines in to. It returns the
// number of messages that those connections have carried so far.
func cut(from, to []*machine.Machine) (messages int, err error) {
	var peers []string
	for _, m := range to {
		peers = append(peers, m.Name)
	}
	statuses, err := order(from, machine.Cut, peers...)
	for _, status := range statuses {
		for _, peer := range peers {
			messages += status.Relayed[peer]
		}
	}
	return messages, err
}

func (c *cluster) end(s step) error {
	targets, _ := c.split(s)
	if s.kind.end == machine.Start {
		return c.boot(targets)
	}
	_, err := order(c.servers, s.kind.end)
	return err
}
