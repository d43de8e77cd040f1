package experiment

import (
	"strings"
	"testing"

	"spillway/internal/redrive"
)

func TestRedriveRefusesWorkWithAMaskedEffect(t *testing.T) {
	t.Parallel()
	p := Parking{Profile: profileWith(t, plainLoad+`effect: {kind: http, url: "http://localhost/?token=hunter2"}`).Redacted()}
	if _, _, err := p.Redrive(t.Context(), redrive.Options{}, true); err == nil || !strings.Contains(err.Error(), "effect.url has xxxxx") {
		t.Errorf("got %v, want a refusal that names effect.url", err)
	}
}
