package stack

import (
	"slices"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

func TestConfiguration_fsync(t *testing.T) {
	t.Parallel()
	for file, setting := range map[string]string{"nats.conf": `sync_interval: "always"`, "kafka.properties": "\nlog.flush.interval.messages=1\n"} {
		for _, fsync := range []bool{true, false} {
			if text := must.Get(embeddedConfig(file, fsync))(t); strings.Contains(text, setting) != fsync {
				t.Errorf("fsync %v: %s is\n%s", fsync, file, text)
			}
		}
	}
	for _, row := range []struct {
		o    Options
		want []string
	}{
		{Options{Services: []string{Kafka, JetStream, PostgreSQL}}, nil},
		{Options{Fsync: true}, nil}, // quorum queues always fsync
		{Options{Fsync: true, Services: []string{Kafka, PostgreSQL, JetStream}}, []string{Kafka, JetStream}},
	} {
		if got := row.o.fsyncServices(); !slices.Equal(got, row.want) {
			t.Errorf("%+v: told %v, want %v", row.o, got, row.want)
		}
	}
}
