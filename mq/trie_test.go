package mq_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/system/cputime"
	"quorumlab/mq"
	"quorumlab/mq/reference"
)

// wildcardTypes lists the exchange types that route with a trie, along with each type's
// separator and single-word wildcard.
var wildcardTypes = []struct {
	kind           mq.ExchangeType
	separator, one string
}{{mq.Topic, ".", "*"}, {mq.MQTT, "/", "+"}}

// The test binds and unbinds many patterns that share words. The trie must route like the
// reference implementation, which compares the key with every pattern.
func TestTrieRoutingMatchesReference(t *testing.T) {
	for _, x := range wildcardTypes {
		random := rand.New(rand.NewPCG(1, uint64(x.kind)))
		text := func(words ...string) string {
			list := make([]string, random.IntN(5))
			for i := range list {
				list[i] = words[random.IntN(len(words))]
			}
			return strings.Join(list, x.separator)
		}
		s, naive := newService(), new(reference.Machine)
		apply := func(c mq.Command) { require.Equal(t, naive.Apply(c), result(c, s.do(c)), "%T%+v", c, c) }
		apply(mq.DeclareExchange{Exchange: "x", Type: x.kind})
		var bound []mq.Bind
		for range 3000 {
			queue := fmt.Sprint("q", random.IntN(30))
			switch n := random.IntN(100); {
			case n < 25:
				bind := mq.Bind{Exchange: "x", Queue: queue, Pattern: text("a", "b", "$c", "", x.one, "#")}
				apply(mq.DeclareQueue{Queue: queue})
				apply(bind)
				bound = append(bound, bind)
			case n < 40 && len(bound) > 0:
				apply(mq.Unbind(bound[random.IntN(len(bound))]))
			case n < 50:
				apply(mq.DeleteQueue{Queue: queue}) // the response includes the queue's message count
			case n < 51:
				restored := mq.New()
				require.NoError(t, restored.Restore(s.Snapshot()))
				s.Machine = restored
			default:
				apply(mq.Publish{Exchange: "x", Key: text("a", "a", "b", "b", "$c", "", "*", "#"), Messages: bodies(1)})
			}
		}
		require.Equal(t, naive.String(), s.Dump())
	}
}

// A backtracking matcher would try more than 10^30 ways to match this pattern.
func TestWildcardMatchingAvoidsBacktracking(t *testing.T) {
	require.False(t, mq.Topic.Matches(strings.Repeat("#.a.", 60)+"b", strings.Repeat("a.", 127)+"a"))
}

// BenchmarkRouting publishes messages that match exactly one of an exchange's 1 or 5,000
// bindings. Each binding has a separate queue. The messages go to the same queue in both
// cases, so only the routing cost differs.
//
//	go test ./mq -run '^$' -bench Routing
func BenchmarkRouting(b *testing.B) {
	for _, x := range wildcardTypes {
		for _, bindings := range []int{1, 5000} {
			b.Run(fmt.Sprintf("%v/bindings=%d", x.kind, bindings), func(b *testing.B) {
				s := newService()
				s.do(mq.DeclareExchange{Exchange: "x", Type: x.kind})
				for i := range bindings {
					name := fmt.Sprint("device", i)
					words := [][]string{{"site", name, x.one}, {x.one, name, "#"}, {"site", x.one, name}}[i%3]
					s.do(mq.DeclareQueue{Queue: name, Options: mq.QueueOptions{MaxLength: 100}})
					s.do(mq.Bind{Exchange: "x", Queue: name, Pattern: strings.Join(words, x.separator)})
				}
				key := strings.Join([]string{"site", "device0", "temperature"}, x.separator)
				publish := s.stamped(mq.Publish{Exchange: "x", Key: key, Mandatory: true, Messages: bodies(1)})
				b.ReportAllocs()
				began := cputime.Total()
				for b.Loop() {
					if s.Apply(publish)[0] != 0 {
						b.Fatal("the publish was rejected")
					}
				}
				b.ReportMetric(float64(cputime.Total()-began)/float64(b.N), "cpu-ns/op")
			})
		}
	}
}
