//go:build servers

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"spillway/internal/result"
)

// Refusals show that the inbox got the SKU and the count: with the same seed, whole bodies run out of stock at the same orders.
func TestCompactBodies_haveTheAccountOfWholeOnes(t *testing.T) {
	t.Parallel()
	s := sharedServers(t)
	scarce := set("load.skus=20", "inbox.initial_stock=15", "workers.count=1", "workers.concurrency=1", "inbox.strategy=statement")
	whole := runProfile(t, s.call(short(scarce...)...), 0)
	c := s.call(short(append(scarce, set("load.size=12", "load.confirm_window=32768")...)...)...)
	c.brief = true
	compact := runProfile(t, c, 0)

	if w, m := whole.Messages, compact.Messages; w.Refused == 0 || m.Refused != w.Refused || m.Applied != w.Applied {
		t.Errorf("compact bodies: %+v\nwhole ones: %+v", m, w)
	}
	headers := result.OrZero(compact.Publish.HeaderBytes)
	if want := fmt.Sprintf("bodies of 12 B; the headers add %d B", headers); headers < 250 || headers > 400 || !strings.Contains(compact.stdout, want) {
		t.Errorf("the answer lacks %q, or that is not the size of the headers:\n%s", want, compact.stdout)
	}
}

func TestCompactBodies_passTheOutboxAndRetries(t *testing.T) {
	t.Parallel()
	r := runProfile(t, sharedServers(t).call(short(set("load.size=100", "publish.mode=outbox", "workers.fail.transient=0.2", "retry.attempts=50")...)...), 0)
	if m := r.Messages; m.Applied != shortOffers || m.RetriesScheduled == 0 {
		t.Errorf("%+v", m)
	}
}
