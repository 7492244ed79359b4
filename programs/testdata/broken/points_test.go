package broken

import (
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"sync"
	"testing"
	"time"

	"quorumlab/programs"
	"quorumlab/sim"
)

// files returns a store with a file for each key.
func files(save func(name string, value []byte) error) func(*programs.Machine) error {
	return func(*programs.Machine) error {
		var mu sync.Mutex
		return http.ListenAndServe(":8080", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			mu.Lock()
			defer mu.Unlock()
			if r.Method != http.MethodPut {
				value, _ := os.ReadFile(r.URL.Path[1:])
				w.Write(value)
			} else if value, err := io.ReadAll(r.Body); err != nil || save(r.URL.Path[1:], value) != nil {
				panic(http.ErrAbortHandler)
			}
		}))
	}
}

func inPlace(name string, value []byte) error {
	return os.WriteFile(name, value, 0o644) // a kill can leave it empty
}

func byRename(name string, value []byte) error {
	return errors.Join(os.WriteFile("new", value, 0o644), os.Rename("new", name))
}

func TestInPlace(t *testing.T) {
	programs.Test(t, programs.Cluster{Servers: 1, Main: files(inPlace), Client: Connect, KeepWrites: true})
}

// every tries the crash points of a few operations.
func every(save func(string, []byte) error, keepWrites bool) programs.Cluster {
	return programs.Cluster{
		Servers: 1, Main: files(save), Client: Connect, KeepWrites: keepWrites, EveryCrashPoint: true,
		Duration: 500 * time.Millisecond, Settle: time.Second,
	}
}

func TestEveryPointInPlace(t *testing.T)  { programs.Test(t, every(inPlace, true)) }
func TestEveryPointUnsynced(t *testing.T) { programs.Test(t, every(byRename, false)) }

// TestEveryPointPasses and TestNeedsAll are correct.
func TestEveryPointPasses(t *testing.T) { programs.Test(t, every(byRename, true)) }

// withOthers returns a store on S1 that needs the other servers to be up: for each write, or only to start.
func withOthers(eachWrite bool) programs.Cluster {
	reach := func(m *programs.Machine) {
		for server := 2; server <= len(m.Servers()); server++ {
			for {
				if c, err := net.DialTimeout("tcp", m.Endpoint(server, 8080), time.Second); err == nil {
					c.Close()
					break
				}
				time.Sleep(100 * time.Millisecond)
			}
		}
	}
	return programs.Cluster{Client: Connect, KeepWrites: true, Seeds: 30, Main: func(m *programs.Machine) error {
		if m.Number() == 1 {
			reach(m)
		}
		return files(func(name string, value []byte) error {
			if eachWrite {
				reach(m)
			}
			return byRename(name, value)
		})(m)
	}}
}

func TestNeedsAll(t *testing.T)        { programs.Test(t, withOthers(true)) }
func TestNeedsAllToStart(t *testing.T) { programs.Test(t, withOthers(false)) }

func TestFaultForHandlers(t *testing.T) {
	programs.Test(t, programs.Cluster{Servers: 1, Seeds: 1, Main: files(byRename), Client: Connect, Faults: func(*rand.Rand, int) sim.Schedule {
		return sim.Schedule{sim.Transfer{Instant: sim.At(time.Second), Target: "S1"}}
	}})
}

// TestEveryPointAfterExit has a store that works only in its second life.
func TestEveryPointAfterExit(t *testing.T) {
	c := every(inPlace, true)
	c.Duration, c.Main = 3*time.Second, func(m *programs.Machine) error {
		if os.Mkdir("begun", 0o755) == nil {
			return errors.New("not yet")
		}
		return files(inPlace)(m)
	}
	programs.Test(t, c)
}

// TestEveryPointInFirstStart has a store that can't start if its first start was killed.
func TestEveryPointInFirstStart(t *testing.T) {
	c := every(byRename, true)
	c.Main = func(m *programs.Machine) error {
		if format, err := os.ReadFile("format"); err != nil {
			inPlace("format", []byte("1"))
		} else if len(format) == 0 {
			panic("unknown format")
		}
		return files(byRename)(m)
	}
	programs.Test(t, c)
}

func TestEveryPointIdle(t *testing.T) {
	programs.Test(t, programs.Cluster{
		Servers: 1, Main: func(*programs.Machine) error { select {} }, EveryCrashPoint: true, Settle: time.Second,
		Step: func(*programs.Machine, *rand.Rand) error { return nil },
	})
}

func TestWrongLine(t *testing.T) {
	programs.Test(t, programs.Cluster{Servers: 1, Seeds: 1, Settle: time.Second, Main: files(inPlace), Client: Connect, Faults: func(*rand.Rand, int) sim.Schedule {
		return sim.Schedule{sim.CrashPoint{Span: sim.Between(0, time.Second), Target: "S1", After: "points_test.go:1"}}
	}})
}

// exitingReplica returns a cluster whose second server cannot start. Its clients do not notice.
func exitingReplica() programs.Cluster {
	return programs.Cluster{Servers: 2, Seeds: 1, Settle: 5 * time.Second, Client: Connect, Faults: func(*rand.Rand, int) sim.Schedule { return nil },
		Main: func(m *programs.Machine) error {
			if m.Number() == 2 {
				return errors.New("damaged log")
			}
			return files(byRename)(m)
		}}
}

func TestReplicaExits(t *testing.T) { programs.Test(t, exitingReplica()) }

func TestReplicaExitsWithSafetyOnly(t *testing.T) {
	c := exitingReplica()
	c.SafetyOnly = true
	programs.Test(t, c)
}

func TestNegativeDuration(t *testing.T) {
	programs.Test(t, programs.Cluster{Main: files(byRename), Client: Connect, Duration: -1})
}
