// Voterd is a server with one vote. It answers lines on a socket, or else on its standard input.
package main

import (
	"bufio"
	"fmt"
	"io"
	"log"
	"math/rand"
	rand2 "math/rand/v2"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"
)

var (
	mu       sync.Mutex
	voted    bool
	requests int
)

// vote has a bug: it releases the lock between its check and its vote.
func vote() bool {
	mu.Lock()
	free := !voted
	mu.Unlock()
	mu.Lock()
	voted = true
	mu.Unlock()
	return free
}

func answer(words []string) interface{} {
	switch words[0] {
	case "vote":
		return vote()
	case "deadlock":
		mu.Lock()
		return vote()
	case "panic":
		return words[7]
	case "exit":
		log.Fatal("giving up")
	case "spin":
		for len(words) > 0 {
		}
	case "race":
		go func() {
			time.Sleep(time.Millisecond)
			requests++
		}()
		time.Sleep(10 * time.Millisecond)
		requests++
	case "print":
		fmt.Println("one")
		println("two")
		fmt.Fprintln(os.Stderr, "three")
	case "sleep":
		time.Sleep(100 * time.Millisecond)
		return time.Now().UnixNano()
	case "draw":
		return rand.New(rand.NewSource(time.Now().UnixNano())).Int()
	case "random":
		return rand2.Int()
	case "pid":
		return fmt.Sprint(os.Getpid(), os.Getppid())
	case "env":
		return os.Getenv(words[1])
	case "forward":
		c, err := net.Dial(words[1], words[2])
		if err != nil {
			return err
		}
		defer c.Close()
		fmt.Fprintln(c, words[3])
		line, _ := bufio.NewReader(c).ReadString('\n')
		return strings.TrimSpace(line)
	case "trap":
		signals := make(chan os.Signal, 1)
		signal.Notify(signals, syscall.SIGTERM)
		go func() {
			<-signals
			os.Exit(7)
		}()
	case "quit":
		syscall.Kill(os.Getpid(), syscall.SIGKILL)
	case "start":
		return exec.Command(os.Args[0]).Run()
	}
	return words[0]
}

func serve(in io.Reader, out io.Writer) {
	for lines := bufio.NewReader(in); ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			return
		}
		fmt.Fprintln(out, answer(strings.Fields(line)))
	}
}

func main() {
	if len(os.Args) == 1 {
		serve(os.Stdin, os.Stdout)
		return
	}
	listener, err := net.Listen(os.Args[1], os.Args[2])
	for err == nil {
		var c net.Conn
		c, err = listener.Accept()
		go serve(c, c)
	}
	log.Fatal(err)
}
