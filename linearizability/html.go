package linearizability

import (
	"fmt"
	"io"

	"github.com/anishathalye/porcupine"
)

// WriteHTML draws the core of a violation as a self-contained HTML page, with the
// orders that were tried. The picture numbers clients from zero; the descriptions of
// the operations contain the numbers from the history. Times are drawn in order, not to
// scale.
//
// It returns an error if there is no violation, if the report has no Order, or if an
// annotation has no lane.
func (r Report) WriteHTML(w io.Writer, annotations ...Annotation) error {
	if r.Verdict != VerdictViolation {
		return fmt.Errorf("the verdict is %v: there is no violation to draw", r.Verdict)
	}
	if r.visualization == nil {
		return fmt.Errorf("a core of %d operations is too large to draw: the limit is %d, or the time ran out",
			len(r.Core), maxExplained)
	}
	lanes := make([]porcupine.Annotation, len(annotations))
	for i, a := range annotations {
		if a.Lane == "" {
			return fmt.Errorf("annotation %d: lane: missing", i+1)
		}
		lanes[i] = porcupine.Annotation{Tag: a.Lane, Description: a.Description, Start: a.Start, End: a.End}
	}
	// Use a copy, so that the annotations don't appear in the next picture.
	info := r.visualization.info
	info.AddAnnotations(lanes)
	return porcupine.Visualize(r.visualization.model, info, w)
}
