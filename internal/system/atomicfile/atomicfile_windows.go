package atomicfile

import "os"

// Write calls [os.WriteFile], because Windows cannot reliably replace a file atomically.
func Write(path string, content []byte, perm os.FileMode) error {
	return os.WriteFile(path, content, perm)
}
