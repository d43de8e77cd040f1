package profile_test

import (
	"fmt"
	"strings"
	"testing"

	"spillway/internal/profile"
)

func TestParse_saysThatARefusedKeyHasItsDefault(t *testing.T) {
	t.Parallel()
	for topology, want := range map[string]string{
		"{tiers: [2s]}":               "want false (this key is not set, so it has its default)",
		"{tiers: [2s], jitter: true}": "want false",
	} {
		_, err := profile.Parse(profile.Source{Name: "a.yaml", Data: []byte("broker: sqs\nload: {rate: 50, duration: 5s}\ntopology: " + topology)}, nil)
		if got := fmt.Sprint(err); !strings.Contains(got, ": topology.jitter: ") || !strings.HasSuffix(got, want) {
			t.Errorf("%s: %s, want the end %q", topology, got, want)
		}
	}
}
