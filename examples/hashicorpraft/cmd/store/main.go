// Store runs one server of the replicated key-value store.
package main

import (
	"flag"
	"log"
	"strings"

	"quorumlab/examples/hashicorpraft"
)

var (
	number = flag.Int("number", 1, "index of this server in -hosts, starting at 1")
	hosts  = flag.String("hosts", "localhost", "comma-separated host names of all servers")
	dir    = flag.String("folder", ".", "data directory")
)

func main() {
	flag.Parse()
	log.Fatal(hashicorpraft.Run(hashicorpraft.Node{Number: *number, Hosts: strings.Split(*hosts, ","), Folder: *dir}))
}
