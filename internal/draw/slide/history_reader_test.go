package slide

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"image/color"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"quorumlab/internal/draw/canvas"

	"github.com/stretchr/testify/require"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/recorder"
)

// This file reads a history slide as a person would, from its shapes and text alone.

// seen is a piece of text or a shape, with its bounding box.
type seen struct {
	left, top, right, bottom float64
	text                     string
	colour                   color.Color
}

func (s seen) middle() float64 { return (s.left + s.right) / 2 }

func (s seen) contains(other seen) bool {
	return s.left <= other.left && other.right <= s.right && s.top <= other.top && other.bottom <= s.bottom
}

func (s seen) overlaps(other seen) bool {
	return s.left < other.right && other.left < s.right && s.top < other.bottom && other.top < s.bottom
}

// seenBar is the bar that represents an operation. Its text field holds the bar's label.
type seenBar struct {
	seen
	client      string
	number      int
	point       float64
	open, wrong bool
}

type historyReader struct {
	recorder.Canvas
	colour                 color.Color
	fill                   seen // the latest filled shape
	texts, discs, outlined []seen

	bars, order []seenBar
	cells       map[string][]seen // by strip name; a cell's lines are joined with spaces
}

func (r *historyReader) SetColor(c color.Color) { r.colour = c }

func (r *historyReader) FillString(face font.Face, at vg.Point, text string) {
	x, y, size := float64(at.X), height-float64(at.Y), float64(face.Font.Size)
	r.texts = append(r.texts, seen{x, y - 0.75*size, x + float64(canvas.Width(face, text)), y + 0.2*size, text, r.colour})
}

func (r *historyReader) Fill(path vg.Path) {
	s := seen{left: width, top: height, colour: r.colour}
	for _, step := range path[:len(path)-1] {
		x, y := float64(step.Pos.X), height-float64(step.Pos.Y)
		s.left, s.right = min(s.left, x), max(s.right, x)
		s.top, s.bottom = min(s.top, y), max(s.bottom, y)
	}
	r.fill = s
	if len(path) > 10 && s.top < historyBottom {
		r.discs = append(r.discs, s)
	}
}

func (r *historyReader) Stroke(path vg.Path) {
	if len(path) < 4 || r.fill.top > historyBottom || r.colour == paleAmber {
		return
	}
	if r.colour == green {
		r.outlined = append(r.outlined, r.fill)
	} else {
		r.bars = append(r.bars, seenBar{seen: r.fill, open: path[len(path)-1].Type != vg.CloseComp})
	}
}

func (r *historyReader) textIn(area seen) string {
	var found []string
	for _, s := range r.texts {
		if area.contains(s) {
			found = append(found, s.text)
		}
	}
	return strings.Join(found, " ")
}

func (r *historyReader) allText() string { return r.textIn(seen{right: width, bottom: height}) }

// readHistory draws a slide, and checks that it is legible and that each point lies within a bar.
func readHistory(t *testing.T, h *historySlide) *historyReader {
	t.Helper()
	require.NotNil(t, h)
	r := &historyReader{cells: make(map[string][]seen)}
	h.draw(r)
	for i, a := range r.texts {
		require.True(t, seen{right: width, bottom: height}.contains(a), "%q leaves the slide", a.text)
		for _, b := range r.texts[:i] {
			require.False(t, a.overlaps(b), "%q overlaps %q", a.text, b.text)
		}
	}
	nameOf := func(s seen) string { return r.textIn(seen{top: s.top, right: h.left, bottom: s.bottom}) }
	placed := 0
	for i := range r.bars {
		bar := &r.bars[i]
		bar.client, _, _ = strings.Cut(nameOf(bar.seen), " (") // a client's additional rows are numbered
		for _, s := range r.texts {
			if math.Abs(s.left-bar.left) < 0.1 && s.bottom <= bar.top && s.bottom > bar.top-8 {
				bar.text = s.text
			}
		}
		require.NotEmpty(t, bar.text, "a bar has no label")
		for _, other := range r.bars[:i] {
			require.False(t, bar.overlaps(other.seen), "the bars of %q and %q overlap", bar.text, other.text)
		}
		for _, disc := range r.discs {
			if bar.contains(disc) {
				placed++
				bar.wrong = disc.colour == red
				bar.point = disc.middle()
				bar.number, _ = strconv.Atoi(r.textIn(disc))
			}
		}
		if bar.number > 0 {
			r.order = append(r.order, *bar)
		}
	}
	require.Len(t, r.discs, placed, "a point lies outside its bar")
	slices.SortFunc(r.order, func(a, b seenBar) int { return cmp.Compare(a.number, b.number) })
	for _, cell := range r.outlined {
		cell.text = r.textIn(cell)
		require.NotEmpty(t, cell.text, "a state does not fit its cell")
		r.cells[nameOf(cell)] = append(r.cells[nameOf(cell)], cell)
	}
	return r
}

// labelModel is a model of registers and queues that executes labels. It shares no code with
// package linearizability. A register is a list of at most one value.
type labelModel struct {
	objects map[string][]string
	onlyKey string // for labels that omit the key
}

