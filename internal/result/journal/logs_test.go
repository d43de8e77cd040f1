package journal

import (
	"slices"
	"testing"
)

func TestLogSearch_notesTruncation(t *testing.T) {
	t.Parallel()
	want := []string{"service-1.log was truncated during the run, so later lines are missing."}
	for name, text := range map[string]string{
		"this build":         "start\n(7 more bytes were omitted)\n",
		"an earlier release": "start\n(7 more bytes were left out)\n",
	} {
		var log Log
		log.search("service-1.log", []byte(text), nil)
		if !slices.Equal(log.Notes, want) {
			t.Errorf("%s: notes %q, want %q", name, log.Notes, want)
		}
	}
}
