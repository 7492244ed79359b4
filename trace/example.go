package trace

import (
	"embed"
	"path"
	"strings"

	"quorumlab/paxos"
	"quorumlab/paxos/synod"
	"quorumlab/raft"
)

// Example is a built-in trace, taken from a protocol's tests.
type Example struct {
	Protocol string `json:"protocol"`
	Name     string `json:"name"`
	About    string `json:"about"` // first sentence of the trace's opening comment
	Text     string `json:"text"`  // contents of the trace file
}

// Examples returns the built-in traces for Raft, Paxos and Synod.
func Examples() []Example {
	var all []Example
	for _, p := range []struct {
		name   string
		traces embed.FS
	}{{Raft.Name, raft.Traces}, {Paxos.Name, paxos.Traces}, {Synod.Name, synod.Traces}} {
		const dir = "testdata/traces"
		files, _ := p.traces.ReadDir(dir) // reading an embedded directory cannot fail
		for _, file := range files {
			text, _ := p.traces.ReadFile(path.Join(dir, file.Name()))
			all = append(all, Example{p.name, file.Name(), firstSentence(string(text)), string(text)})
		}
	}
	return all
}

// firstSentence returns the first sentence of the comment at the beginning of a trace.
func firstSentence(text string) string {
	var words []string
	for line := range strings.Lines(text) {
		comment, ok := strings.CutPrefix(line, "#")
		if !ok {
			break
		}
		words = append(words, strings.Fields(comment)...)
	}
	for i, word := range words {
		if strings.HasSuffix(word, ".") || strings.HasSuffix(word, ":") {
			return strings.Join(words[:i], " ") + " " + strings.TrimRight(word, ".:")
		}
	}
	return strings.Join(words, " ")
}
