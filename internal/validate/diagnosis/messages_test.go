package diagnosis

import (
	"strings"
	"testing"

	"spillway/internal/result"
)

func TestCauses_haveCodeCountAndRemedy(t *testing.T) {
	t.Parallel()
	j := &diagnoser{}
	for c := unknownCause + 1; c < numCauses; c++ {
		j.groups[c] = group{messages: 1200, queue: &Queue{}}
		f := j.findingFor(c)
		hasCount := strings.HasPrefix(f.Message(), "1,200 messages were ") || c == blockedByAlarm // it is about a connection
		if !result.IsDiagnosis(causeKinds[c].code) || !hasCount || !strings.Contains(f.Headline(), ": ") ||
			f.Remedy() == "" || strings.Contains(f.Message(), "{") {
			t.Errorf("cause %d: code %q, message %q", c, causeKinds[c].code, f.Message())
		}
	}
}

func TestFindingFor_namesSettingsOfCelery(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		celery bool
		bad    int64
		want   []string
	}{
		"invalid tasks":   {true, 9, []string{"task_acks_on_failure_or_timeout=False", "on_decode_error", "dead-letter exchange", "discards_invalid"}},
		"valid tasks":     {true, 0, []string{"task_acks_late=True", "task_reject_on_worker_lost=True", "task_acks_on_failure_or_timeout=False"}},
		"another service": {false, 9, []string{"ack after the commit"}},
	} {
		d := &diagnoser{audit: Audit{Celery: row.celery}}
		d.groups[lostByAck] = group{messages: 9, bad: row.bad, queue: &Queue{}}
		fix := d.findingFor(lostByAck).Fix
		for _, want := range row.want {
			if !strings.Contains(fix, want) {
				t.Errorf("%s: %q lacks %q", name, fix, want)
			}
		}
	}
}

func TestRefusals_lockedQueueSuggestsClash(t *testing.T) {
	t.Parallel()
	if fix := (&Refusals{Code: 405}).fixText(); fix != InstanceClashFix {
		t.Errorf("RESOURCE_LOCKED has the fix %q", fix)
	}
}
