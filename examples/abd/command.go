package abd

// The first bytes of commands and results.
const (
	read        = 'r'
	write       = 'w'
	valuePrefix = '='
)

// Read returns the command that reads the register.
func Read() []byte { return []byte{read} }

// Write returns the command that writes the register. Its result is empty.
func Write(value string) []byte { return append([]byte{write}, value...) }

// written returns the value that a write command writes.
func written(command []byte) (value string, writes bool) {
	if len(command) == 0 || command[0] != write {
		return "", false
	}
	return string(command[1:]), true
}

// DecodeRead decodes the result of Read. Found is false if the register was never
// written.
func DecodeRead(answer []byte) (value string, found bool) {
	if len(answer) == 0 {
		return "", false
	}
	return string(answer[1:]), true
}
