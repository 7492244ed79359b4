package slide

import (
	"fmt"

	"github.com/google/renameio/v2/maybe"

	"quorumlab/internal/canvas"
	"quorumlab/internal/sequence"
)

// Render lays out a diagram and returns an SVG, a PNG and a PDF file for each slide.
func Render(d sequence.Diagram) (files []sequence.File) {
	for i, s := range Layout(d) {
		name := "sequence"
		if i > 0 {
			name = fmt.Sprint("sequence-", i+1)
		}
		files = append(files,
			s.file(name+".svg", canvas.SVG(d.Description)),
			s.file(name+".png", canvas.PNG),
			s.file(name+".pdf", canvas.PDF(s.Title)),
		)
	}
	return files
}

func (s *Slide) file(name string, format canvas.Format) sequence.File {
	return sequence.File{Name: name, Write: func(path string) error {
		c := format(width, height)
		s.Draw(c)
		content, err := canvas.Encode(c)
		if err != nil {
			return fmt.Errorf("drawing %q: %w", path, err)
		}
		return maybe.WriteFile(path, content, 0o644)
	}}
}
