package site

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestHandler(t *testing.T) {
	server := httptest.NewServer(Handler())
	defer server.Close()
	post := func(name, input, origin string) (int, string) {
		request, err := http.NewRequest("POST", server.URL+"/call/"+name, strings.NewReader(input))
		require.NoError(t, err)
		if origin != "" {
			request.Header.Set("Origin", origin)
		}
		response, err := http.DefaultClient.Do(request)
		require.NoError(t, err)
		defer response.Body.Close()
		text, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		return response.StatusCode, string(text)
	}
	status, text := post("run", `{"link":"playground/raft/1?v=8"}`, server.URL)
	assert.Equal(t, http.StatusOK, status)
	assert.Contains(t, text, `"verdict":"ok"`)
	status, text = post("run", `{"link":"playground/raft"}`, "")
	assert.Equal(t, http.StatusUnprocessableEntity, status)
	assert.Contains(t, text, "is not of the form scenario/protocol/seed")
	for input, want := range map[string]string{
		strings.Repeat(" ", 1<<20+1): "too large",
		strings.Repeat("[", 100_000): "max depth",
		`{"link":"playground/raft/1?v=8&faults=` + strings.Repeat("x", 32_000) + `"}`:          "the maximum is 32000",
		`{"link":"playground/raft/1?v=8&faults=heal,at=100h,target=all"}`:                      "the run would last",
		`{"link":"playground/raft/1?v=8&faults=flapping,start=1s,end=10m,side=S1,period=1us"}`: "too short",
	} {
		status, text = post("run", input, "")
		assert.GreaterOrEqual(t, status, http.StatusBadRequest)
		assert.Contains(t, text, want)
	}
	status, _ = post("detail", `{"link":"playground/raft/1?v=8","first":18446744073709551615,"last":18446744073709551615}`, "")
	assert.Equal(t, http.StatusOK, status, "the server must keep serving after an error")
	status, _ = post("run", `{"link":"playground/raft/1?v=8"}`, "http://example.com")
	assert.Equal(t, http.StatusForbidden, status, "a cross-origin call must be rejected")

	page, err := http.Get(server.URL)
	require.NoError(t, err)
	defer page.Body.Close()
	text2, err := io.ReadAll(page.Body)
	require.NoError(t, err)
	assert.Contains(t, string(text2), "engine.js")
}

func TestListenChangesOnlyDefaultPort(t *testing.T) {
	first, err := Listen(0)
	require.NoError(t, err)
	defer first.Close()
	taken := first.Addr().(*net.TCPAddr).Port

	_, err = Listen(taken)
	assert.Error(t, err, "a port that the user has chosen must not change")
	second, err := listen(taken, true)
	require.NoError(t, err)
	defer second.Close()
	assert.True(t, second.Addr().(*net.TCPAddr).IP.IsLoopback())
}

// Write replaces a directory only if it is empty or contains a previously written site.
func TestWriteProtectsUnrelatedDirectories(t *testing.T) {
	dir := t.TempDir()
	write := func(names ...string) string {
		folder, err := os.MkdirTemp(dir, "")
		require.NoError(t, err)
		for _, name := range names {
			require.NoError(t, os.WriteFile(filepath.Join(folder, name), nil, 0o644))
		}
		return folder
	}
	assert.NoError(t, replaceable(write()))
	assert.NoError(t, replaceable(filepath.Join(dir, "new", "folder")))
	assert.NoError(t, replaceable(write("index.html", "engine.js")))
	assert.ErrorContains(t, replaceable(write("index.html")), "choose a new or empty directory")
	assert.ErrorContains(t, replaceable(write("index.html", "engine.js", "thesis.doc")), "thesis.doc")
}
