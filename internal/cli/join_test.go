package cli

import "testing"

func TestWithJoinPort(t *testing.T) {
	t.Parallel()
	for address, want := range map[string]string{"lead": "lead:7070", "lead:1": "lead:1", "::1": "[::1]:7070", "[::1]": "[::1]:7070", "[::1]:1": "[::1]:1"} {
		if got := withJoinPort(address); got != want {
			t.Errorf("%s: %s, want %s", address, got, want)
		}
	}
}
