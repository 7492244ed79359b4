package trace

import (
	"embed"
	"path"
	"strings"

	"quorumlab/paxos"
	"quorumlab/paxos/synod"
	"quorumlab/raft"
)

// Example is a trace from the tests of a protocol.
type Example struct {
	Protocol string `json:"protocol"`
	Name     string `json:"name"`
	About    string `json:"about"` // its first sentence
	Text     string `json:"text"`  // the file
}

// Examples returns the traces of the protocols.
func Examples() []Example {
	var all []Example
	for _, p := range []struct {
		name   string
		traces embed.FS
	}{{Raft.Name, raft.Traces}, {Paxos.Name, paxos.Traces}, {Synod.Name, synod.Traces}} {
		const dir = "testdata/traces"
		files, _ := p.traces.ReadDir(dir) // it is embedded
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
