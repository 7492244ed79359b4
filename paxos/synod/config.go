package synod

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"quorumlab/node"
)

// Config specifies the machines that play each role, and their timeouts. All machines must use the
// same configuration.
type Config struct {
	Proposers []node.ID // IDs must be between 1 and 999
	Acceptors []node.ID
	Learners  []node.ID
	// Patience is the timeout after which a proposer retries an unfinished attempt, and a learner
	// that has not learned the value asks the proposers again. It must be positive.
	Patience time.Duration
	// Backoff is the maximum random delay before a proposer retries after being pre-empted by a
	// higher number. A value of a few round trips resolves duels between proposers quickly. If
	// Backoff is zero, a duel may never end.
	Backoff time.Duration
}

// Validate returns an error that names the first invalid field, or nil.
func (c Config) Validate() error {
	if len(c.Acceptors) == 0 {
		return errors.New("synod: Acceptors is empty: at least one acceptor is required")
	}
	for _, role := range []struct {
		field    string
		machines []node.ID
	}{{"Acceptors", c.Acceptors}, {"Proposers", c.Proposers}, {"Learners", c.Learners}} {
		for i, id := range role.machines {
			if id == 0 {
				return fmt.Errorf("synod: %s[%d] is 0, which is not a valid machine ID", role.field, i)
			}
			if slices.Contains(role.machines[:i], id) {
				return fmt.Errorf("synod: %s[%d] is a duplicate of machine %d", role.field, i, id)
			}
		}
	}
	for i, id := range c.Proposers {
		if id < 1 || id >= numbersPerRound {
			return fmt.Errorf("synod: Proposers[%d] is %d: it must be between 1 and %d", i, id, numbersPerRound-1)
		}
	}
	if c.Patience <= 0 {
		return fmt.Errorf("synod: Patience is %v: it must be positive", c.Patience)
	}
	if c.Backoff < 0 {
		return fmt.Errorf("synod: Backoff is %v: it must not be negative", c.Backoff)
	}
	return nil
}

// majority returns the size of the smallest majority of the acceptors. Paxos depends on the fact
// that any two majorities intersect.
func (c Config) majority() int { return len(c.Acceptors)/2 + 1 }

// must panics if the configuration is invalid.
func (c Config) must() {
	if err := c.Validate(); err != nil {
		panic(err)
	}
}
