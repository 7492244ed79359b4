package names

import "fmt"

// Count formats a number followed by a noun with a regular plural, such as "1 server" or "3
// servers".
func Count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
