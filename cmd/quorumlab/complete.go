package main

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"quorumlab/internal/tools/check"
	"quorumlab/lab"

	"github.com/spf13/cobra"

	"quorumlab/internal/tools/experiment"
	"quorumlab/scenarios/explore"
	"quorumlab/scenarios/planted"
)

// words returns a completion function that offers a list of words, each with an optional
// description. The list is computed only when a completion is requested.
func words(of func() []cobra.Completion) cobra.CompletionFunc {
	return func(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
		return of(), cobra.ShellCompDirectiveNoFileComp
	}
}

// onlyOnce returns a completion function for up to maxArgs arguments. It omits words that are
// already on the command line.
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

// anyNumber is a limit for onlyOnce that effectively allows any number of arguments.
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

// swarmWords returns "name=" shell completions for the fields of [lab.Swarm], the test
// configuration that is generated at random from each seed.
func swarmWords() (all []cobra.Completion) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[lab.Swarm]()) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name != "" && name != "-" {
			all = append(all, name+"=")
		}
	}
	slices.Sort(all)
	return all
}

// caseWords completes the --case flag with the cases of the experiment named on the command line.
func caseWords(_ *cobra.Command, given []string, _ string) (all []cobra.Completion, _ cobra.ShellCompDirective) {
	if len(given) == 1 {
		if e, err := experiment.ByName(given[0]); err == nil {
			all = e.Cases
		}
	}
	return all, cobra.ShellCompDirectiveNoFileComp
}

// completeFlags registers shell completions for flag values. Flags with the same name share their
// completions across commands.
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
		for _, flag := range slices.Sorted(maps.Keys(values)) {
			if c.Flags().Lookup(flag) != nil {
				// Registration fails only if the flag does not exist or already has a completion
				// function.
				_ = c.RegisterFlagCompletionFunc(flag, values[flag])
			}
		}
	}
}

func dirs(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
	return nil, cobra.ShellCompDirectiveFilterDirs
}

// files returns a completion function for a single file argument with one of the given extensions.
func files(extensions ...string) cobra.CompletionFunc {
	return func(_ *cobra.Command, given []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(given) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return extensions, cobra.ShellCompDirectiveFilterFileExt
	}
}
