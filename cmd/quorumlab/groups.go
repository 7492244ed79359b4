package main

import (
	"slices"

	"github.com/spf13/cobra"
)

// audiences defines the groups in which the help lists the commands, one for each kind of user.
var audiences = []struct {
	title    string
	commands []string
}{
	{"For students and teachers:", []string{"play", "story", "compare", "experiment", "maelstrom", "test", "grade"}},
	{"For testing a protocol:", []string{"list", "run", "replay", "shrink", "when", "explore", "merge", "bugs"}},
	{"For your own services and queues:", []string{"check", "serve", "drill"}},
}

// groupCommands assigns each subcommand of root to its group in the help output.
func groupCommands(root *cobra.Command) {
	for _, a := range audiences {
		root.AddGroup(&cobra.Group{ID: a.title, Title: a.title})
		for _, c := range root.Commands() {
			if slices.Contains(a.commands, c.Name()) {
				c.GroupID = a.title
			}
		}
	}
}
