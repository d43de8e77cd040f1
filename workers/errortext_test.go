package workers

import (
	"errors"
	"strings"
	"testing"
)

func TestErrorText(t *testing.T) {
	t.Parallel()
	const id = "01a2afde-3df0-7000-a633-92000000092b"
	for _, c := range []struct{ text, id, want string }{
		{"apply message " + id + ": connection refused", id, "apply message <id>: connection refused"},
		{"dial 127.0.0.1", "1", "dial 127.0.0.1"},
		{strings.Repeat("x", 2*maxErrorText), "", strings.Repeat("x", maxErrorText)},
	} {
		if got := errorText(errors.New(c.text), c.id); got != c.want {
			t.Errorf("errorText(%.60q, %q) = %.60q, want %.60q", c.text, c.id, got, c.want)
		}
	}
}
