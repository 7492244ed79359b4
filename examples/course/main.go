// Command course contains the example programs for the lesson in docs/course/q5-real-code.md:
//
//	go run ./examples/course counter
//	go run ./examples/course channel
//	go run ./examples/course produce [URL]
//	go run ./examples/course consume [URL]
package main

import (
	"fmt"
	"os"
)

const defaultURL = "amqp://guest:guest@localhost:5672/"

func main() {
	program, url := "", defaultURL
	if len(os.Args) > 1 {
		program = os.Args[1]
	}
	if len(os.Args) > 2 {
		url = os.Args[2]
	}
	var err error
	switch program {
	case "counter":
		err = runCounter()
	case "channel":
		runChannel()
	case "produce":
		err = withQueue(url, produce)
	case "consume":
		err = withQueue(url, consume)
	default:
		fmt.Fprintln(os.Stderr, "usage: course counter | channel | produce [URL] | consume [URL]")
		os.Exit(2)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
