// Package chartcsv writes the points of charts as a CSV file. It does not depend on a plotting library,
// so that a study in the browser writes the same format as package plots.
package chartcsv

import (
	"bytes"
	"encoding/csv"
	"math"
	"strconv"
	"strings"
)

// Point is one row of the file. A number that is NaN or infinite has an empty cell.
type Point struct {
	Panel, Curve string
	X, Y         Value

	AtLeast, Overloaded, Unstable bool
}

// Value is one coordinate of a point.
type Value struct {
	Axis      string // the axis label
	Number    float64
	Name      string // if not empty, replaces Number
	Low, High float64
}

// Encode returns the file. The panelColumn argument is the heading of the first column.
func Encode(panelColumn string, points []Point) []byte {
	rows := [][]string{{
		panelColumn, "curve", "x axis", "x", "y axis", "y", "low", "high",
		"at least", "overloaded", "unstable", "x low", "x high", "no upper bound",
	}}
	for _, p := range points {
		rows = append(rows, []string{
			Text(p.Panel), Text(p.Curve), Text(p.X.Axis), p.X.cell(), Text(p.Y.Axis), p.Y.cell(),
			number(p.Y.Low), number(p.Y.High),
			strconv.FormatBool(p.AtLeast), strconv.FormatBool(p.Overloaded), strconv.FormatBool(p.Unstable),
			number(p.X.Low), number(p.X.High), strconv.FormatBool(math.IsInf(p.Y.High, 1)),
		})
	}
	return Table(rows)
}

// Table returns a CSV file with the given cells.
func Table(rows [][]string) []byte {
	var file bytes.Buffer
	_ = csv.NewWriter(&file).WriteAll(rows) // writing to a bytes.Buffer cannot fail
	return file.Bytes()
}

// Text escapes user-supplied text so that a spreadsheet does not interpret it as a formula.
func Text(text string) string {
	if _, err := strconv.ParseFloat(text, 64); err != nil && strings.IndexAny(text, "=+-@\t\r") == 0 {
		return "'" + text
	}
	return text
}

func (v Value) cell() string {
	if v.Name != "" {
		return Text(v.Name)
	}
	return number(v.Number)
}

// number rounds x to nine significant digits, which hides floating-point error.
func number(x float64) string {
	switch {
	case math.IsNaN(x) || math.IsInf(x, 0):
		return ""
	case math.Abs(x) <= math.SmallestNonzeroFloat64: // also -0
		return "0"
	}
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(x, 'g', 9, 64), 64)
	return strconv.FormatFloat(rounded, 'f', -1, 64)
}
