package seeded

import (
	"embed"
	"io/fs"
	"strings"
)

// kernelPackage simulates sockets, signals and child processes on Linux. The overlay adds it to the standard library.
const kernelPackage = "testing/kernel"

//go:embed added/kernel
var kernelSource embed.FS

// addKernel adds the files of the kernel, by their names below src, and links it into every test binary.
func addKernel(files map[string][]byte) error {
	files["testing/internal/testdeps/quorumlab.go"] = importKernel("testdeps")
	return fs.WalkDir(kernelSource, ".", func(path string, file fs.DirEntry, err error) error {
		if err == nil && !file.IsDir() {
			files[kernelPackage+"/"+strings.TrimSuffix(file.Name(), ".txt")], err = kernelSource.ReadFile(path)
		}
		return err
	})
}

// importKernel returns a file of a package that links the kernel in.
func importKernel(name string) []byte {
	return []byte("package " + name + "\n\nimport _ \"" + kernelPackage + "\"\n")
}
