package diagnosis

import (
	"strings"
	"testing"
)

// The texts are those of RabbitMQ 4.3.6, and the same declarations were sent to 3.13.7.
func TestRefusals_adviseOlderBroker(t *testing.T) {
	t.Parallel()
	const invalid = "PRECONDITION_FAILED - invalid arg "
	for text, olderAccepts := range map[string]bool{
		invalid + "'x-consumer-timeout' for queue 'q' in vhost '/' of queue type rabbit_classic_queue":                       true,
		invalid + `'x-queue-version' for queue 'q' in vhost '/': "unsupported queue version '1'"`:                            true,
		"INTERNAL_ERROR - Feature `queue_master_locator` is deprecated.\nBy default, this feature is not permitted anymore.": true,
		invalid + "'x-delivery-limit' for queue 'q' in vhost '/' of queue type rabbit_classic_queue":                         false,
		invalid + "'x-max-priority' for queue 'q' in vhost '/' of queue type rabbit_quorum_queue":                            false,
	} {
		r := Refusals{Count: 1, Text: text}
		if fix := r.asFindings(&Audit{})[0].Fix; strings.Contains(fix, "--source host") != olderAccepts {
			t.Errorf("%s: %s", text, fix)
		}
	}
}
