package programs

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

func assertError(t *testing.T, want string, err error) {
	t.Helper()
	if want == "" {
		assert.NoError(t, err)
	} else {
		assert.ErrorContains(t, err, want)
	}
}

// addThree adds three elements: one that is acknowledged, one with an unknown outcome, and one
// that is rejected.
func addThree(add func(*Machine, func(string) error) error) {
	for _, err := range []error{nil, io.EOF, NoEffect(io.EOF)} {
		_ = add(&Machine{id: firstClient}, func(string) error { return err })
	}
}

func TestDeliveries(t *testing.T) {
	for _, c := range []struct {
		received []string
		want     string
	}{
		{[]string{"m1"}, ""},
		{[]string{"m2", "m1", "m1"}, ""},
		{[]string{"m2"}, "At Least Once: m1 was acknowledged to C1, but never received"},
		{nil, "m1 was acknowledged"},
		{[]string{"m1", "m3"}, `"m3" was received, but it was never sent`},
		{[]string{"m1", "x"}, `"x" was received, but it was never sent`},
	} {
		synctest.Test(t, func(t *testing.T) {
			var d Deliveries
			addThree(d.Send)
			time.AfterFunc(30*time.Second, func() {
				for _, message := range c.received {
					d.Receive(message)
				}
			})
			assertError(t, c.want, d.Check(&Machine{id: firstClient}))
		})
	}
	synctest.Test(t, func(t *testing.T) { assertError(t, "nothing was tested", new(Deliveries).Check(&Machine{id: 1})) })
}

func TestConvergence(t *testing.T) {
	for _, c := range []struct {
		adds bool
		a, b []string
		want string
	}{
		{true, []string{"e1"}, []string{"e1"}, ""},
		{true, []string{"e1", "e2"}, []string{"e2", "e1"}, ""},
		{true, []string{"e1"}, []string{}, "Convergence: b is missing e1"},
		{true, []string{}, []string{}, "is missing e1"},
		{true, []string{"e1", "e2"}, []string{"e1"}, "a contains [e1 e2], but b contains [e1]"},
		{true, []string{"e1", "e3"}, []string{"e1", "e3"}, `"e3", which no client added`},
		{true, []string{"e1"}, nil, "cannot read b"},
		{false, []string{"x", "y"}, []string{"y", "x"}, ""},
		{false, []string{"x", "y"}, []string{"y"}, "a contains [x y], but b contains [y]"},
		{false, []string{}, []string{}, "nothing was tested"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var set Convergence
			if c.adds {
				addThree(set.Add)
			}
			assertError(t, c.want, set.Check([]string{"a", "b"}, func(host string) ([]string, error) {
				if elements := map[string][]string{"a": c.a, "b": c.b}[host]; elements != nil {
					return elements, nil
				}
				return nil, errors.New("down")
			}))
		})
	}
}
