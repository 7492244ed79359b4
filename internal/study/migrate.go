package study

import (
	"slices"

	"quorumlab/internal/text/links"
)

// savedStudy is like Study, but for the request in a results file, which may use settings that no
// longer exist. Such a setting is ignored if it was fixed. If it was varied, its values still label
// the saved runs, but do not apply to the scenario.
func (r Request) savedStudy() (Study, error) {
	r.Set = slices.DeleteFunc(slices.Clone(r.Set), links.IsRetired)
	return r.study(links.Retired)
}
