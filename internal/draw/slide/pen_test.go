package slide

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestLongCaptionIsTruncatedAtSentenceBoundary(t *testing.T) {
	const first, second = "S1 commits entry 2.", "S3 can still win."
	space := captionStyle.width(first)
	assert.Equal(t, []string{first, second}, captionStyle.wrapSentences(first+" "+second, space, 2))
	assert.Equal(t, []string{first}, captionStyle.wrapSentences(first+" According to §5.4.2 of the paper, it must not.", space, 2))
	assert.Regexp(t, "^S1.*…$", captionStyle.wrapSentences(first+" "+second, space/2, 1)[0])
}

func TestWrapWideText(t *testing.T) {
	lines := style{size: 10}.wrap("S1 崩溃之后，集群选出Raft领导者（很快）。", 60, 4)
	assert.Equal(t, []string{"S1 崩溃之", "后，集群选出", "Raft领导者", "（很快）。"}, lines)
}
