// Command play serves the player and the course on localhost. It is equivalent to "quorumlab play"
// without arguments, but compiles in about half the time:
//
//	go run ./cmd/play
package main

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"time"

	"quorumlab/internal/text/intflag"
	"quorumlab/play/site"
)

func main() {
	port := flag.Int("port", site.DefaultPort, "`port` to listen on; a free port replaces 0, or the default if it is in use")
	portFlag := flag.Lookup("port")
	portFlag.Value = &intflag.Decimal{Value: portFlag.Value}
	flag.Parse()
	if flag.NArg() > 0 {
		fail("this command takes no arguments; to open a link or file, run go run ./cmd/quorumlab play LINK")
	}
	listener, err := site.Listen(*port)
	if err != nil {
		fail("--port: " + err.Error())
	}
	fmt.Printf("Open http://%s/\n", listener.Addr())
	server := &http.Server{Handler: site.Handler(), ReadHeaderTimeout: 10 * time.Second}
	fail(server.Serve(listener).Error())
}

func fail(problem string) {
	fmt.Fprintln(os.Stderr, "play:", problem)
	os.Exit(2)
}
