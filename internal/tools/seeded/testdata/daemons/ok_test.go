package daemons

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestOKRestart(t *testing.T) {
	s := start(t)
	want(t, s.call("vote"), true)
	want(t, s.call("vote"), false)
	want(t, s.kill(), "signal: killed")
	want(t, s.reply(), "no answer")
	want(t, s.Process.Kill(), os.ErrProcessDone)
	_, err := net.Dial("unix", s.address)
	want(t, errors.Is(err, syscall.ECONNREFUSED), true)
	want(t, exec.Command(voterd, "unix", s.address).Run(), "exit status 1") // the file is still there
	want(t, os.Remove(s.address), nil)
	want(t, startAt(t, "unix", s.address).call("vote"), true)
}

func TestOKBetweenChildren(t *testing.T) {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	want(t, err, nil)
	address := free.Addr().String()
	want(t, exec.Command(voterd, "tcp", address).Run(), "exit status 1")
	free.Close()
	a := start(t)
	for i := 0; i < 2; i++ {
		b := startAt(t, "tcp", address)
		want(t, a.call("forward tcp", address, "pid"), fmt.Sprint(b.Process.Pid, os.Getpid()))
		want(t, b.call("forward unix", a.address, "pid"), fmt.Sprint(a.Process.Pid, os.Getpid()))
		b.kill()
		want(t, strings.HasSuffix(a.call("forward tcp", address, "pid"), "connection refused"), true)
	}
}

func TestOKClocks(t *testing.T) {
	a, b := start(t), start(t)
	want(t, a.call("random") == b.call("random"), false)
	before := time.Now()
	woke, _ := strconv.ParseInt(a.call("sleep"), 10, 64)
	want(t, woke >= before.Add(100*time.Millisecond).UnixNano(), true)
	want(t, woke <= time.Now().UnixNano(), true)
	want(t, a.call("draw") == b.call("draw"), false)
}

func TestOKLongMessage(t *testing.T) {
	long := strings.Repeat("x", 5<<20)
	want(t, start(t).call(long), long)
}

func TestOKPrints(t *testing.T) {
	s := start(t)
	fmt.Println("zero")
	s.call("print")
	fmt.Println("four")
}

func TestOKPipes(t *testing.T) {
	long := strings.Repeat("x", 200<<10)
	c := exec.Command("./voterd")
	c.Dir = "main"
	c.Env = []string{"ROLE=leader"}
	c.Stdin = strings.NewReader("env ROLE\n" + long + "\n")
	out, err := c.Output()
	want(t, err, nil)
	want(t, string(out), "leader\n"+long+"\n")
}

func TestOKEnds(t *testing.T) {
	for _, end := range [][3]string{{"exit", "exit status 1", "giving up"}, {"panic", "exit status 2", "index out of range"}, {"quit", "signal: killed", ""}} {
		c := exec.Command(voterd)
		c.Stdin = strings.NewReader(end[0] + "\n")
		out, err := c.CombinedOutput()
		want(t, err, end[1])
		want(t, strings.Contains(string(out), end[2]), true)
	}
}

func TestOKSignals(t *testing.T) {
	a, b := start(t), start(t)
	a.Process.Signal(syscall.SIGTERM)
	want(t, a.Wait(), "signal: terminated")

	b.Process.Signal(syscall.SIGSTOP)
	b.SetReadDeadline(time.Now().Add(200 * time.Millisecond))
	want(t, b.call("sleep"), "no answer")
	b.SetReadDeadline(time.Time{})
	b.Process.Signal(syscall.SIGCONT)
	want(t, b.reply() == "no answer", false)

	b.call("trap")
	b.Process.Signal(syscall.SIGTERM)
	want(t, b.Wait(), "exit status 7")
}

func TestOKStartsItself(t *testing.T) {
	if os.Getenv("ROLE") == "helper" {
		t.Fatal("as expected")
	}
	c := exec.Command(os.Args[0], "-test.run=StartsItself")
	c.Env = append(os.Environ(), "ROLE=helper")
	want(t, c.Run(), "exit status 1")
}

func TestOKNoSuchProgram(t *testing.T) {
	want(t, errors.Is(exec.Command("main/nothing").Run(), os.ErrNotExist), true)
}
