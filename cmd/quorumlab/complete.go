package main

import (
	"encoding/json"
	"slices"
	"strings"

	"quorumlab/internal/tools/check"
	"quorumlab/lab"

	"github.com/spf13/cobra"

	"quorumlab/scenarios/experiment"
	"quorumlab/scenarios/explore"
	"quorumlab/scenarios/planted"
)

// words completes to one of the words that a function returns. A word may have a description.
func words(of func() []cobra.Completion) cobra.CompletionFunc {
	return func(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return of(), cobra.ShellCompDirectiveNoFileComp
	}
}

// onlyOnce completes up to most arguments, and each word only once.
func onlyOnce(maxArgs int, of func() []cobra.Completion) cobra.CompletionFunc {
	return func(_ *cobra.Command, given []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(given) >= maxArgs {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		left := slices.DeleteFunc(of(), func(word cobra.Completion) bool {
			name, _, _ := strings.Cut(word, "\t")
			return slices.Contains(given, name) || !strings.HasPrefix(name, prefix)
		})
		return left, cobra.ShellCompDirectiveNoFileComp
	}
}

// anyNumber allows any number of arguments.
const anyNumber = 1 << 20

func scenarioWords() (all []cobra.Completion) {
	for _, s := range listedScenarios() {
		all = append(all, cobra.CompletionWithDesc(s.Name, s.Title))
	}
	return all
}

func protocolWords() (all []cobra.Completion) {
	for _, p := range append(lab.Protocols(), lab.Services()...) {
		all = append(all, cobra.CompletionWithDesc(p.Name, p.Title))
	}
	return all
}

func factWords() (all []cobra.Completion) {
	for _, f := range explore.Facts() {
		all = append(all, cobra.CompletionWithDesc(f.Name, f.Claim))
	}
	return all
}

func experimentWords() []cobra.Completion {
	all := []cobra.Completion{cobra.CompletionWithDesc("list", "list all experiments and their sources")}
	for _, e := range experiment.All() {
		all = append(all, cobra.CompletionWithDesc(e.Name, e.Title))
	}
	return all
}

func bugWords() (all []cobra.Completion) {
	bugs, _ := planted.All()
	for _, b := range bugs {
		all = append(all, cobra.CompletionWithDesc(b.Name, b.Breaks))
	}
	return all
}

// swarmWords are the fields of the swarm's configuration, each with an equals sign.
func swarmWords() (all []cobra.Completion) {
	text, err := json.Marshal(lab.DrawSwarm(1))
	if err != nil {
		return nil
	}
	var fields map[string]json.RawMessage
	if json.Unmarshal(text, &fields) != nil {
		return nil
	}
	for _, name := range sortedKeys(fields) {
		all = append(all, name+"=")
	}
	return all
}

// caseWords are the cases of the named experiment.
func caseWords(_ *cobra.Command, given []string, _ string) (all []cobra.Completion, _ cobra.ShellCompDirective) {
	if len(given) == 1 {
		if e, err := experiment.ByName(given[0]); err == nil {
			all = e.Cases
		}
	}
	return all, cobra.ShellCompDirectiveNoFileComp
}

// completeFlags completes the values of flags. A flag has the same values in all commands.
func completeFlags(commands []*cobra.Command) {
	values := map[string]cobra.CompletionFunc{
		"protocol":    words(protocolWords),
		"scenario":    words(scenarioWords),
		"model":       words(check.Models),
		"consistency": words(check.Consistencies),
		"case":        caseWords,
		"out":         dirs,
		"dir":         dirs,
		"schedule":    cobra.FixedCompletions([]cobra.Completion{"json"}, cobra.ShellCompDirectiveFilterFileExt),
		"set": func(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
			return swarmWords(), cobra.ShellCompDirectiveNoSpace | cobra.ShellCompDirectiveNoFileComp
		},
	}
	for _, c := range commands {
		for _, flag := range sortedKeys(values) {
			if c.Flags().Lookup(flag) != nil {
				// It fails only if the flag is missing or already completed.
				_ = c.RegisterFlagCompletionFunc(flag, values[flag])
			}
		}
	}
}

func dirs(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
	return nil, cobra.ShellCompDirectiveFilterDirs
}

// files completes a single file with this extension.
func files(extensions ...string) cobra.CompletionFunc {
	return func(_ *cobra.Command, given []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(given) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return extensions, cobra.ShellCompDirectiveFilterFileExt
	}
}
