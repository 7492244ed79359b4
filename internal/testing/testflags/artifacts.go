package testflags

import (
	"os"
	"path/filepath"

	"quorumlab/internal/system/outfile"
	"quorumlab/internal/text/names"
)

// ArtifactDir returns t.ArtifactDir(). Because the go command gives that directory a random name,
// ArtifactDir also points the symbolic link _artifacts/TEST/latest at it, so that users can simply
// reload a report in their browser. Tests should not print the link's path, because Windows may not
// allow links, and a test with the same name in another package can replace it.
func ArtifactDir(t interface{ ArtifactDir() string }) string {
	dir := t.ArtifactDir()
	if named, ok := t.(interface{ Name() string }); ok && Artifacts() {
		LinkLatest(dir, named.Name())
	}
	return dir
}

// LinkLatest points the link _artifacts/TEST/latest at dir, if the system allows that.
func LinkLatest(dir, test string) { _ = linkLatest(dir, test) }

// ArtifactRoot returns the _artifacts directory that contains dirs. Without arguments, it derives
// the directory from the -outputdir flag.
func ArtifactRoot(dirs ...string) (root string, ok bool) {
	if len(dirs) == 0 {
		root, err := filepath.Abs(filepath.Join(valueOf("test.outputdir"), "_artifacts"))
		return root, err == nil
	}
	// Search upwards for _artifacts, because go test inserts directories for the package and the test.
	root = dirs[0]
	for filepath.Base(root) != "_artifacts" {
		if root == filepath.Dir(root) {
			return "", false
		}
		root = filepath.Dir(root)
	}
	return root, true
}

func linkLatest(dir, test string) error {
	root, ok := ArtifactRoot(dir)
	if !ok {
		return os.ErrNotExist
	}
	parent := filepath.Join(root, names.File(test, "_"))
	target, err := filepath.Rel(parent, dir)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(parent, 0o777); err != nil {
		return err
	}
	return outfile.Link(target, filepath.Join(parent, "latest"))
}
