// Command quorumlab-pool distributes a sweep across many machines.
package main

import "quorumlab/pool"

func main() { pool.Main() }
