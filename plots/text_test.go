package plots

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestNoLineBreakBeforeUnit(t *testing.T) {
	assert.Equal(t, []string{"outage (ms)", "from", "30 seeds,", "1 s."}, words("outage (ms) from 30 seeds, 1 s."))
}

func TestWrapWideText(t *testing.T) {
	style := textStyle(10, black)
	lines := wrapToFit("S1 崩溃之后，集群选出Raft领导者（很快）。", style, 60)
	require.Equal(t, []string{"S1 崩溃之", "后，集群选出", "Raft领导者", "（很快）。"}, lines)
	require.EqualValues(t, 2*axisText.Font.Size, newPlot("", "").X.Label.TextStyle.Width("时间"))
}
