package names

// WithCustomFaults returns the title of a scenario whose faults the user has replaced. The original
// title, such as "Nothing goes wrong", would no longer be accurate.
func WithCustomFaults(scenario string) string { return scenario + ", with custom faults" }
