package wrap

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestColumns(t *testing.T) {
	for text, want := range map[string]int{"": 0, "Größe→µs": 8, "S1 选举": 7, "リーダー": 8, "선거": 4, "（ｶ）": 5} {
		assert.Equal(t, want, Columns(text), text)
	}
}

func TestSplitWide(t *testing.T) {
	for _, want := range []string{"", "crash,start=1s", "选|举", "在|Raft|中，|选|（主）。", "リー|ダー", `"订|单"`} {
		pieces := SplitWide(strings.ReplaceAll(want, "|", ""))
		assert.Equal(t, want, strings.Join(pieces, "|"))
	}
}
