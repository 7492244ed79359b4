package play

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// A challenge opens paused, and a selected server's buttons do not start playback. A hint that tells
// the student to wait must therefore first mention a button that starts playback.
func TestHintsStartPlaybackBeforeWaiting(t *testing.T) {
	waits := regexp.MustCompile(`(?i)\bwait (until|for)\b`)
	checked := 0
	for name, text := range lessons(t) {
		_, hint, _ := strings.Cut(text, "<summary>Hint</summary>")
		hint, _, _ = strings.Cut(hint, "</details>")
		if at := waits.FindStringIndex(hint); at != nil {
			checked++
			assert.Regexp(t, `\*Play\*|Send a request|Partition the network`, hint[:at[0]], name)
		}
	}
	assert.Positive(t, checked)
}
