package lab

// Mirror makes a run in the process of its programs, with the same world, and without checks. The
// base is the scenario of the test. The replay is what [Protocol.Programs] got.
func (f Replay) Mirror(base Scenario, p Protocol) error {
	s := f.scenarioFrom(base)
	s.mirrors = true
	return setUp(s, p, f.Seed).run()
}
