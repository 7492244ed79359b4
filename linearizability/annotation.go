package linearizability

import (
	"errors"
	"fmt"
	"io"
)

// Annotation is an event, such as a fault or a leader change, that [Report.WriteHTML] draws
// alongside the operations.
type Annotation struct {
	// Lane names the row of the diagram in which the annotation appears, such as "faults".
	// Annotations with the same Lane share a row.
	Lane string
	// Description is the label shown in the diagram.
	Description string
	// Start and End use the same clock as the history. If End is before Start (for example, if it
	// is left zero), the annotation marks a single point in time.
	Start, End int64
}

// annotationLine is the JSON form of one line in an annotation file.
type annotationLine struct {
	Lane        string `json:"lane"`
	Description string `json:"description"`
	Start       *int64 `json:"start"`
	End         *int64 `json:"end"`
}

// ReadAnnotations reads an annotation file, which contains one JSON object per line:
//
//	{"lane":"faults","description":"S1 is down","start":4,"end":9}
//
// If "end" is omitted, the annotation marks a single point in time. Errors identify the 1-based
// line number and the invalid field.
func ReadAnnotations(r io.Reader) ([]Annotation, error) {
	var all []Annotation
	err := readLines(r, true, func(line []byte) error {
		var a annotationLine
		if err := decodeObject(line, &a); err != nil {
			return err
		}
		switch {
		case a.Lane == "":
			return errors.New("lane: missing")
		case a.Start == nil:
			return errors.New("start: missing")
		case a.End != nil && *a.End < *a.Start:
			return fmt.Errorf("end: %d is before start %d", *a.End, *a.Start)
		}
		end := *a.Start
		if a.End != nil {
			end = *a.End
		}
		all = append(all, Annotation{Lane: a.Lane, Description: a.Description, Start: *a.Start, End: end})
		return nil
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}
