package paxos

import "quorumlab/node"

// Content implements node.ContentReporter.
func (m Accept) Content() node.Content { return node.Content{Entries: len(m.Requests)} }

// Content implements node.ContentReporter.
func (m Heartbeat) Content() node.Content { return node.Content{Heartbeat: true} }

// Content implements node.ContentReporter.
func (m Nack) Content() node.Content { return node.Content{Rejection: true, Vote: true} }

// Content implements node.ContentReporter.
func (m Missing) Content() node.Content { return node.Content{Rejection: true} }

// Content implements node.ContentReporter.
func (m Prepare) Content() node.Content { return node.Content{Candidacy: true, PreVote: m.Trial} }

// Content implements node.ContentReporter.
func (m Promise) Content() node.Content { return node.Content{Vote: true, PreVote: m.Trial} }
