package cluster

import (
	"bytes"
	_ "embed"
	"html/template"

	"quorumlab/internal/grading/steer"
	"quorumlab/internal/grading/steps"
	"quorumlab/internal/system/atomicfile"
	"quorumlab/node"
)

// When the grader schedules every message and timeout itself (see package steer), the run has no
// realistic timing and no fault schedule, so the browser-based player cannot display it. Its HTML
// page shows a space-time diagram instead, with one row per step.

//go:embed diagram.html
var diagramPage string

// diagram is the template data for diagram.html. Coordinates are percentages of the diagram's width
// and height.
type diagram struct {
	steer.Story
	Title   string
	Columns []column
	Rows    []row
}

type column struct {
	Name string
	X    float64
}

type row struct {
	Text         string
	X, Y         float64
	FromX, FromY float64 // point at which the delivered message was sent
	HasMessage   bool
	Refusal      bool
	Forbidden    bool
}

func writeDiagram(path, title string, s steer.Story) error {
	x := func(server node.ID) float64 { return 100 * (float64(server) - 0.5) / float64(s.Servers) }
	y := func(step int) float64 { return max(100*(float64(step)-0.5)/float64(len(s.Steps)), 0) }
	d := diagram{Story: s, Title: title}
	for id := node.ID(1); int(id) <= s.Servers; id++ {
		d.Columns = append(d.Columns, column{steps.Name(id), x(id)})
	}
	for i, step := range s.Steps {
		d.Rows = append(d.Rows, row{
			Text: step.Text, X: x(step.Server), Y: y(i + 1),
			FromX: x(step.Sender), FromY: y(step.SentIn), HasMessage: step.Sender != 0,
			Refusal:   step.Refusal,
			Forbidden: i+1 == s.Step,
		})
	}
	page, err := template.New("diagram").Parse(diagramPage)
	if err != nil {
		return err
	}
	var b bytes.Buffer
	err = page.Execute(&b, d)
	if err != nil {
		return err
	}
	return atomicfile.Write(path, b.Bytes(), 0o644)
}
