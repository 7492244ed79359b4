package broken

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"quorumlab/lab"
	"quorumlab/programs"
	"quorumlab/sim"
)

// request leaves its connection open until the server closes it.
func request(*programs.Machine, *rand.Rand) error {
	conn, err := net.Dial("tcp", "s1:80")
	if err != nil {
		return err
	}
	io.WriteString(conn, "GET / HTTP/1.1\r\nHost: s1\r\n\r\n")
	_, err = conn.Read(make([]byte, 1))
	go func() {
		io.Copy(io.Discard, conn)
		conn.Close()
	}()
	return err
}

// killedAt returns a cluster whose server takes a second to start, and is killed at the given time.
// When the server restarts, it first calls recovery.
func killedAt(at time.Duration, recovery func() error) programs.Cluster {
	return programs.Cluster{
		Servers: 1, Seeds: 1, Step: request, KeepWrites: true, Faults: crashAt(at),
		Duration: time.Second, Settle: 2 * time.Second, Clients: []lab.Load{{Sessions: 1, Think: 500 * time.Millisecond}},
		Main: func(*programs.Machine) error {
			if os.Mkdir("lock", 0o755) != nil {
				if err := recovery(); err != nil {
					return err
				}
			}
			time.Sleep(time.Second)
			return http.ListenAndServe(":80", http.NotFoundHandler())
		},
	}
}

func locked() error {
	fmt.Println("found a lock")
	return errors.New("the directory is locked")
}

func waitsForLock() error {
	for {
		fmt.Println("found a lock")
		time.Sleep(500 * time.Millisecond)
	}
}

func slowRecovery() error {
	time.Sleep(20 * time.Second)
	return nil
}

func TestStepsEarlyKill(t *testing.T) { programs.Test(t, killedAt(time.Second/2, waitsForLock)) }
func TestStepsLateKill(t *testing.T)  { programs.Test(t, killedAt(3*time.Second, waitsForLock)) }
func TestStepsExits(t *testing.T)     { programs.Test(t, killedAt(3*time.Second, locked)) }

// TestStepsSlowStart has no verdict, because the run ends before the first step succeeds.
func TestStepsSlowStart(t *testing.T) { programs.Test(t, killedAt(time.Second/2, slowRecovery)) }

// TestRecoversSlowly is correct.
func TestRecoversSlowly(t *testing.T) { programs.Test(t, killedAt(3*time.Second, slowRecovery)) }

// TestRunsOutOfWork is correct: its later steps fail with or without the crash.
func TestRunsOutOfWork(t *testing.T) {
	c := killedAt(3*time.Second, func() error { return nil })
	c.Date = time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)
	c.Step = func(m *programs.Machine, r *rand.Rand) error {
		if time.Now().After(c.Date.Add(3 * time.Second)) {
			return errors.New("no work left")
		}
		return request(m, r)
	}
	programs.Test(t, c)
}

// shutDown returns a cluster whose server closes dozens of connections when it restarts. Before
// that, it calls lastWords.
func shutDown(lastWords func()) programs.Cluster {
	pid := syscall.Getpid()
	return programs.Cluster{
		Servers: 1, Seeds: 1, Step: request, Duration: time.Second, Settle: time.Second,
		Faults: func(*rand.Rand, int) sim.Schedule { return sim.Schedule{programs.Restart(2*time.Second, "S1")} },
		Main: func(*programs.Machine) error {
			stop := make(chan os.Signal, 1)
			signal.Notify(stop, syscall.SIGTERM)
			server := &http.Server{Addr: ":80", Handler: http.NotFoundHandler()}
			// Use a different part of the heap in each process.
			var padding [][]*int
			server.ConnState = func(net.Conn, http.ConnState) {
				for size := range pid % 64 {
					padding = append(padding, make([]*int, size))
				}
			}
			go server.ListenAndServe()
			<-stop
			lastWords()
			return server.Shutdown(context.Background())
		},
	}
}

// TestShutdown is correct. Package http closes the connections in the iteration order of a map with
// pointer keys.
func TestShutdown(t *testing.T) { programs.Test(t, shutDown(func() {})) }

// TestStepsDiffer prints the real process ID, which differs between runs.
func TestStepsDiffer(t *testing.T) {
	pid := syscall.Getpid()
	programs.Test(t, shutDown(func() {
		http.Header{"Pid": {fmt.Sprint(pid)}}.Write(os.Stdout)
	}))
}
