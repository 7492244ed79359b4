// Package legible checks that the labels in an SVG figure do not overlap each other or extend
// beyond the page or their enclosing box.
//
// It works from the SVG file alone, so it shares no code with the layout logic that it checks.
package legible

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	xfont "golang.org/x/image/font"
	"gonum.org/v1/plot"
	"gonum.org/v1/plot/font"
)

// Check reports a test error for each illegible label in an SVG figure.
func Check(t testing.TB, name string, svg []byte) {
	t.Helper()
	problems, err := Problems(svg)
	if err != nil {
		t.Errorf("%s: %v", name, err)
	}
	for _, problem := range problems {
		t.Errorf("%s: %s", name, problem)
	}
}

// Problems returns a description of each illegible label in an SVG figure. Every opaque rectangle
// is treated as a box, and a label must lie either entirely inside a box or entirely outside it.
func Problems(svg []byte) (problems []string, err error) {
	f, err := read(svg)
	if err != nil {
		return nil, err
	}
	for i, l := range f.labels {
		if !f.page.contains(l.box) {
			problems = append(problems, fmt.Sprintf("%q extends beyond the page", l.text))
		}
		for _, other := range f.labels[:i] {
			if l.overlaps(other.box) {
				problems = append(problems, fmt.Sprintf("%q overlaps %q", l.text, other.text))
			}
		}
		if f.leavesBox(l) {
			problems = append(problems, fmt.Sprintf("%q does not fit inside its box", l.text))
		}
	}
	return problems, nil
}

// leavesBox reports whether the label l extends beyond the topmost opaque rectangle behind it, or
// is covered by a rectangle that is drawn later.
func (f *figure) leavesBox(l label) bool {
	for i, b := range slices.Backward(f.boxes) {
		if b.overlaps(l.box) {
			return i >= l.boxesBefore || !b.contains(l.box)
		}
	}
	return false
}

// box is a rectangle on the page.
type box struct{ left, top, right, bottom float64 }

// rounding is the tolerance, in points, for rounded coordinates in the SVG file.
const rounding = 0.2

func (b box) overlaps(other box) bool {
	return min(b.right, other.right)-max(b.left, other.left) > rounding && min(b.bottom, other.bottom)-max(b.top, other.top) > rounding
}

func (b box) contains(other box) bool {
	return b.left-rounding <= other.left && other.right <= b.right+rounding && b.top-rounding <= other.top && other.bottom <= b.bottom+rounding
}

type label struct {
	box
	text        string
	size        float64 // font size, in points
	boxesBefore int
}

type figure struct {
	page   box
	labels []label
	boxes  []box // in drawing order
}

// matrix is an affine transformation in SVG's six-number form.
type matrix [6]float64

func (m matrix) times(n matrix) matrix {
	return matrix{
		m[0]*n[0] + m[2]*n[1], m[1]*n[0] + m[3]*n[1],
		m[0]*n[2] + m[2]*n[3], m[1]*n[2] + m[3]*n[3],
		m[0]*n[4] + m[2]*n[5] + m[4], m[1]*n[4] + m[3]*n[5] + m[5],
	}
}

// apply returns b transformed by m. It assumes that figures rotate only by multiples of 90 degrees.
func (m matrix) apply(b box) box {
	x1, y1 := m[0]*b.left+m[2]*b.top+m[4], m[1]*b.left+m[3]*b.top+m[5]
	x2, y2 := m[0]*b.right+m[2]*b.bottom+m[4], m[1]*b.right+m[3]*b.bottom+m[5]
	return box{min(x1, x2), min(y1, y2), max(x1, x2), max(y1, y2)}
}

var (
	number    = regexp.MustCompile(`-?[0-9.]+(e[-+]?[0-9]+)?`)
	transform = regexp.MustCompile(`(\w+)\(([^)]*)\)`)
	fontSize  = regexp.MustCompile(`font-size:([0-9.]+)px`)
)

func numbers(text string) (all []float64) {
	for _, digits := range number.FindAllString(text, -1) {
		n, _ := strconv.ParseFloat(digits, 64)
		all = append(all, n)
	}
	return all
}

func (m matrix) with(transforms string) matrix {
	for _, match := range transform.FindAllStringSubmatch(transforms, -1) {
		switch n := numbers(match[2]); match[1] {
		case "scale":
			m = m.times(matrix{n[0], 0, 0, n[len(n)-1], 0, 0})
		case "translate":
			m = m.times(matrix{1, 0, 0, 1, n[0], n[1]})
		case "rotate":
			sin, cos := math.Sincos(n[0] * math.Pi / 180)
			m = m.times(matrix{cos, sin, -sin, cos, 0, 0})
		}
	}
	return m
}

func read(svg []byte) (*figure, error) {
	f := &figure{}
	decoder := xml.NewDecoder(bytes.NewReader(svg))
	open := []matrix{{1, 0, 0, 1, 0, 0}}
	for {
		token, err := decoder.Token()
		switch {
		case errors.Is(err, io.EOF) && len(f.labels) == 0:
			return nil, errors.New("the figure contains no text")
		case errors.Is(err, io.EOF):
			return f, nil
		case err != nil:
			return nil, err
		}
		switch element := token.(type) {
		case xml.EndElement:
			open = open[:len(open)-1]
		case xml.StartElement:
			m := open[len(open)-1].with(attribute(element, "transform"))
			if element.Name.Local == "text" {
				err = f.addText(decoder, element, m)
			} else {
				f.addShape(element, m)
				open = append(open, m)
			}
		}
		if err != nil {
			return nil, err
		}
	}
}

func attribute(element xml.StartElement, name string) string {
	for _, a := range element.Attr {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}

func (f *figure) addShape(element xml.StartElement, m matrix) {
	if n := numbers(attribute(element, "viewBox")); element.Name.Local == "svg" && len(n) == 4 {
		f.page = box{n[0], n[1], n[0] + n[2], n[1] + n[3]}
	}
	style, n := attribute(element, "style"), numbers(attribute(element, "d"))
	isOpaque := !strings.Contains(style, "fill:none") && !strings.Contains(style, "opacity")
	if isOpaque && len(n) == 8 && n[1] == n[3] && n[2] == n[4] && n[5] == n[7] && n[6] == n[0] {
		f.boxes = append(f.boxes, m.apply(box{n[0], n[1], n[4], n[5]}))
	}
}

func (f *figure) addText(decoder *xml.Decoder, element xml.StartElement, m matrix) error {
	var text string
	if err := decoder.DecodeElement(&text, &element); err != nil {
		return err
	}
	n := numbers(attribute(element, "x") + " " + attribute(element, "y") + " " + fontSize.FindString(attribute(element, "style")))
	if len(n) != 3 {
		return fmt.Errorf("label %q has no position or font size", text)
	}
	x, baseline, size := n[0], n[1], n[2]
	sans := font.Font{Typeface: "Liberation", Variant: "Sans"}
	if strings.Contains(attribute(element, "style"), "font-weight:bold") {
		sans.Weight = xfont.WeightBold
	}
	face := plot.DefaultTextHandler.Cache().Lookup(sans, font.Length(size))
	const ascent, descent = 0.73, 0.21 // glyph extents of Liberation Sans, relative to the font size
	around := box{x, baseline - ascent*size, x + float64(face.Width(text)), baseline + descent*size}
	if strings.TrimSpace(text) != "" {
		f.labels = append(f.labels, label{m.apply(around), text, size, len(f.boxes)})
	}
	return nil
}
