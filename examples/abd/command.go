package abd

// Prefix bytes for encoded commands and results.
const (
	read        = 'r'
	write       = 'w'
	valuePrefix = '='
)

// Read returns a command that reads the register.
func Read() []byte { return []byte{read} }

// Write returns a command that writes value to the register. The command's result is empty.
func Write(value string) []byte { return append([]byte{write}, value...) }

// written returns the value in a write command, and reports whether the command is a write.
func written(command []byte) (value string, writes bool) {
	if len(command) == 0 || command[0] != write {
		return "", false
	}
	return string(command[1:]), true
}

// DecodeRead decodes the result of a [Read] command. The found result is false if the register has
// never been written.
func DecodeRead(answer []byte) (value string, found bool) {
	if len(answer) == 0 {
		return "", false
	}
	return string(answer[1:]), true
}
