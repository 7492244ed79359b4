package daemons

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"
)

func TestBugVotesTwice(t *testing.T) {
	s := start(t)
	second := s.dial(t)
	fmt.Fprintln(s, "vote")
	if second.call("vote") == s.reply() {
		t.Fatal("the server has voted twice")
	}
}

func TestBugPanics(t *testing.T) { want(t, start(t).call("panic"), "an answer") }

func TestBugDeadlock(t *testing.T) { start(t).call("deadlock") }

func TestBugNoAnswer(t *testing.T) {
	c := exec.Command(voterd)
	c.Stdin = strings.NewReader("deadlock\n")
	want(t, c.Start(), nil)
	defer c.Process.Kill()
	time.Sleep(time.Minute)
	t.Fatal("no answer")
}

func TestGrandchild(t *testing.T) { start(t).call("start") }

func TestSpins(t *testing.T) { start(t).call("spin") }

func TestRace(t *testing.T) { start(t).call("race") }

func TestBroken(t *testing.T) { exec.Command("main/broken").Run() }

func TestBuildsFirst(t *testing.T) {
	path := t.TempDir() + "/server"
	want(t, exec.Command("go", "build", "-o", path, "main/voterd.go").Run(), nil)
	want(t, exec.Command(path).Run(), nil)
}
