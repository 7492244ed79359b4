package raft

import "quorumlab/node"

// Content implements node.ContentReporter.
func (m AppendEntries) Content() node.Content {
	return node.Content{Entries: len(m.Entries), Heartbeat: len(m.Entries) == 0}
}

// Content implements node.ContentReporter.
func (m AppendEntriesReply) Content() node.Content { return node.Content{Rejection: !m.Success} }

// Content implements node.ContentReporter.
func (m PreVote) Content() node.Content { return node.Content{Candidacy: true, PreVote: true} }

// Content implements node.ContentReporter.
func (m RequestVote) Content() node.Content { return node.Content{Candidacy: true} }

// Content implements node.ContentReporter.
func (m PreVoteReply) Content() node.Content { return node.Content{Vote: true, PreVote: true} }

// Content implements node.ContentReporter.
func (m RequestVoteReply) Content() node.Content { return node.Content{Vote: true} }
