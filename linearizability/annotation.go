package linearizability

import (
	"errors"
	"fmt"
	"io"
)

// Annotation is something that a picture shows besides the operations, such as a fault
// or a change of leader.
type Annotation struct {
	// Lane is the row in the picture, such as "faults". Annotations with the same lane
	// share a row.
	Lane string
	// Description is the text shown.
	Description string
	// Start and End are in the time of the history. If End is before Start, for example
	// zero, the annotation marks a moment.
	Start, End int64
}

// annotationLine is a line of an annotation file.
type annotationLine struct {
	Lane        string `json:"lane"`
	Description string `json:"description"`
	Start       *int64 `json:"start"`
	End         *int64 `json:"end"`
}

var annotationNames = []string{"lane", "description", "start", "end"}

// ReadAnnotations reads an annotation file, with one JSON object per line:
//
//	{"lane":"faults","description":"S1 is down","start":4,"end":9}
//
// Without an end, the annotation marks a moment. Errors contain the line, counted from
// 1, and the field.
func ReadAnnotations(r io.Reader) ([]Annotation, error) {
	var all []Annotation
	err := readLines(r, true, func(line []byte) error {
		var a annotationLine
		if err := decodeObject(line, annotationNames, &a); err != nil {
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
