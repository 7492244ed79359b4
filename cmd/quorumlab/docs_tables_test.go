package main

import (
	"fmt"
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/study"
	"quorumlab/lab"
	"quorumlab/sim"
)

// generatedTable matches a Markdown table that is generated from the code.
var generatedTable = regexp.MustCompile(`<!-- generated -->\n\n((?:\|.*\n)+)`)

// TestDocumentedTables compares the tables in the reference pages with the code. With
// -update, it rewrites them.
func TestDocumentedTables(t *testing.T) {
	tables := map[string][][]string{"settings": settingRows(), "measures": measureRows(t), "faults": faultRows(t)}
	for name, rows := range tables {
		path, page := referencePage(t, name)
		shown := generatedTable.FindStringSubmatch(page)
		require.NotNil(t, shown, "%s has no generated table", path)
		current := markdownOf(rows)
		if *update {
			require.NoError(t, os.WriteFile(path, []byte(strings.Replace(page, shown[1], current, 1)), 0o644))
			continue
		}
		assert.Equal(t, current, shown[1], "%s is out of date; run go test ./cmd/quorumlab -run TestDocumentedTables -update", path)
	}
}

func referencePage(t *testing.T, name string) (path, text string) {
	path = filepath.Join(root(t), "docs", "reference", name+".md")
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return path, string(content)
}

func settingRows() [][]string {
	rows := [][]string{{"setting", "meaning", "examples"}}
	for _, s := range lab.AllSettings() {
		examples := s.Examples
		if s.Separator != "" { // such values are long
			examples = examples[:2]
		}
		rows = append(rows, []string{codeSpans(s.Name), s.About, codeSpans(examples...)})
	}
	return rows
}

func measureRows(t *testing.T) [][]string {
	inGo := map[string]string{"gap": "LongestGap"} // the other names differ only in case and hyphens
	for _, group := range packageDoc(t, "scenarios/comparison").Vars {
		for _, name := range group.Names {
			inGo[strings.ToLower(name)] = name
		}
	}
	rows := [][]string{{"`--measure`", "in package `comparison`", "meaning"}}
	for _, m := range study.Measures() {
		name := inGo[strings.ReplaceAll(m.String(), "-", "")]
		require.NotEmpty(t, name, "package comparison has no variable for the metric %s", m)
		about := m.About()
		if m.ForQueues() {
			about = "for a queue: " + about
		}
		rows = append(rows, []string{codeSpans(m.String()), codeSpans(name), about})
	}
	return rows
}

// faultRows returns a row for each example fault on the reference page. TestFaultsPage in
// package sim checks that the examples cover every kind of fault.
func faultRows(t *testing.T) [][]string {
	_, page := referencePage(t, "faults")
	list := regexp.MustCompile("(?s)One of each kind\\s+```json\n(.*?)```").FindStringSubmatch(page)
	require.NotNil(t, list)
	faults, err := sim.ReadSchedule(strings.NewReader(list[1]))
	require.NoError(t, err)
	comments := packageDoc(t, "sim")
	summaries := make(map[string]string)
	for _, declared := range comments.Types {
		summaries[declared.Name] = strings.TrimPrefix(comments.Synopsis(declared.Doc), declared.Name+" ")
	}
	rows := [][]string{{"kind", "in Go", "what it does", "fields in Go"}}
	for _, f := range faults {
		kind := reflect.TypeOf(f)
		var fields []string
		for field := range kind.Fields() {
			if field.IsExported() {
				fields = append(fields, field.Name)
			}
		}
		rows = append(rows, []string{codeSpans(f.Kind()), codeSpans(kind.String()), summaries[kind.Name()], codeSpans(fields...)})
	}
	return rows
}

func packageDoc(t *testing.T, dir string) *doc.Package {
	names, err := filepath.Glob(filepath.Join(root(t), dir, "*.go"))
	require.NoError(t, err)
	positions := token.NewFileSet()
	var files []*ast.File
	for _, name := range names {
		file, err := parser.ParseFile(positions, name, nil, parser.ParseComments)
		require.NoError(t, err)
		files = append(files, file)
	}
	comments, err := doc.NewFromFiles(positions, files, "quorumlab/"+dir)
	require.NoError(t, err)
	return comments
}

func codeSpans(words ...string) string { return "`" + strings.Join(words, "`, `") + "`" }

// markdownOf formats rows as a Markdown table, with the first row as its header.
func markdownOf(rows [][]string) string {
	var b strings.Builder
	for i, row := range rows {
		fmt.Fprintf(&b, "| %s |\n", strings.Join(row, " | "))
		if i == 0 {
			fmt.Fprintf(&b, "|%s\n", strings.Repeat("---|", len(row)))
		}
	}
	return b.String()
}
