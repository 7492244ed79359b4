package linearizability

import (
	"fmt"
	"io"

	"github.com/anishathalye/porcupine"
)

// WriteHTML renders r.Core, the counterexample for a violation, as a self-contained HTML page that
// shows the partial linearizations that were tried. The diagram renumbers the clients from zero,
// but each operation's description includes the original client number. The time axis preserves
// order but is not to scale.
//
// WriteHTML returns an error if the verdict is not a violation, if the report has no Order, or if
// an annotation has no lane.
func (r Report) WriteHTML(w io.Writer, annotations ...Annotation) error {
	if r.Verdict != VerdictViolation {
		return fmt.Errorf("no violation to visualise: the verdict is %v", r.Verdict)
	}
	if r.visualization == nil {
		return fmt.Errorf("cannot visualise a core of %d operations: it exceeds the limit of %d, or the search timed out",
			len(r.Core), maxExplained)
	}
	lanes := make([]porcupine.Annotation, len(annotations))
	for i, a := range annotations {
		if a.Lane == "" {
			return fmt.Errorf("annotation %d: lane: missing", i+1)
		}
		lanes[i] = porcupine.Annotation{Tag: a.Lane, Description: a.Description, Start: a.Start, End: a.End}
	}
	// Work on a copy, so that these annotations do not leak into later calls.
	info := r.visualization.info
	info.AddAnnotations(lanes)
	return porcupine.Visualize(r.visualization.model, info, w)
}
