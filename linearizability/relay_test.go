package linearizability

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/system/watchdog"
)

func TestSearchPropagatesModelPanicAndGoexit(t *testing.T) {
	h := History{{Input: Command{Text: "add"}, Output: "ok", Call: 1, Return: 2, Outcome: OutcomeOK}}
	for want, next := range map[string]func() any{
		"wrong":      func() any { panic("wrong") },
		"<nil>":      func() any { runtime.Goexit(); return nil },
		"unhashable": func() any { return []int{1} },
	} {
		m := Own("broken", any(0), func(any, string) (any, string) { return next(), "ok" }, nil)
		ending := watchdog.Catch(func() { m.decide(h, 0) })
		assert.False(t, ending.Returned, want)
		assert.Contains(t, fmt.Sprint(ending.Panic), want)
	}
}
