package rundoc

import (
	"testing"

	"spillway/internal/report/document/documenttest"
	"spillway/internal/testutil/must"
)

func TestDocument_ofRealRuns(t *testing.T) {
	t.Parallel()
	for name, isPinned := range map[string]bool{"duplicates": true, "requests": true, "run": false, "fault": false, "service": false} {
		d := Document(must.Get(Open("../../cli/testdata/releases/16933ef2/" + name))(t))
		if isPinned {
			documenttest.Golden(t, name+".txt", d)
		} else {
			documenttest.Checked(t, d)
		}
	}
}
