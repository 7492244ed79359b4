package durable

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestParentOfEachNewDirectoryIsSynced(t *testing.T) {
	root := t.TempDir()
	var synced []string
	err := makeWith(func(dir string) error {
		if entries, _ := os.ReadDir(dir); len(entries) == 1 { // count a sync only if the new subdirectory already exists
			synced = append(synced, dir)
		}
		return Sync(dir)
	}, filepath.Join(root, "new", "data"))
	if want := []string{root, filepath.Join(root, "new")}; err != nil || !slices.Equal(synced, want) {
		t.Errorf("synced %v, error %v; want %v", synced, err, want)
	}
	failure := errors.New("the disk fails")
	if err := makeWith(func(string) error { return failure }, filepath.Join(root, "other", "data")); !errors.Is(err, failure) {
		t.Errorf("got %v, want the sync error", err)
	}
}
