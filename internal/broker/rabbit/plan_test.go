package rabbit

import (
	"errors"
	"strings"
	"testing"
	"time"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
)

func TestPlan_rejectsConsumerTimeoutOnClassicQueue(t *testing.T) {
	t.Parallel()
	for version, refused := range map[string]bool{"4.2.5": false, "4.3.0": true, "4.3.6": true} {
		for queue, can := range map[string]bool{topology.Classic: !refused, topology.Quorum: true} {
			err := checkSettings(&topology.Settings{ConsumerTimeout: time.Second, QueueType: queue}, version)
			if (err == nil) != can || (err != nil && !strings.Contains(err.Error(), "for quorum queues only")) {
				t.Errorf("%s on RabbitMQ %s: %v", queue, version, err)
			}
		}
	}
}

func TestPlan_namesUnsupportedSetting(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		settings topology.Settings
		want     string
		has      map[string]bool
	}{
		"delayed-retry": {
			topology.Settings{Strategy: topology.DelayedRetry}, "delayed-retry: not available here: it needs RabbitMQ 4.3.1 or later",
			map[string]bool{"3.10.8": false, "4.2.1": false, "4.3.0": false, "4.3.1": true, "4.3.6": true, "4.10.0": true, "5.0.0-rc.1": true, "unknown": false},
		},
		"a timeout of consumers": {
			topology.Settings{ConsumerTimeout: time.Second}, "consumer_timeout: not available here: it needs RabbitMQ 3.12.0 or later",
			map[string]bool{"3.10.8": false, "3.12.0": true, "4.3.6": true},
		},
		"what all have": {topology.Settings{Strategy: topology.TTLTiers}, "", map[string]bool{"3.10.8": true, "unknown": true}},
	} {
		for version, has := range row.has {
			err := checkSettings(&row.settings, version)
			if (err == nil) != has {
				t.Errorf("%s on RabbitMQ %s: %v, want refusal %v", name, version, err, !has)
			}
			if err != nil && (!errors.Is(err, broker.ErrUnavailable) || !strings.Contains(err.Error(), row.want+", and this one is "+version)) {
				t.Errorf("%s on RabbitMQ %s: %v", name, version, err)
			}
		}
	}
}
