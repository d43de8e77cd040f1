package run

import (
	"strings"
	"testing"
	"time"

	"spillway/internal/validate"
)

type fetchThrottled time.Duration

func (d fetchThrottled) FetchThrottled() time.Duration { return time.Duration(d) }

func TestQuotas_Report(t *testing.T) {
	t.Parallel()
	for want, row := range map[string]struct{ publish, fetch time.Duration }{
		"":                   {},
		"producer_byte_rate": {publish: time.Second},
		"consumer_byte_rate": {fetch: time.Second},
	} {
		var f validate.Findings
		(&quotas{namespace: fetchThrottled(row.fetch), blocked: func() time.Duration { return row.publish }}).Report(nil, nil, &f)
		if all := f.All(); (want == "" && len(all) > 0) || (want != "" && (len(all) != 1 || !strings.Contains(all[0].Message(), want))) {
			t.Errorf("%+v: findings %v, want %q", row, all, want)
		}
	}
}
