package console

import (
	"errors"
	"testing"

	"spillway/internal/result"
	"spillway/internal/result/exit"
)

func TestOutput_writeErrorKeepsVerdict(t *testing.T) {
	t.Parallel()
	lost := errors.New("no space left")
	for name, row := range map[string]struct {
		verdict error
		code    int
		text    string
	}{
		"of a verb that passed":            {nil, result.ExitEnvironment, "no space left"},
		"of one that returns the trouble":  {lost, result.ExitEnvironment, "no space left"},
		"of one that failed":               {exit.Silent(result.ExitMissed), result.ExitMissed, "no space left"},
		"of one that failed and says both": {exit.New(result.ExitBroken, lost), result.ExitBroken, "no space left"},
		"of one with an error of its own":  {exit.Usage(exit.ErrUsage), result.ExitUsage, "invalid usage\nno space left"},
	} {
		o := &Output{to: failingWriter{lost}}
		_, _ = o.Write([]byte("text"))
		if err := o.Finish(row.verdict); exit.Code(err) != row.code || err.Error() != row.text {
			t.Errorf("%s: exit %d with %q, want %d with %q", name, exit.Code(err), err, row.code, row.text)
		}
	}
}

type failingWriter struct{ err error }

func (w failingWriter) Write([]byte) (int, error) { return 0, w.err }
