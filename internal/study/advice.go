package study

import "fmt"

// maxSeedsOnPage is the limit of the seeds field on the Plots page.
const maxSeedsOnPage = 1000

// commandOption is like option, for a flag that has no equivalent in the Plots page's form. That
// page shows the command for its study.
func (s Study) commandOption(inCommand, inGo string) string {
	if s.isOnPage {
		return "this study's command in a terminal, with " + inCommand
	}
	return s.option(inCommand, inGo)
}

// moreSeeds returns the option that selects the given number of seeds.
func (s Study) moreSeeds(seeds int) string {
	if s.isOnPage && seeds <= maxSeedsOnPage {
		return fmt.Sprintf("%d seeds", seeds)
	}
	return s.commandOption(fmt.Sprint("--seeds ", seeds), fmt.Sprint("Seeds: ", seeds))
}
