//go:build ignore

// This program creates a copy of GOROOT with the patches from package toolchain applied. Files with
// the quorumlab build tag compile only with these patches, and staticcheck does not support overlays.
//
//	go run .ci/goroot.go DIR
package main

import (
	"encoding/json"
	"log"
	"os"
	"path/filepath"

	"quorumlab/internal/tools/toolchain"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: go run .ci/goroot.go DIR")
	}
	installed, err := toolchain.Installed()
	if err != nil {
		log.Fatal(err)
	}
	if err := copyRoot(installed.Root, os.Args[1]); err != nil {
		log.Fatal(err)
	}
	if err := applyOverlay(installed, os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

// copyRoot copies the standard library source to a new GOROOT, and creates symbolic links for the
// rest.
func copyRoot(from, to string) error {
	if err := os.CopyFS(filepath.Join(to, "src"), os.DirFS(filepath.Join(from, "src"))); err != nil {
		return err
	}
	for _, name := range []string{"VERSION", "go.env", "bin", "lib", "pkg"} {
		if err := os.Symlink(filepath.Join(from, name), filepath.Join(to, name)); err != nil {
			return err
		}
	}
	return nil
}

// applyOverlay replaces files in the copied GOROOT with their patched versions.
func applyOverlay(installed toolchain.Go, root string) error {
	list, err := installed.Overlay(root)
	if err != nil {
		return err
	}
	text, err := os.ReadFile(list)
	if err != nil {
		return err
	}
	var overlay struct{ Replace map[string]string }
	if err := json.Unmarshal(text, &overlay); err != nil {
		return err
	}
	for original, changed := range overlay.Replace {
		name, err := filepath.Rel(installed.Root, original)
		if err != nil {
			return err
		}
		if err := os.Rename(changed, filepath.Join(root, name)); err != nil {
			return err
		}
	}
	return nil
}
