package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorumlab/linearizability"
	"quorumlab/play/page"
)

// operationsPage is the JSON input for the history page. See play/page/history/history.js.
type operationsPage struct {
	Title string          `json:"title"`
	Why   string          `json:"why"`
	Text  string          `json:"text"`
	Rows  []operationsRow `json:"rows"`
}

// operationsRow is a row of the history page. It shows either one client or one kind of fault.
type operationsRow struct {
	Name  string           `json:"name"`
	Items []operationsItem `json:"items"`
}

// operationsItem is an operation or fault on the history page. From and To are indexes into the
// sorted list of distinct timestamps.
type operationsItem struct {
	Text   string `json:"text"`
	Answer string `json:"answer"`
	Says   string `json:"says"`
	Mark   string `json:"mark"` // "wrong", "because", "fault" or ""
	From   int    `json:"from"`
	To     int    `json:"to"` // zero if the operation never returned
}

// maxShown is the maximum number of operations on a history page.
const maxShown = 60

// HistoryPage returns an HTML page that shows the operations that prove a violation. If the
// explanation e is empty, a generic explanation is used. The text argument is displayed below the
// diagram.
func HistoryPage(r linearizability.Report, e linearizability.Explanation, text string, annotations []linearizability.Annotation) ([]byte, error) {
	return page.History(newOperationsPage(r, e, text, annotations))
}

// replace applies a replacer to all text about the operations.
func (p *operationsPage) replace(r *strings.Replacer) {
	p.Why, p.Text = r.Replace(p.Why), r.Replace(p.Text)
	for _, row := range p.Rows {
		for i := range row.Items {
			item := &row.Items[i]
			item.Text, item.Answer, item.Says = r.Replace(item.Text), r.Replace(item.Answer), r.Replace(item.Says)
		}
	}
}

func newOperationsPage(r linearizability.Report, e linearizability.Explanation, text string, annotations []linearizability.Annotation) operationsPage {
	data := operationsPage{Title: "This history is not linearizable", Why: e.String(), Text: text, Rows: []operationsRow{}}
	if r.Sequential {
		data.Title = "This history is not sequentially consistent"
	}
	if r.Key != "" {
		data.Title += fmt.Sprintf(": key %q", r.Key)
	}
	if data.Why == "" {
		data.Why = "No ordering of the operations is consistent with their results."
	}
	core := slices.Clone(r.Core)
	if len(core) > maxShown { // keep the end, because the last response completes the violation
		core = core[len(core)-maxShown:]
		data.Why += fmt.Sprintf(" Only the last %d operations are shown.", maxShown)
	}
	var times []int64
	for _, op := range core {
		times = append(times, op.Call)
		if op.Outcome != linearizability.OutcomeUnknown {
			times = append(times, op.Return)
		}
	}
	first, last := slices.Min(times), slices.Max(times)
	during := slices.DeleteFunc(slices.Clone(annotations), func(a linearizability.Annotation) bool { return a.Start > last || max(a.Start, a.End) < first })
	for _, a := range during {
		times = append(times, max(a.Start, first), min(max(a.Start, a.End), last))
	}
	slices.Sort(times)
	times = slices.Compact(times)
	at := func(t int64) int {
		i, _ := slices.BinarySearch(times, min(max(t, first), last))
		return i
	}
	for _, a := range during {
		data.add(a.Lane, operationsItem{Text: a.Description, Says: a.Description, Mark: "fault", From: at(a.Start), To: max(at(a.End), at(a.Start)+1)})
	}
	slices.SortStableFunc(core, func(a, b linearizability.Operation) int { return cmp.Compare(a.Client, b.Client) })
	for _, op := range core {
		item := operationsItem{Text: fmt.Sprint(op.Input), From: at(op.Call)}
		item.Says = fmt.Sprintf("%v, invoked at %s, ", op.Input, r.Time(op.Call))
		if op.Outcome == linearizability.OutcomeUnknown {
			item.Says += "received no response and may or may not have taken effect."
		} else {
			item.Answer, item.To = op.Answer(), max(at(op.Return), item.From+1)
			item.Says += fmt.Sprintf("returned %s at %s.", item.Answer, r.Time(op.Return))
		}
		switch {
		case op == e.Wrong:
			item.Mark = "wrong"
		case slices.Contains(e.Because, op):
			item.Mark = "because"
		}
		data.add("client "+r.Client(op.Client), item)
	}
	return data
}

// add appends an item to the named row, creating the row if necessary.
func (p *operationsPage) add(name string, item operationsItem) {
	i := slices.IndexFunc(p.Rows, func(r operationsRow) bool { return r.Name == name })
	if i < 0 {
		i = len(p.Rows)
		p.Rows = append(p.Rows, operationsRow{Name: name})
	}
	p.Rows[i].Items = append(p.Rows[i].Items, item)
}
