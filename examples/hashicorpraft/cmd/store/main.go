// Store runs one server of the replicated key-value store.
package main

import (
	"flag"
	"log"
	"strings"

	"quorumlab/examples/hashicorpraft"
)

var (
	number = flag.Int("number", 1, "of this server, counted from 1")
	hosts  = flag.String("hosts", "localhost", "of all servers, with commas")
	dir    = flag.String("folder", ".", "for the data")
)

func main() {
	flag.Parse()
	log.Fatal(hashicorpraft.Run(hashicorpraft.Node{Number: *number, Hosts: strings.Split(*hosts, ","), Folder: *dir}))
}
