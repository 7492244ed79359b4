package drill

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"html/template"
	"path/filepath"
	"time"

	"quorumlab/internal/system/outfile"
	"quorumlab/linearizability"
	"quorumlab/plots"
	"quorumlab/report"
	"quorumlab/sim"
)

var page = template.Must(template.New("drill").Parse(`<main>
<h1>Drill of {{.Broker}}, seed {{.Seed}}</h1>
{{range $i, $s := .Sentences}}<p>{{if $i}}{{$s}}{{else}}<strong>{{$s}}</strong>{{end}}</p>
{{end}}{{range $title, $data := .Pictures}}<img src="{{$data}}" alt="{{$title}}">
{{end}}<table>
<tr><th>fault<th>servers<th>start (s)<th>end (s)<th>unsynced writes dropped<th>directory changes dropped<th>messages lost<th>duplicates
{{range .Faults}}<tr><td>{{.Kind}}<td>{{.Servers}}<td>{{printf "%.1f" .Start}}<td>{{printf "%.1f" .End}}<td>{{.Forgotten}}<td>{{.ForgottenNames}}<td>{{.Lost}}<td>{{.Repeated}}
{{end}}</table>
{{with .Losses}}<details><summary>Lost messages</summary><table>
<tr><th>message<th>queue<th>sent to<th>confirmed at (s)<th>when lost
{{range .}}<tr><td>{{.Value}}<td>{{.Key}}<td>S{{.Server}}<td>{{printf "%.3f" .Confirmed}}<td>{{.When}}
{{end}}</table></details>
{{end}}<p>The figures show publish operations. {{if .Losses}}Lost messages are marked with a cross in the first figure, and counted as failed in the second. {{end}}After a kill or power failure, the servers restart at the end of the shaded band. The same seed injects the same faults, but real runs are not deterministic.</p>
</main>`))

// write saves the report, the history, the fault schedule and the server logs.
func (d *drill) write() error {
	r := &d.result
	path := func(name string) string {
		r.Files = append(r.Files, filepath.Join(d.Out, fmt.Sprintf("drill-%s-%d-%s", r.Broker, r.Seed, name)))
		return r.Files[len(r.Files)-1]
	}
	var schedule sim.Schedule
	for _, s := range d.steps {
		schedule = append(schedule, s.fault(sim.Between(s.start, s.end), s.target()))
	}
	faults, err := json.Marshal(schedule)
	var history bytes.Buffer
	if err := errors.Join(err, linearizability.WriteHistory(&history, d.operations())); err != nil {
		return err
	}
	err = errors.Join(outfile.Save(path("report.html"), d.writePage),
		outfile.WriteFile(path("history.jsonl"), history.Bytes()), outfile.WriteFile(path("faults.json"), faults))
	for _, m := range d.cluster.all {
		err = errors.Join(err, outfile.WriteFile(path(m.Name+".log"), output(m)))
	}
	return err
}

// publications returns the publish operations in the form that package plots expects. Lost messages
// have the outcome Failed.
func (d *drill) publications() plots.Run {
	lost := make(map[linearizability.Message]bool)
	for _, l := range d.losses {
		lost[l.Message] = true
	}
	run := plots.Run{Name: d.result.Broker}
	for _, m := range d.work.history() {
		if m.publisher == noPublisher {
			continue
		}
		outcome := plots.Unknown
		if lost[m.Message] {
			outcome = plots.Failed
		} else if m.confirmed {
			outcome = plots.OK
		}
		run.Operations = append(run.Operations, plots.Operation{Call: m.sent, Latency: m.completed - m.sent, Outcome: outcome})
	}
	for _, f := range d.result.Faults {
		run.Length = time.Duration(f.End * float64(time.Second))
		run.Faults = append(run.Faults, plots.Band{Start: time.Duration(f.Start * float64(time.Second)), End: run.Length, Label: f.Kind + " " + f.Servers})
	}
	return run
}

func (d *drill) writePage(path string) error {
	run := d.publications()
	data := struct {
		Result
		Losses   []loss
		Pictures map[string]template.URL // keyed by figure title
	}{d.result, d.losses, make(map[string]template.URL)}
	for _, figure := range []*plots.Figure{plots.ConfirmationsOverTime(run), plots.ThroughputOverTime(run)} {
		svg, err := figure.SVG()
		if err != nil {
			return err
		}
		data.Pictures[figure.Title] = report.Inline(svg)
	}
	return report.Page{Title: fmt.Sprintf("Drill of %s: %s", d.result.Broker, d.result.Verdict), Template: page, Data: data}.Save(path)
}
