package queue

import (
	"testing"

	"quorumlab/programs"
	"quorumlab/programs/mqsim"
)

func TestWorker(t *testing.T) {
	mqsim.Test(t, mqsim.System{Programs: programs.Named{"worker": programs.Command("../cmd/worker")}, Seeds: 1})
}