// hidden stands for a queue element that the initial state does not list.
const hidden = "?"

var (
	accessLabel = regexp.MustCompile(`^(read|write|delete) (\w+)←?(.*)$`)
	callLabel   = regexp.MustCompile(`^(?:(\w+): )?(\w+)\((.*)\)$`)
	moreLine    = regexp.MustCompile(`\((\d+) more\)`)
)

func contentsOf(cell string) []string {
	if cell == "unset" || cell == "empty" || cell == "(omitted)" { // a violation core ignores the omitted operations, so it also starts from an empty state
		return nil
	}
	if more := moreLine.FindStringSubmatch(cell); more != nil {
		n, _ := strconv.Atoi(more[1])
		cell = strings.Replace(cell, more[0], strings.Repeat(hidden+" ", n), 1)
	}
	return strings.Fields(cell)
}

func mayEqual(a, b string) bool { return a == b || a == hidden || b == hidden }

// apply executes a label, and reports whether its response is correct.
func (m labelModel) apply(label string) bool {
	request, response, hasResponse := strings.Cut(label, " → ")
	var key, verb, argument, want string
	if match := accessLabel.FindStringSubmatch(request); match != nil {
		verb, key, argument = match[1], match[2], match[3]
	} else {
		match = callLabel.FindStringSubmatch(request)
		key, verb, argument = cmp.Or(match[1], m.onlyKey), match[2], match[3]
	}
	contents := m.objects[key]
	value := cmp.Or(strings.Join(contents, ""), "unset")
	switch verb {
	case "read":
		want = value
	case "write", "delete":
		m.objects[key] = strings.Fields(argument)
	case "cas":
		old, next, _ := strings.Cut(argument, ", ")
		want = fmt.Sprint(old == value)
		if old == value {
			m.objects[key] = []string{next}
		}
	case "enqueue":
		m.objects[key] = append(contents, argument)
	case "dequeue":
		want = "empty"
		if len(contents) > 0 {
			want, m.objects[key] = contents[0], contents[1:]
		}
	}
	return !hasResponse || mayEqual(response, want)
}

// checkOrder checks that executing the operations in their numbered order produces the responses and the
// state strips, and that the slide shows the given verdict.
func (r *historyReader) checkOrder(t *testing.T, valid bool) {
	t.Helper()
	title := r.texts[0].text
	sequential := strings.Contains(title, "sequentially")
	require.Equal(t, !valid, strings.Contains(title, " not "), title)
	require.Equal(t, sequential, len(r.cells) == 0, "strips")
	m := labelModel{objects: make(map[string][]string), onlyKey: "x"}
	for key, cells := range r.cells {
		m.objects[key], m.onlyKey = contentsOf(cells[0].text), key
	}
	for i, bar := range r.order {
		require.Equal(t, i+1, bar.number)
		require.NotContains(t, bar.text, "failed")
		require.True(t, m.apply(bar.text), "the model rejects %q in: %s", bar.text, r.allText())
		for _, earlier := range r.order[:i] {
			if !sequential {
				require.Less(t, earlier.point, bar.point)
			} else if earlier.client == bar.client {
				require.Less(t, earlier.left, bar.right)
			}
		}
		for key, cells := range r.cells {
			cell := cells[slices.IndexFunc(cells, func(c seen) bool { return c.right > bar.point+1 })]
			require.True(t, slices.EqualFunc(contentsOf(cell.text), m.objects[key], mayEqual), "strip after %q: %s", bar.text, r.allText())
		}
	}
	wrong := 0
	for _, bar := range r.bars {
		if bar.wrong {
			wrong++
			trial := labelModel{maps.Clone(m.objects), m.onlyKey}
			require.False(t, trial.apply(bar.text), "%q could come next in: %s", bar.text, r.allText())
		}
		if valid && !bar.open && !strings.HasSuffix(bar.text, "(failed)") {
			require.NotZero(t, bar.number, "%q has no point", bar.text)
		}
	}
	require.Equal(t, valid, wrong == 0, r.allText())
}

// checkPage checks that Porcupine's page shows the same verdict and order as the slide.
func (r *historyReader) checkPage(t *testing.T, h *historySlide, valid bool) {
	t.Helper()
	var page bytes.Buffer
	require.NoError(t, h.WritePage(&page))
	var data struct {
		Partitions []struct {
			History               []struct{ Description string }
			PartialLinearizations [][]struct{ Index int }
		}
	}
	page.Next(bytes.Index(page.Bytes(), []byte(`{"Partitions"`)))
	require.NoError(t, json.NewDecoder(&page).Decode(&data))
	shown := data.Partitions[0]
	if !valid {
		for _, order := range shown.PartialLinearizations {
			require.Less(t, len(order), len(shown.History))
		}
		return
	}
	require.Len(t, shown.History, len(r.order))
	require.Len(t, shown.PartialLinearizations[0], len(r.order))
	for i, step := range shown.PartialLinearizations[0] {
		require.Contains(t, shown.History[step.Index].Description, r.order[i].client+" ")
	}
}
