// Package lookup resolves the scenario and protocol names that appear in flags and replay files.
package lookup

import (
	"fmt"

	"quorumlab/lab"
)

// Scenario looks up a scenario by name and applies the NAME=VALUE settings in set, as the --set
// flag does.
func Scenario(name string, set []string) (lab.Scenario, error) {
	s, err := lab.ByName(name)
	if err != nil {
		return s, err
	}
	if s, err = s.With(set...); err != nil {
		return s, fmt.Errorf("--set: %w", err)
	}
	return s, nil
}

// Protocol looks up a protocol by name and checks that it can run s. If name is empty, it returns
// the first protocol that can run s.
func Protocol(s lab.Scenario, name string) (p lab.Protocol, err error) {
	if name == "" {
		for _, p := range append(lab.Services(), lab.Protocols()...) {
			if s.Suits(p) == nil {
				return p, nil
			}
		}
		return lab.Raft, s.Suits(lab.Raft)
	}
	if p, err = lab.ProtocolByName(name); err != nil {
		return p, err
	}
	return p, s.Suits(p)
}

// Replay looks up the scenario and protocol named in a replay file.
func Replay(f lab.Replay) (s lab.Scenario, p lab.Protocol, err error) {
	if _, unknown := lab.ProtocolByName(f.Protocol); f.Protocol != "" && unknown != nil {
		return s, p, notBuiltIn("protocol", f.Protocol)
	}
	if s, err = lab.ByName(f.Scenario); err != nil {
		return s, p, notBuiltIn("scenario", f.Scenario)
	}
	if err = checkConfig(f); err != nil {
		return s, p, err
	}
	if p, err = Protocol(s, f.Protocol); err != nil {
		return s, p, err
	}
	return s, p, nil
}

// notBuiltIn returns the error for a replay file whose scenario or protocol exists only in the user's
// code.
func notBuiltIn(field, name string) error {
	return fmt.Errorf("%s: %.80q is not built in, so only the Go test that defines it can replay and shrink this run; "+
		"in that test's package, run go test -run TEST -schedule FILE, with the test's name and this file's absolute path", field, name)
}

// checkConfig returns an error if the randomly generated configuration saved in the replay f
// belongs to a different scenario from the one that f names, because the run would ignore or
// misinterpret that configuration.
func checkConfig(f lab.Replay) error {
	field, of := "", f.Scenario
	switch f.Config.(type) {
	case *lab.Swarm:
		field = "config"
		if of != "kafka-swarm" {
			of = "swarm"
		}
	case *lab.QueueSwarm:
		field, of = "queueConfig", "queue-swarm"
	}
	if of != f.Scenario {
		return fmt.Errorf("%s: applies to scenario %s, but the file names scenario %s", field, of, f.Scenario)
	}
	return nil
}
