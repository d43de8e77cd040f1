package console

import (
	"strings"
	"testing"
)

func TestUseColour_onlyOnTerminal(t *testing.T) {
	t.Parallel()
	terminal := openPTY(t, 80).slave
	for setting, want := range map[string]bool{"NO_COLOR=": true, "NO_COLOR=1": false, "TERM=dumb": false} {
		name, value, _ := strings.Cut(setting, "=")
		getenv := func(asked string) string { return map[string]string{name: value}[asked] }
		if useColour(terminal, getenv) != want || useColour(&strings.Builder{}, getenv) {
			t.Errorf("%s: want colour %v on a terminal, and none in a pipe", setting, want)
		}
	}
}

func TestOutput_coloursOnlyVerdicts(t *testing.T) {
	t.Parallel()
	const want = "<1;31mFAIL<0m  PASS: 1 drill\n  <1;32mpass<0m  steady load  FAIL  x\n  <1;33m????<0m  outage\n  skip  parking\n" +
		"<1;32mPASS<0m\nWAL  3\n  Fix  pass  the id\n"
	plain := strings.NewReplacer("<1;31m", "", "<1;32m", "", "<1;33m", "", "<0m", "").Replace(want)
	var out strings.Builder
	n, err := (&Output{to: &out, colour: true}).Write([]byte(plain))
	if got := strings.ReplaceAll(out.String(), "\x1b[", "<"); got != want || n != len(plain) || err != nil {
		t.Errorf("wrote %d of %d bytes, %v:\n%s", n, len(plain), err, got)
	}
}
