package course

import (
	"cmp"
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab"
)

// Each line of the list names a page of release 0.5's published manual, followed by its section anchors.
func TestOldManualAddressesAreKept(t *testing.T) {
	list, err := os.ReadFile("testdata/addresses-0.5.txt")
	require.NoError(t, err)
	files, err := Files(quorumlab.Docs)
	require.NoError(t, err)
	for line := range strings.Lines(string(list)) {
		words := strings.Fields(line)
		name, anchors := words[0], words[1:]
		assert.NotEmpty(t, files["docs/"+destination(t, files, name, "")], name)
		for _, anchor := range anchors {
			target := destination(t, files, name, anchor)
			found := strings.Contains(string(files["docs/"+target]), `id="`+anchor+`"`)
			assert.True(t, found, "%s#%s leads to %s, which has no such section", name, anchor, target)
		}
	}
}

// Each line of a release's list names a page, followed by its section anchors.
func TestReleasedAnchorsAreKept(t *testing.T) {
	var list []byte
	for _, release := range []string{"0.7", "0.8", "0.9", "0.10", "0.11", "0.12", "0.13", "0.14"} {
		pages, err := os.ReadFile("testdata/addresses-" + release + ".txt")
		require.NoError(t, err)
		list = append(list, pages...)
	}
	files, err := Files(quorumlab.Docs, quorumlab.Exercises)
	require.NoError(t, err)
	for line := range strings.Lines(string(list)) {
		words := strings.Fields(line)
		name, anchors := words[0], words[1:]
		assert.NotEmpty(t, files[name], name)
		for _, anchor := range anchors {
			found := strings.Contains(string(files[name]), `id="`+anchor+`"`)
			assert.True(t, found, `%s has lost an anchor; add <a id="%s"></a> to the page`, name, anchor)
		}
	}
}

var redirectScript = regexp.MustCompile(`const sections = (.*);\n.* \?\? "(.*)"`)

// destination returns the file that a browser shows for an address.
func destination(t *testing.T, files map[string][]byte, name, anchor string) string {
	m := redirectScript.FindSubmatch(files["docs/"+name])
	if m == nil {
		return name
	}
	var sections map[string]string
	require.NoError(t, json.Unmarshal(m[1], &sections))
	return cmp.Or(sections["#"+anchor], string(m[2]))
}
