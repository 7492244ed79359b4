// Package machine runs a real server so that it can be killed, paused, cut off and lose power.
//
// Each server has a keeper: a copy of this program that starts the server and takes orders on its
// standard input. When that input ends, however the drill has ended, the keeper kills the server.
//
// On Linux, the keeper is the first process of its own namespaces, so no process can escape it. Its
// network has only a loopback interface, and relays connect it to the others (relay.go). Its data
// folder is a file system that can forget what was not synced (disk_linux.go).
package machine

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// Command is the argument with which this program has to call [Keep].
const Command = "keeper"

// Marker begins every message. Disks and relays look for it, to tell messages from logs and heartbeats.
const Marker = "drill message "

// Isolation says how a keeper gets its namespaces.
type Isolation int

const (
	Shared     Isolation = iota // It has none.
	Privileged                  // It may make them, as root usually may.
	AsUser                      // It makes them in a user namespace.
)

// Config describes a machine.
type Config struct {
	Root, Name   string // The folder Root is for all machines, and is removed with them.
	KeepFiles    bool   // Root stays.
	Command, Env []string
	Isolation    Isolation
	Forgetful    bool           // It can lose power.
	Ports        map[int]string // has the name of the machine for each port of the drill
}

// Dir returns the machine's folder.
func (c Config) Dir() string { return filepath.Join(c.Root, c.Name) }

// Data returns the folder that a power failure affects. The server runs in it.
func (c Config) Data() string { return filepath.Join(c.Dir(), "data") }

// Log returns the file with the output of all runs of the server.
func (c Config) Log() string { return filepath.Join(c.Dir(), "log") }

// Order is something that a keeper does.
type Order int

const (
	Report Order = iota // only returns the status
	Start
	Kill
	Pause
	Resume
	Cut      // holds back all traffic with the given machines, and no other
	Sync     // makes all writes durable
	Stall    // lets no sync return and nothing become durable, until CutPower
	CutPower // kills the server, and forgets what it has not synced
)

type request struct {
	Order Order
	Peers []string
}

// Status is the answer to an order.
type Status struct {
	Error     string
	Ended     string         // how the server has ended, if it did so by itself
	Succeeded bool           // it has ended with the exit code 0
	Relayed   map[string]int // messages on the connections that it has opened, by machine
	Writes    int            // of messages to the data folder, since Sync
	Forgotten Forgotten      // by this order
}

// Forgotten counts the changes that a power failure has undone.
type Forgotten struct {
	Writes int
	Names  int // that were created, renamed or removed
}

// Machine is a running keeper. It takes one order at a time.
type Machine struct {
	Config
	keeper    *exec.Cmd
	orders    io.WriteCloser
	responses *json.Decoder
	stderr    bytes.Buffer
}

// New starts a keeper, but not yet its server.
func New(c Config) (*Machine, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	m := &Machine{Config: c, keeper: exec.Command(program, Command)}
	m.keeper.SysProcAttr, m.keeper.Stderr = keeperAttributes(c.Isolation), &m.stderr
	if m.orders, err = m.keeper.StdinPipe(); err != nil {
		return nil, err
	}
	responses, err := m.keeper.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := m.keeper.Start(); err != nil {
		return nil, err
	}
	m.responses = json.NewDecoder(responses)
	if _, err := m.roundTrip(c); err != nil {
		m.Close()
		return nil, err
	}
	return m, nil
}

// Do returns when an order has been carried out.
func (m *Machine) Do(o Order, peers ...string) (Status, error) { return m.roundTrip(request{o, peers}) }

func (m *Machine) roundTrip(payload any) (s Status, err error) {
	// No order takes this long, unless the system's FUSE or a disk hangs.
	defer time.AfterFunc(2*time.Minute, func() { _ = m.keeper.Process.Kill() }).Stop()
	if json.NewEncoder(m.orders).Encode(payload) != nil || m.responses.Decode(&s) != nil {
		m.Close()
		return s, fmt.Errorf("the process that keeps %s has ended: %v %s", m.Name, m.keeper.ProcessState, &m.stderr)
	}
	if s.Error != "" {
		return s, errors.New(s.Error)
	}
	return s, nil
}

// Close returns when the keeper and its server have ended.
func (m *Machine) Close() {
	_ = m.orders.Close()
	_ = m.keeper.Wait()
}

// Abilities says what this system allows. An error says what is missing for a fault.
type Abilities struct {
	Isolation               Isolation
	Pause, Partition, Power error
}

// Probe finds out what this system allows, by trying it.
func Probe() Abilities {
	a := Abilities{Pause: errNoPause, Partition: errors.New("it needs Linux")}
	for _, isolation := range isolations {
		if err := try(Config{Isolation: isolation}); err != nil {
			a.Partition = fmt.Errorf("it needs user namespaces or root, and this system refuses them (%w); "+
				"see the sysctl settings user.max_user_namespaces and kernel.apparmor_restrict_unprivileged_userns, or the options of your container", err)
			continue
		}
		a.Isolation, a.Partition = isolation, nil
		if err := try(Config{Isolation: isolation, Forgetful: true, Command: []string{"/bin/sh", "-c", "echo >file"}}); err != nil {
			a.Power = fmt.Errorf("it needs FUSE, with access to /dev/fuse (%w)", err)
		}
		return a
	}
	a.Power = a.Partition
	return a
}

// try makes a machine. If it is forgetful, it has to forget what its command writes.
func try(c Config) (err error) {
	if c.Root, err = os.MkdirTemp("", "quorumlab-drill-"); err != nil {
		return err
	}
	defer os.RemoveAll(c.Root)
	c.Name = "probe"
	m, err := New(c)
	if err != nil {
		return err
	}
	defer m.Close()
	if !c.Forgetful {
		return nil
	}
	s, err := m.Do(Start)
	for ; err == nil && s.Ended == ""; s, err = m.Do(Report) {
		time.Sleep(5 * time.Millisecond)
	}
	if err == nil {
		s, err = m.Do(CutPower)
	}
	if err == nil && s.Forgotten.Writes == 0 {
		return errors.New("a write has bypassed the file system")
	}
	return err
}
