// Package machine runs a real server process in an environment that can inject kills, pauses,
// network partitions and power failures.
//
// Each server is supervised by a keeper, which is a copy of this program that starts the server and
// reads orders from its standard input. When that input is closed, the keeper kills the server, so
// no server outlives the drill even if the drill crashes.
//
// On Linux, the keeper is the init process of its own namespaces, so no descendant can escape it.
// Its network namespace has only a loopback interface, and relays connect it to the other machines
// (relay.go). Its data directory is a file system that can discard unsynced changes
// (disk_linux.go).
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

// Command is the subcommand that starts the process that supervises one server. When invoked with
// this argument, the program must call [Keep].
const Command = "keeper"

// Marker is the prefix of every test message's body. The FUSE file system and the network relays
// search for it to count test messages, as opposed to the broker's logs and heartbeats.
const Marker = "drill message "

// Isolation specifies how the process that supervises a server creates its Linux namespaces.
type Isolation int

const (
	Shared     Isolation = iota // no namespaces; the keeper shares the host's
	Privileged                  // create the namespaces directly, which usually requires root
	AsUser                      // create the namespaces inside a user namespace
)

// Config configures a machine.
type Config struct {
	Root, Name   string // Root is the parent directory of all machines, and is removed when they close
	KeepFiles    bool   // do not remove Root
	Command, Env []string
	Isolation    Isolation
	Forgetful    bool           // use a file system that can simulate power failures
	Ports        map[int]string // maps each of the drill's ports to the name of its machine
}

// Dir returns the machine's directory.
func (c Config) Dir() string { return filepath.Join(c.Root, c.Name) }

// Data returns the server's working directory, which is the only directory affected by a power
// failure.
func (c Config) Data() string { return filepath.Join(c.Dir(), "data") }

// Log returns the path of the file that collects the server's output across restarts.
func (c Config) Log() string { return filepath.Join(c.Dir(), "log") }

// Order is a command, such as start or kill, for the process that supervises a server.
type Order int

const (
	Report Order = iota // return the status without doing anything
	Start
	Kill
	Pause
	Resume
	Cut      // block traffic with the given machines, and unblock all others
	Sync     // make all writes durable
	Stall    // block syncs and keep data from becoming durable, until CutPower
	CutPower // kill the server and discard its unsynced changes
)

type request struct {
	Order Order
	Peers []string
}

// Status is the response to an [Order] from the process that supervises a server.
type Status struct {
	Error     string
	Ended     string         // exit status, if the server exited on its own
	Succeeded bool           // the server exited on its own with code 0
	Relayed   map[string]int // number of messages on this machine's outgoing connections, by peer
	Writes    int            // number of message writes to the data directory since the last Sync
	Forgotten Forgotten      // changes discarded by this order
}

// Forgotten counts the unsynced changes that a power failure discarded.
type Forgotten struct {
	Writes int
	Names  int // file creations, renames and removals
}

// Machine is a handle to the process that supervises one server. It executes one [Order] at a time.
type Machine struct {
	Config
	keeper    *exec.Cmd
	orders    io.WriteCloser
	responses *json.Decoder
	stderr    bytes.Buffer
}

// New starts the supervisor process for one server. The server itself does not run until the
// supervisor receives the [Start] order.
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

// Do sends a command to the server's supervisor process and waits for the command to complete.
func (m *Machine) Do(o Order, peers ...string) (Status, error) { return m.roundTrip(request{o, peers}) }

func (m *Machine) roundTrip(payload any) (s Status, err error) {
	// A command to the supervisor can exceed this timeout only if FUSE or a disk is hung.
	defer time.AfterFunc(2*time.Minute, func() { _ = m.keeper.Process.Kill() }).Stop()
	if json.NewEncoder(m.orders).Encode(payload) != nil || m.responses.Decode(&s) != nil {
		m.Close()
		return s, fmt.Errorf("the supervisor process for %s exited: %v %s", m.Name, m.keeper.ProcessState, &m.stderr)
	}
	if s.Error != "" {
		return s, errors.New(s.Error)
	}
	return s, nil
}

// Close stops the server and its supervisor process, and waits for both to exit.
func (m *Machine) Close() {
	_ = m.orders.Close()
	_ = m.keeper.Wait()
}

// Abilities describes which faults this system supports. A non-nil error explains why the
// corresponding fault is unavailable.
type Abilities struct {
	Isolation               Isolation
	Pause, Partition, Power error
}

// Probe detects which faults this system supports by starting trial machines.
func Probe() Abilities {
	a := Abilities{Pause: errNoPause, Partition: errors.New("requires Linux")}
	for _, isolation := range isolations {
		if err := try(Config{Isolation: isolation}); err != nil {
			a.Partition = fmt.Errorf("requires user namespaces or root, but this system denied access (%w); "+
				"check the user.max_user_namespaces and kernel.apparmor_restrict_unprivileged_userns sysctls, or your container's options", err)
			continue
		}
		a.Isolation, a.Partition = isolation, nil
		if err := try(Config{Isolation: isolation, Forgetful: true, Command: []string{"/bin/sh", "-c", "echo >file"}}); err != nil {
			a.Power = fmt.Errorf("requires FUSE and access to /dev/fuse (%w)", err)
		}
		return a
	}
	a.Power = a.Partition
	return a
}

// try starts a trial machine with the configuration c. If c.Forgetful is set, it also verifies that
// a power failure discards the command's writes.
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
		return errors.New("a write bypassed the FUSE file system")
	}
	return err
}
