package kafka

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kversion"

	"spillway/internal/broker"
)

func TestTransient(t *testing.T) {
	t.Parallel()
	for err, want := range map[error]bool{
		kerr.UnknownTopicOrPartition:                 false,
		kerr.GroupAuthorizationFailed:                false,
		kerr.NotLeaderForPartition:                   true,
		kerr.CoordinatorLoadInProgress:               true,
		fmt.Errorf("x: %w", kerr.LeaderNotAvailable): true,
		&kadm.ShardErrors{Errs: []kadm.ShardError{{Err: kerr.CoordinatorNotAvailable}}}: true,
	} {
		if got := isTransient(err); got != want {
			t.Errorf("%v: transient is %v", err, got)
		}
	}
}

func TestVersionOf(t *testing.T) {
	t.Parallel()
	if _, err := versionOf(kversion.V2_3_0()); !errors.Is(err, broker.ErrTooOld) || !strings.Contains(err.Error(), "2.3; use 2.4 or later") {
		t.Errorf("Kafka 2.3: %v", err)
	}
	if version, err := versionOf(kversion.V2_4_0()); err != nil || version != "2.4" {
		t.Errorf("Kafka 2.4: %q, %v", version, err)
	}
}
