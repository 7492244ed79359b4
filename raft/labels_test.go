package raft

import (
	"bytes"
	"strings"
	"testing"

	"quorumlab/node"
	"quorumlab/rsm"
)

func TestDiagramLabels(t *testing.T) {
	describe := func(commands ...[]byte) string { return string(bytes.Join(commands, []byte("+"))) }
	write := func(command string) Entry { return Entry{Request: rsm.Request{Client: 1, Command: []byte(command)}} }
	change := Entry{Configuration: &Configuration{Voters: []node.ID{2, 3}}}
	for _, test := range []struct {
		message node.DiagramLabeler
		want    node.DiagramLabel
	}{
		{RequestVote{Term: 3, LastLogIndex: 5, LastLogTerm: 2}, node.DiagramLabel{Name: "RequestVote", Fields: "term 3, last 5@2"}},
		{RequestVoteReply{Term: 3}, node.DiagramLabel{Name: "vote denied"}},
		{
			AppendEntries{Term: 3, PrevLogIndex: 5, PrevLogTerm: 2},
			node.DiagramLabel{Name: "AppendEntries", Fields: "term 3, prev 5@2", Payload: "no entries"},
		},
		{
			AppendEntries{Term: 3, PrevLogIndex: 5, PrevLogTerm: 2, Entries: []Entry{write("a"), write("b")}},
			node.DiagramLabel{Name: "AppendEntries", Fields: "term 3, prev 5@2", Payload: "a+b", First: 6, Last: 7},
		},
		{
			AppendEntries{Term: 1, Entries: []Entry{change}},
			node.DiagramLabel{Name: "AppendEntries", Fields: "term 1, prev 0@0", Payload: "members [2 3]", First: 1, Last: 1},
		},
		{
			AppendEntries{Term: 1, Entries: []Entry{write("a"), change}},
			node.DiagramLabel{Name: "AppendEntries", Fields: "term 1, prev 0@0", Payload: "2 entries", First: 1, Last: 2},
		},
		{AppendEntriesReply{Success: true, MatchIndex: 7}, node.DiagramLabel{Name: "success", Fields: "match 7", First: 1, Last: 7}},
		{AppendEntriesReply{Term: 4}, node.DiagramLabel{Name: "rejected", Fields: "term 4"}},
		{AppendEntriesReply{ConflictIndex: 2}, node.DiagramLabel{Name: "rejected", Fields: "retry from 2"}},
		{
			InstallSnapshot{Term: 3, LastIndex: 9, LastTerm: 2, Offset: 4, Data: []byte("abc")},
			node.DiagramLabel{Name: "InstallSnapshot", Fields: "term 3, last 9@2", Payload: "bytes 4–7"},
		},
		{InstallSnapshotReply{LastIndex: 9, Installed: true}, node.DiagramLabel{Name: "installed", Fields: "up to 9", First: 1, Last: 9}},
	} {
		got := test.message.DiagramLabel(describe)
		isShorthand := strings.Contains(got.Fields, "@") || strings.HasPrefix(got.Fields, "retry")
		if explained := got.Notation != ""; explained != isShorthand {
			t.Errorf("%v has the fields %q and the notation %q", test.message, got.Fields, got.Notation)
		}
		if got.Notation = ""; got != test.want {
			t.Errorf("%v has the label %+v, want %+v", test.message, got, test.want)
		}
	}
}
