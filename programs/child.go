//go:build quorumlab

package programs

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"time"

	"quorumlab/node"
)

// Each server that is a [Command] runs in a child of the run's main process, the hub. The hub sends
// the child a batch that contains the current time and the commands for the child's simulated
// kernel. The child responds with a batch that contains the program's actions and the expiry time
// of its next timer. If a batch ends with a retire command, the child saves its disk state and
// exits instead.

// pipe is a raw file descriptor. Reading it blocks the thread rather than parking the goroutine, so
// testing/synctest does not consider the goroutine idle and virtual time does not advance.
type pipe int

const (
	toParent   pipe = 3
	fromParent pipe = 4
)

func (p pipe) Write(b []byte) (written int, err error) {
	for written < len(b) {
		n, err := syscall.Write(int(p), b[written:])
		if err != nil && err != syscall.EINTR {
			return written, err
		}
		written += max(n, 0)
	}
	return written, nil
}

func (p pipe) Read(b []byte) (int, error) {
	for {
		switch n, err := syscall.Read(int(p), b); {
		case err == nil && n == 0:
			return 0, io.EOF
		case err != syscall.EINTR:
			return max(n, 0), err
		}
	}
}

// childVariable is the environment variable that passes a JSON-encoded childConfig to a child
// process.
const childVariable = "QUORUMLAB_LIFE"

// childConfig contains the cluster configuration and the machine identity that a child process
// needs.
type childConfig struct {
	Settings json.RawMessage
	Layout   layout
	Machine  node.ID
	Life     int32
	Env      []string
}

// settings returns the cluster's exported scalar fields, such as DiskSize, as JSON.
func (c Cluster) settings() json.RawMessage {
	fields := make(map[string]any)
	for field, value := range reflect.ValueOf(c).Fields() {
		if kind := value.Kind(); field.IsExported() && (kind <= reflect.Float64 || kind == reflect.String) {
			fields[field.Name] = value.Interface()
		}
	}
	text, _ := json.Marshal(fields) // cannot fail: Test has already rejected NaN
	return text
}

// child is a handle to the subprocess that runs a server's main package (see [Command]) from one
// boot until it exits or crashes.
type child struct {
	id          node.ID
	incarnation int32
	pid         int // zero once the process has exited
	to, from    pipe
	responses   *bufio.Reader
	commands    []record
	packed      []byte
	next        time.Duration
	ended       bool // the incarnation has ended, so its timers are ignored
}

func (c *child) start(k *kernel, v version) error {
	m := k.machine(c.id)
	text, err := json.Marshal(childConfig{k.cluster.settings(), k.cluster.layout, c.id, c.incarnation, m.expand(v.env)})
	if err != nil {
		return err
	}
	var down, up [2]int
	for _, ends := range []*[2]int{&down, &up} {
		if err := syscall.Pipe2(ends[:], syscall.O_CLOEXEC); err != nil {
			return err
		}
	}
	defer syscall.Close(down[0])
	defer syscall.Close(up[1])
	c.to, c.from = pipe(down[1]), pipe(up[0])
	c.responses = bufio.NewReaderSize(c.from, 1<<16)
	name, _, _ := strings.Cut(path.Base(v.pkg), "@")
	if strings.HasPrefix(name, ".") {
		name = k.cluster.layout.at(c.id).Program
	}
	c.pid, err = syscall.ForkExec(k.options.Binaries[v.pkg], append([]string{name}, v.arguments(m)...), &syscall.ProcAttr{
		Env:   slices.Concat(environment, []string{dateVariable(k.cluster.Date), "QUORUMLAB_FIRST=" + k.options.KernelPackages, childVariable + "=" + string(text)}),
		Files: []uintptr{0, 1, 2, uintptr(up[1]), uintptr(down[0])},
		Sys:   &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL},
	})
	return err
}

// step lets the child process handle its pending commands and expired timers, and returns the
// program's actions.
func (c *child) step(now time.Duration) ([]record, error) {
	err := c.send(now)
	var b batch
	if err == nil {
		b, err = receive(c.responses)
	}
	if err != nil {
		return nil, c.wait()
	}
	if c.ended {
		c.next = never
	} else {
		c.next = b.At
	}
	return b.All, nil
}

func (c *child) send(now time.Duration) error {
	for i, r := range c.commands {
		if r.Kind == diskState {
			c.commands[i].Data, _ = json.Marshal(r.Disk) // cannot fail: the value contains only plain data
		}
	}
	c.packed, c.commands = batch{At: now, All: c.commands}.pack(c.packed), c.commands[:0]
	_, err := c.to.Write(c.packed)
	return err
}

// retire sends the child its remaining commands, tells it to exit, and waits until it has exited.
func (c *child) retire(now time.Duration) error {
	if c.pid == 0 {
		return nil
	}
	c.commands = append(c.commands, record{Kind: retire})
	_ = c.send(now) // any failure is reported by wait
	if err := c.wait(); err != exitStatus(0) {
		return err
	}
	return nil
}

func (c *child) kill() {
	if c.pid != 0 {
		_ = syscall.Kill(c.pid, syscall.SIGKILL)
		_ = c.wait()
	}
}

// wait closes the pipes, waits for the process to exit, and returns its exitStatus.
func (c *child) wait() error {
	syscall.Close(int(c.to))
	syscall.Close(int(c.from))
	var status syscall.WaitStatus
	for {
		if _, err := syscall.Wait4(c.pid, &status, 0, nil); err != syscall.EINTR {
			c.pid = 0
			return exitStatus(status)
		}
	}
}

type exitStatus syscall.WaitStatus

func (s exitStatus) Error() string {
	if status := syscall.WaitStatus(s); status.Signaled() {
		return fmt.Sprintf("its process was terminated by signal %q", status.Signal())
	}
	return fmt.Sprintf("its process exited with status %d", syscall.WaitStatus(s).ExitStatus())
}

func init() {
	labHandle(func(inBubble func(func()), main func()) { inBubble(func() { runCommand(main) }) }, nil)
}

// runCommand is the main loop of a child process. The runtime calls it inside a synctest bubble,
// instead of calling the program's main function.
func runCommand(main func()) {
	must := func(err error) {
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			syscall.Exit(1)
		}
	}
	var b childConfig
	must(json.Unmarshal([]byte(os.Getenv(childVariable)), &b))
	o, r, err := enterRun()
	must(err)
	c := Cluster{layout: b.Layout, Date: o.Date}
	must(json.Unmarshal(b.Settings, &c))
	c.layout.at(b.Machine).versions = []version{{env: b.Env, main: func(*Machine) error {
		main()
		os.Exit(0)
		return nil
	}}}
	k := newKernel(c, o, r, b.Life)
	root := k.machine(b.Machine).disk()
	own, saved := newDisk(root, c.POSIX), root+".saved"
	k.disks[b.Machine] = own
	must(own.load(saved))
	var packed []byte
	for commands := bufio.NewReaderSize(fromParent, 1<<16); ; {
		d, err := receive(commands)
		must(err)
		for i, r := range d.All {
			if r.Kind == diskState {
				must(json.Unmarshal(r.Data, &d.All[i].Disk))
			}
		}
		if last := len(d.All) - 1; last >= 0 && d.All[last].Kind == retire {
			labEnd(b.Life)
			k.step(d.At, d.All[:last])
			must(own.save(saved))
			k.writeCoverage(b.Life)
			syscall.Exit(0)
		}
		done := k.step(d.At, d.All)
		packed = batch{At: k.next, All: done}.pack(packed)
		_, err = toParent.Write(packed)
		must(err)
	}
}
