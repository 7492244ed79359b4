package main

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"quorumlab/internal/tools/story"
)

func newStory() *cobra.Command {
	var (
		from    seed
		details bool
		asJSON  bool
	)
	c := &cobra.Command{
		Use:   "story NAME ...",
		Short: "Explain a classic bug and its fix, with runs that show both",
		Long: `Present a case study of a classic consensus bug: what to look for, what happens
and why, further reading, and a question. "list stories" shows the case studies.

A case study consists of multiple acts. Each act is a run with one protocol rule
either enabled or disabled. If no setting can disable the rule, the case study
names a planted bug to run instead. --account also shows the messages or the
client history.

Exit codes: 0 ok, 1 an act did not have the expected outcome, 2 bad input,
3 interrupted.`,
		Example: `  quorumlab list stories
  quorumlab story figure-8
  quorumlab story stale-lease --account`,
		RunE: func(c *cobra.Command, arguments []string) error {
			chosen, err := storiesNamed(arguments)
			if err != nil {
				return err
			}
			shown := true
			for i, s := range chosen {
				done := showActivity(c.ErrOrStderr(), s.Name)
				told, err := story.Tell(s, uint64(from))
				done()
				if err != nil {
					return err
				}
				shown = shown && told.Shown()
				if asJSON {
					err = json.NewEncoder(c.OutOrStdout()).Encode(told)
				} else {
					if i > 0 {
						fmt.Fprintln(c.OutOrStdout())
					}
					err = told.WriteText(c.OutOrStdout(), details)
				}
				if err != nil {
					return err
				}
			}
			if !shown {
				return verdictError(exitViolation)
			}
			return nil
		},
	}
	c.ValidArgsFunction = onlyOnce(anyNumber, storyWords)
	seedFlag(c, &from)
	c.Flags().BoolVar(&details, "account", false, "also show the messages or the client history")
	c.Flags().BoolVar(&asJSON, "json", false, "print one JSON object per case study")
	return c
}

// storiesNamed looks up the named case studies. At least one name is required.
func storiesNamed(names []string) (chosen []story.Story, err error) {
	if len(names) == 0 {
		return nil, fmt.Errorf("story takes at least one name; see %s list stories", programName)
	}
	for i, name := range names {
		if slices.Contains(names[:i], name) {
			return nil, fmt.Errorf("story: %q is specified twice", name)
		}
		s, err := story.ByName(name)
		if err != nil {
			return nil, err
		}
		chosen = append(chosen, s)
	}
	return chosen, nil
}

func storyWords() (all []cobra.Completion) {
	for _, s := range story.All() {
		all = append(all, cobra.CompletionWithDesc(s.Name, s.Title))
	}
	return all
}
