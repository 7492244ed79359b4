package figure

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2/maybe"

	"quorumlab/internal/study"
	"quorumlab/internal/system/outfile"
	"quorumlab/plots"
)

// Save writes each figure as SVG, PNG and PDF, its numbers as CSV, and a CSV file with a row for each run. It
// returns their paths.
func Save(t *study.Table, command, dir string) (written []string, err error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	out := files{base: filepath.Join(dir, t.FileName())}
	out.draw(Draw(t, command), ".svg", ".png", ".pdf")
	out.write(".csv", t.CSV())
	out.write("-runs.csv", t.RunsCSV())
	for _, v := range t.Views() {
		name := "-" + v.Name
		out.draw(DrawView(t, v, command), name+".svg", name+".png", name+".pdf")
		out.write(name+".csv", v.CSV())
	}
	return out.written, out.err
}

// files writes files whose paths begin alike, until the first error.
type files struct {
	base    string
	written []string
	err     error
}

func (f *files) draw(figure *plots.Figure, endings ...string) {
	for _, ending := range endings {
		f.add(ending, func(path string) error {
			if err := figure.Save(path); err != nil {
				return fmt.Errorf("figure: %w", err)
			}
			return nil
		})
	}
}

func (f *files) write(ending string, content []byte) {
	f.add(ending, func(path string) error { return maybe.WriteFile(path, content, 0o644) })
}

func (f *files) add(ending string, save func(path string) error) {
	if f.err != nil {
		return
	}
	f.err = outfile.Save(f.base+ending, save)
	if f.err == nil {
		f.written = append(f.written, f.base+ending)
	}
}
