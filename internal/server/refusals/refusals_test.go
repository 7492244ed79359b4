package refusals_test

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/server/refusals"
)

func TestRepeatedWarningsAreSuppressedAndCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var text strings.Builder
		var limited refusals.Log
		log := slog.New(slog.NewTextHandler(&text, nil))
		for range 1000 {
			limited.Warn(log, "frequent")
			time.Sleep(50 * time.Millisecond)
		}
		assert.Equal(t, 11, strings.Count(text.String(), "\n"))
		assert.Equal(t, 1, strings.Count(text.String(), "suppressing further occurrences"))
		limited.Warn(log, "rare")
		assert.Contains(t, text.String(), "msg=rare\n")

		time.Sleep(10 * time.Second)
		text.Reset()
		limited.Warn(log, "frequent")
		limited.Warn(log, "frequent")
		assert.Regexp(t, `^.* msg=frequent omitted=990\n.* msg=frequent\n$`, text.String())
	})
}
