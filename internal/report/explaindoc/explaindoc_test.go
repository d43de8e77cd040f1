package explaindoc_test

import (
	"testing"

	"spillway/internal/report/document"
	"spillway/internal/report/document/documenttest"
	"spillway/internal/report/explaindoc"
	"spillway/internal/result/journal"
	"spillway/internal/testutil/golden"
	"spillway/internal/testutil/must"
	"spillway/internal/upgrade"
)

func TestRunAndMessage_golden(t *testing.T) {
	t.Parallel()
	for name, id := range map[string]string{"run": "", "duplicates": "14", "requests": "30"} {
		res := must.Get(upgrade.ReadResult("../../cli/testdata/releases/16933ef2/" + name))(t)
		text := document.Terminal{}.Full(documenttest.Checked(t, explaindoc.Run(must.Get(journal.Summarise(res))(t), name)))
		if id != "" {
			text += "\n" + document.Terminal{}.Full(documenttest.Checked(t, explaindoc.Message(must.Get(journal.Explain(res, id))(t))))
		}
		golden.Equal(t, name+".txt", text)
	}
}
