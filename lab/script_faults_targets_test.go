package lab

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/sim"
)

func TestFaultThatMissesALaterClient(t *testing.T) {
	var cases wantingCases
	for name, inject := range map[string]func(*Script){
		"partition": func(s *Script) { s.Partition(sim.All, sim.Clients) },
		"filter":    func(s *Script) { s.Begin(sim.Filter{To: sim.Clients, Drop: 1}) },
	} {
		for earlier := range 2 {
			cases.fail(fmt.Sprint(name, earlier), func(t *testing.T, s Scenario) {
				s.RunScript(t, func(_ *testing.T, cluster *Script) {
					for range earlier {
						cluster.Put("x", "1")
					}
					inject(cluster)
					cluster.Put("x", "2")
					cluster.Heal()
				})
			}, Scenario{}, "a client was created later")
		}
	}
	cases.verify(t)
}

func TestSameStateConcernsMembers(t *testing.T) {
	Scenario{Spares: 2}.RunScript(t, func(t *testing.T, cluster *Script) {
		cluster.Put("x", "1")
		cluster.WaitForSameState()
		cluster.ChangeMembership(2, 3, 4)
		cluster.Cut("S4")
		cluster.Put("x", "2")
		cluster.Heal()
		cluster.WaitForSameState()
		assert.Equal(t, cluster.State(2), cluster.State(4))
	})
}

func TestExpiryAsFirstStep(t *testing.T) {
	Scenario{Seeds: 5}.RunScript(t, func(t *testing.T, cluster *Script) {
		cluster.Begin(sim.Expiry{Target: "S3"})
		assert.EqualValues(t, 3, cluster.WaitForLeader())
		assert.Less(t, cluster.Now(), 50*time.Millisecond)
		cluster.Put("x", "1")
	})
}
