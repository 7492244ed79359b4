package command

import (
	"math/rand/v2"
	"testing"
	"time"

	"quorumlab/programs"
	"quorumlab/programs/httpkv"
	"quorumlab/sim"
)

func TestStore(t *testing.T) {
	programs.Test(t, programs.Cluster{
		Programs: programs.Named{"db": programs.Command("../cmd/store")},
		Client:   httpkv.Store{Port: 8080, Read: "GET /{key}", Write: "PUT /{key} {value}"}.Client,
		Faults:   func(*rand.Rand, int) sim.Schedule { return nil },
		Duration: time.Second,
		Seeds:    1,
	})
}
