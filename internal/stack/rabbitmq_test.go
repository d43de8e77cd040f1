package stack

import "testing"

func TestMnesiaBaseIsRelativeOnlyForAPathThatBreaksAShell(t *testing.T) {
	t.Parallel()
	for dir, want := range map[string]string{"/cache/a b/data": "/cache/a b/data", "/cache/o'nym/data": "data", "/cache/a$b/data": "data"} {
		if got := mnesiaBase(dir); got != want {
			t.Errorf("%s: got %s, want %s", dir, got, want)
		}
	}
}
