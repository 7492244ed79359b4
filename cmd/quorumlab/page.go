package main

import (
	_ "embed"
	"errors"
	"fmt"
	"html/template"
	"path/filepath"

	"quorumlab/internal/system/outfile"
	"quorumlab/internal/system/parallel"
	"quorumlab/report"
	"quorumlab/scenarios/comparison"
)

//go:embed page.html
var pageSource string

var pageBody = template.Must(template.New("page").Parse(pageSource))

// pageNames are the names of the page of the latest comparison in its folder.
var pageNames = []string{"index.html", "report.html"}

// aspectSection is an aspect with its pictures.
type aspectSection struct {
	*comparison.Table
	Insets []template.URL
}

// adviceCard has the findings that lead to the same advice.
type adviceCard struct {
	comparison.Finding // the first one
	All                []comparison.Finding
}

// adviceCards returns a card for each advice. Findings with the same advice follow each other.
func adviceCards(findings []comparison.Finding) (cards []adviceCard) {
	for i, f := range findings {
		if i == 0 || f.When != findings[i-1].When {
			cards = append(cards, adviceCard{Finding: f})
		}
		last := &cards[len(cards)-1]
		last.All = append(last.All, f)
	}
	return cards
}

// writePage writes the page of a comparison under each of the names, and the pictures of the
// measurements. The page is a single file that works without a network.
func writePage(dir string, names []string, s compareResults) error {
	data := struct {
		*report.Comparison
		Summary comparison.Summary
		Advice  []adviceCard
		Tables  []aspectSection
	}{Comparison: s.Comparison, Summary: s.Report.Summary()}
	data.Advice = adviceCards(data.Summary.Advice)
	if err := drawTables(dir, s.Report); err != nil {
		return err
	}
	for _, t := range s.Report.Tables {
		m := aspectSection{Table: t}
		for _, p := range t.Pictures() {
			svg, err := p.Figure.Inset()
			if err != nil {
				return err
			}
			m.Insets = append(m.Insets, report.Inline(svg))
		}
		data.Tables = append(data.Tables, m)
	}
	page := report.Page{Title: fmt.Sprintf("Raft or Paxos? Quorumlab, seed %d", s.Comparison.Seed), Template: pageBody, Data: data}
	for _, name := range names {
		if err := outfile.Save(filepath.Join(dir, name), func(path string) error { return page.Save(path) }); err != nil {
			return err
		}
	}
	return nil
}

// drawTables writes the pictures of all aspects, at the same time.
func drawTables(dir string, r *comparison.Report) error {
	return errors.Join(parallel.Map(len(r.Tables), func(i int) error {
		_, err := r.Tables[i].Draw(dir, r.Seed)
		return err
	})...)
}
