package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/text/names"
	"quorumlab/internal/text/table"
	"quorumlab/internal/tools/hunt"
	"quorumlab/lab"
	"quorumlab/scenarios/planted"
)

// whereCaught formats the protocol and seed of the run that exposed a bug. It returns "" if they
// are unknown because the run hung or crashed the process.
func whereCaught(found hunt.Catch) string {
	if found.Protocol == "" {
		return ""
	}
	return fmt.Sprintf(", on %s with seed %d", found.Protocol, found.Seed)
}

// printCatches prints each run that exposed the bug, with the command that replays it.
func (f *bugsFlags) printCatches(w io.Writer, row hunt.BugRow) {
	if row.Error != "" {
		fmt.Fprintf(w, "\n%s\n", row.Error)
	}
	for _, found := range row.All {
		if !found.Caught {
			continue
		}
		first, _, _ := strings.Cut(found.Violation, "\n")
		fmt.Fprintf(w, "\n%s: %s\n", row.Name+whereCaught(found), first)
		printFaults(w, found.Sentences)
		if found.Unshrunk != "" {
			fmt.Fprintf(w, "  not shrunk      %s\n", found.Unshrunk)
		}
		if !found.CleanOK {
			fmt.Fprintf(w, "  false alarm     the shrunk run also fails without the bug\n")
		}
		if found.Replay != "" {
			fmt.Fprintf(w, "To replay it: %s\n", commandOnFile("replay", found.Replay, f.dir))
		}
	}
}

func (f *bugsFlags) printReport(w io.Writer, r *hunt.Report) error {
	rows := table.New("BUG", "CAUGHT", "BY", "SEEDS", "CPU s", "FAULTS", "OUT OF")
	for _, row := range r.Bugs {
		if row.Error != "" {
			rows.Add(row.Name, "error")
			continue
		}
		for i, found := range row.All {
			name, by, faults, of := row.Name, "", "", ""
			if i > 0 {
				name = ""
			}
			if found.Caught {
				by = lab.Class{Judge: found.Judge, Invariant: found.Invariant}.String()
				faults, of = fmt.Sprint(found.Faults), fmt.Sprint(found.FaultsAll)
			} else if row.Wanted != "" {
				by = "(" + row.WantedAt(i) + ")"
			}
			rows.Add(name, yesNo(found.Caught), by, found.Seeds, fmt.Sprintf("%.1f", found.CPUSeconds), faults, of)
		}
	}
	for _, row := range r.Clean {
		rows.Add("no bug, "+strings.Join(append([]string{row.Scenario, "on", row.Protocol}, row.Set...), " "), yesNo(row.OK < row.Seeds), failedSeeds(row.FailedSeed), row.Seeds)
	}
	if err := rows.WriteText(w); err != nil {
		return err
	}
	for _, row := range r.Bugs {
		f.printCatches(w, row)
	}
	_, err := fmt.Fprintln(w)
	return err
}

func failedSeeds(seeds []uint64) string {
	if len(seeds) == 0 {
		return ""
	}
	return fmt.Sprintf("seeds %v", seeds)
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// bugList is the JSON output of "bugs --list --json".
type bugList struct {
	Bugs []listedBug `json:"bugs"`
}

type listedBug struct {
	Name      string   `json:"name"`
	Story     string   `json:"story"`
	Breaks    string   `json:"breaks"`
	SeenIn    string   `json:"seenIn"`
	Clients   string   `json:"clients"`
	Wanted    string   `json:"wanted"`
	Scenario  string   `json:"scenario"`
	Protocols []string `json:"protocols"`
	Set       []string `json:"set"`
}

func listOf(bugs []planted.Bug) bugList {
	list := bugList{Bugs: []listedBug{}}
	for _, b := range bugs {
		list.Bugs = append(list.Bugs, listedBug{
			b.Name, b.Story, b.Breaks, b.SeenIn, b.Clients, hunt.Wanted(b.CaughtBy), b.Scenario, b.Protocols, append([]string{}, b.Set...),
		})
	}
	return list
}

// printMarkdown prints the report as the Markdown tables that appear in
// scenarios/planted/results.md.
func (f *bugsFlags) printMarkdown(w io.Writer, r *hunt.Report) error {
	var b strings.Builder
	fmt.Fprintf(&b, "Measured on %s, starting at seed %v, with at most %d seeds and %g CPU seconds per checker.\n\n",
		time.Now().UTC().Format(time.DateOnly), f.seed.String(), f.Budget.Runs, f.Budget.CPUSeconds)
	b.WriteString("| bug | expected check | caught | by | seeds | CPU s | faults | out of | shrinking, CPU s |\n|---|---|---|---|---|---|---|---|---|\n")
	var faults []int
	var took []float64
	for _, row := range r.Bugs {
		if row.Error != "" {
			fmt.Fprintf(&b, "| %s | %s | error | | | | | | |\n", row.Name, row.Wanted)
			continue
		}
		for i, found := range row.All {
			name := row.Name
			if i > 0 {
				name = ""
			}
			if !found.Caught {
				fmt.Fprintf(&b, "| %s | %s | no | | %d | %.1f | | | |\n", name, row.WantedAt(i), found.Seeds, found.CPUSeconds)
				continue
			}
			faults, took = append(faults, found.Faults), append(took, found.ShrinkCPUSeconds)
			fmt.Fprintf(&b, "| %s | %s | yes | %v (%s) | %d | %.1f | %d | %d | %.1f |\n", name, row.WantedAt(i),
				lab.Class{Judge: found.Judge, Invariant: found.Invariant}, found.Protocol,
				found.Seeds, found.CPUSeconds, found.Faults, found.FaultsAll, found.ShrinkCPUSeconds)
		}
	}
	if len(faults) > 0 {
		slices.Sort(faults)
		slices.Sort(took)
		fmt.Fprintf(&b, "\nAfter shrinking, the median run has %s (maximum %d). The median shrinking time is %.1f CPU seconds (maximum %.1f).\n",
			names.Count(faults[len(faults)/2], "fault"), faults[len(faults)-1], took[len(took)/2], took[len(took)-1])
	}
	b.WriteString("\n| no bug | seeds | ok |\n|---|---|---|\n")
	for _, row := range r.Clean {
		fmt.Fprintf(&b, "| %s | %d | %d |\n", cleanTitle(row), row.Seeds, row.OK)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// cleanTitle returns the label of a table row that reports runs of the bug-free code. The label
// names the scenario, the protocol and any settings.
func cleanTitle(c hunt.CleanRow) string {
	title := c.Scenario + " on " + c.Protocol
	if len(c.Set) > 0 {
		title += ", " + strings.Join(c.Set, " ")
	}
	return title
}
