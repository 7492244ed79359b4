package servertest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"quorumlab/internal/server"
	"quorumlab/internal/system/durable"
	"quorumlab/programs"
)

// machine is the operator's handle on a server's machine. Only code on that machine can use its
// files and address, so the machine runs jobs on the operator's behalf. It needs no lock,
// because the simulator runs one goroutine at a time.
type machine struct {
	id    int
	job   func()
	proxy proxy // used if operator.proxied is set

	running *server.Server
	ready   bool
	exitErr error        // the error with which the server exited, if any
	log     bytes.Buffer // output since the server last started
	killed  bool
}

const dataDir = "data"

// pollInterval is how often the machines and the operator poll each other.
const pollInterval = 20 * time.Millisecond

// main is the machine's program. Returning from it kills the server.
func (m *machine) main(*programs.Machine) error {
	m.killed = false
	for !m.killed {
		if m.job != nil {
			m.job()
			m.job = nil
		}
		m.watchServer()
		time.Sleep(pollInterval)
	}
	return nil
}

func (m *machine) watchServer() {
	if m.running == nil {
		return
	}
	select {
	case <-m.running.Ready():
		m.ready = true
	default:
	}
	select {
	case err := <-m.running.Failed():
		_ = m.running.Stop()
		m.recordExit(err)
	default:
	}
}

func (m *machine) recordExit(err error) {
	m.running, m.ready, m.exitErr = nil, false, err
	os.Stdout.WriteString("quorumlab: " + err.Error() + "\n")
}

// do runs a job on the machine, and waits for it to finish.
func (m *machine) do(job func()) {
	m.job = job
	for m.job != nil {
		time.Sleep(pollInterval)
	}
}

func (m *machine) start(c server.Config) {
	m.do(func() {
		m.log.Reset()
		m.exitErr = nil
		c.Log = slog.New(slog.NewTextHandler(io.MultiWriter(os.Stdout, &m.log), &slog.HandlerOptions{ReplaceAttr: withoutTime}))
		s, err := server.Start(context.Background(), c)
		m.running = s
		if err != nil {
			m.recordExit(err)
		}
	})
}

// stop shuts the server down as Ctrl-C would or, if kill is set, as kill -9 would.
func (m *machine) stop(kill bool) {
	m.do(func() {
		if m.running != nil && !kill {
			_ = m.running.Stop()
		}
		m.killed = m.running != nil && kill
		m.running, m.ready = nil, false
	})
}

// files holds the contents of a directory, keyed by path.
type files map[string][]byte

func (f files) names() []string { return slices.Sorted(maps.Keys(f)) }

// backup returns a copy of the data directory.
func (m *machine) backup() (copied files) {
	m.do(func() { copied = readFiles(dataDir) })
	return copied
}

// restore replaces the data directory.
func (m *machine) restore(f files) {
	m.do(func() {
		must(os.RemoveAll(dataDir))
		writeFiles(dataDir, f)
	})
}

func readFiles(dir string) files {
	all := make(files)
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			all[name], err = os.ReadFile(filepath.Join(dir, name))
		}
		return err
	})
	if !errors.Is(err, fs.ErrNotExist) {
		must(err)
	}
	return all
}

func writeFiles(dir string, f files) {
	for _, name := range f.names() {
		path := filepath.Join(dir, name)
		must(durable.Make(filepath.Dir(path)))
		must(durable.WriteFile(path, f[name]))
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
