package seeded

import (
	"embed"
	"io/fs"
	"strings"
)

// kernelPackage is the import path of the package that simulates sockets, signals and child
// processes on Linux. The overlay adds this package to the standard library.
const kernelPackage = "testing/kernel"

//go:embed added/kernel
var kernelSource embed.FS

// addKernel adds the kernel's source files to files, keyed by their paths relative to GOROOT/src,
// along with a file that links the kernel into every test binary.
func addKernel(files map[string][]byte) error {
	files["testing/internal/testdeps/quorumlab.go"] = importKernel("testdeps")
	return fs.WalkDir(kernelSource, ".", func(path string, file fs.DirEntry, err error) error {
		if err == nil && !file.IsDir() {
			files[kernelPackage+"/"+strings.TrimSuffix(file.Name(), ".txt")], err = kernelSource.ReadFile(path)
		}
		return err
	})
}

// importKernel returns a Go source file for the named package that imports the kernel.
func importKernel(name string) []byte {
	return []byte("package " + name + "\n\nimport _ \"" + kernelPackage + "\"\n")
}
