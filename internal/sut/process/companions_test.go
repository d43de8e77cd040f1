package process

import (
	"errors"
	"testing"
)

func TestCompanions_exitBeforeListeningIsAnError(t *testing.T) {
	t.Parallel()
	cfg := program(t, "")
	_, err := StartCompanions(t.Context(), &cfg, map[string][]string{"cache": {"/bin/sh", "-c", "echo 'Error: port in use'; exit 1"}})
	if !errors.Is(err, errCompanionExited) && !errors.Is(err, ErrExitedEarly) {
		t.Errorf("error %v", err)
	}
	if logged := LoggedError(cfg.Dir); logged.Count > 0 {
		t.Errorf("its error counts as the service's: %+v", logged)
	}
}
