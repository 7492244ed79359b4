package broker

import (
	"errors"
	"fmt"
	"syscall"
	"time"

	"quorumlab/node"
)

// When a server cannot start or make progress, it reports the cause and tells the operator how to
// fix it.

const (
	// A stall is logged once it has lasted for stallThreshold, and again every stallInterval.
	stallThreshold = 5 * time.Second
	stallInterval  = time.Minute
)

// copyAdvice summarises the procedure in docs/server/repairs.md for restoring a cluster from a
// single intact data directory.
const copyAdvice = "stop all servers, and give each a copy of that --dir: " +
	"rename the folder in it to that server's number, and remove the files there whose names begin with a dot. " +
	"If one process runs all servers, replace the other numbered folders with copies of that one, and remove these files in all"

// advice holds the state that a member needs to diagnose startup failures and stalls.
type advice struct {
	starting     bool // the protocol is loading its state from disk
	exited       bool
	checkedAt    time.Duration
	healthyAt    time.Duration // time of the last check that found no problem
	explainedAt  time.Duration
	explained    string
	damagedPeers map[node.ID]bool
}

// protocolEnv is the Env passed to the consensus protocol. It labels the protocol's files and adds
// recovery advice to startup errors.
type protocolEnv struct {
	node.Env
	member *member
}

func (e protocolEnv) Disk() node.Disk { return e.member.disk }

func (e protocolEnv) Exit(reason error) {
	e.member.exited = true
	if e.member.starting {
		reason = e.member.adviseOnStart(reason)
	}
	e.Env.Exit(reason)
}

func (m *member) adviseOnStart(err error) error {
	dir := m.config.Dir
	switch {
	case errors.Is(err, node.ErrNoSpace), errors.Is(err, syscall.ENOSPC):
		return fmt.Errorf("the disk of %s is full; free some space, and start again: %w", dir, err)
	case errors.Is(err, node.ErrIO), errors.As(err, new(syscall.Errno)):
		return fmt.Errorf("check the disk and the permissions of %s: %w", dir, err)
	}
	remedy := "put the right files back, or move that folder away and start again; the others then repair this server"
	if len(m.config.Peers) < 2 {
		remedy = "restore a backup"
	}
	if errors.As(err, new(foreignFilesError)) {
		remedy = "move the whole --dir away before you copy a backup to its place. If you weren't doing that, " + remedy
	}
	return fmt.Errorf("%s can't be used: %w; %s", dir, err, remedy)
}

// explainStall logs the cause of a stall if this server has been unable to make progress for
// stallThreshold.
func (m *member) explainStall() {
	now := m.env.Now()
	if now-m.checkedAt >= peerTimeout { // the process was paused, so its peers only appear to be silent
		m.healthyAt = now
	}
	m.checkedAt = now
	problem, servers := m.findStall()
	switch explanation := fmt.Sprint(problem, servers); {
	case problem == "":
		m.healthyAt, m.explained = now, ""
	case now-m.healthyAt < stallThreshold:
	case explanation != m.explained || now-m.explainedAt >= stallInterval:
		m.explained, m.explainedAt = explanation, now
		m.log.Error(problem, "servers", servers)
	}
}

// findStall describes the problem that prevents this server from making progress, and lists the
// servers involved. It returns an empty string if there is no known problem.
func (m *member) findStall() (problem string, servers []node.ID) {
	if successors := m.replacedBy(); successors != nil {
		return "this server was removed from the cluster; stop it, and send its clients to these servers", successors
	}
	members, diverged := m.expectedMembers(), m.divergedMembers()
	var damaged, silent, unreached []node.ID
	for _, id := range members {
		_, responded := m.responses[id]
		switch {
		case id == m.env.ID():
			if m.damaged {
				damaged = append(damaged, id)
			}
		case !m.isRunning(id):
			silent = append(silent, id)
		case !responded:
			unreached = append(unreached, id)
		case m.damagedPeers[id]:
			damaged = append(damaged, id)
		}
	}
	switch {
	case len(unreached) > 0:
		return "these servers reach this one, but don't get its messages; check their addresses in --peers", unreached
	case m.leader != 0 && !m.awaitsLeader() && !m.isDisputed():
		return "", nil
	case len(diverged) > 0:
		return "these servers have another history than this one; start all servers, so that the majority decides. " +
			"If all are running, choose the right folder, " + copyAdvice, diverged
	case 2*len(damaged) >= len(members) && len(damaged) > 1:
		return "too many servers have lost data to repair each other; put their own folders back. " +
			"If those are gone, choose the newest intact one, " + copyAdvice, damaged
	case len(silent) > 0:
		return "the queue waits for these servers; start them, or check --peers, --dir and their logs", silent
	}
	return "", nil
}
