package drill

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"spillway/internal/result"
	"spillway/internal/testutil/must"
	"spillway/internal/validate/trial"
)

func TestReport_ofASeriesThatStopsEarly(t *testing.T) {
	t.Parallel()
	names := []string{trial.SteadyLoad, trial.DuplicateDelivery, trial.PoisonMessage, trial.DatabaseOutage}
	broken := Result{Status: Inconclusive, ExitCode: result.ExitEnvironment, Reasons: []string{"setup.sql: syntax error"}}
	lost := Result{Status: Fail, ExitCode: result.ExitBroken, Summary: "3 were lost"}
	for name, row := range map[string]struct {
		ends      map[string]Result // the others pass
		interrupt string            // the drill at whose end Ctrl-C comes
		want      string
	}{
		"no stop": {
			want: " | pass steady load:  | pass duplicate delivery:  | pass poison message:  | pass database outage: ",
		},
		"an error in the set-up": {
			ends: map[string]Result{trial.SteadyLoad: broken},
			want: "setup.sql: syntax error | inconclusive steady load: stopped the series | inconclusive 3 drills: not run",
		},
		"a loss under steady load": {
			ends: map[string]Result{trial.SteadyLoad: lost},
			want: "3 were lost | fail steady load: stopped the series | inconclusive 3 drills: not run",
		},
		"an interrupt after a failure": {
			ends: map[string]Result{trial.DuplicateDelivery: lost}, interrupt: trial.DuplicateDelivery,
			want: "interrupted | pass steady load:  | fail duplicate delivery: 3 were lost | inconclusive 2 drills: not run",
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			m := &machine{end: func(job Job, _ bool) Result {
				if job.Name == row.interrupt {
					cancel()
				}
				if o, found := row.ends[job.Name]; found {
					return o
				}
				return Result{Status: Pass}
			}}
			answer := &Answer{Report: Report{Drills: m.drill(ctx, t, 1, newSuite(t), names...)}}
			saved := must.Get(ReadAnswer(must.Get(json.Marshal(answer))(t)))(t)
			for _, a := range []*Answer{answer, saved} {
				lines := []string{a.StopReason()}
				for _, o := range a.Rows() {
					lines = append(lines, fmt.Sprintf("%s %s: %s", o.Status, o.Title, o.Line()))
				}
				if got := strings.Join(lines, " | "); got != row.want {
					t.Errorf("%s:\n got %s\nwant %s", name, got, row.want)
				}
			}
		})
	}
}
