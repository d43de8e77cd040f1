package traffic

import (
	"slices"
	"testing"

	"spillway/internal/profile"
)

func TestBusinessKeys_keepTheirWidth(t *testing.T) {
	t.Parallel()
	fs := Files{"m.json": {text: []byte(`[207{{seq 7}}, "EGAD78{{order 4}}", "a-{{seq}}", "a-07", "{{run}}-{{seq 3}}", "{{seq 9}}"]`)}}
	var names, others []string
	for _, key := range fs.BusinessKeys(&profile.Profile{Message: profile.Message{Body: "m.json"}}) {
		if key.Distinctive() {
			names = append(names, key.String())
		} else {
			others = append(others, key.String())
		}
	}
	if want := []string{"207{{seq 7}}", "EGAD78{{seq 4}}", "a-{{seq}}", "{{run}}-{{seq 3}}"}; !slices.Equal(names, want) || !slices.Contains(others, "{{seq 9}}") {
		t.Errorf("keys %q and %q, want %q and a plain number", names, others, want)
	}
}
