package instances

import (
	"os"
	"testing"

	"spillway/internal/testutil/leaktest"
)

func TestMain(m *testing.M) {
	if lead := os.Getenv(emittersEnv); lead != "" {
		runEmitters(lead)
		return
	}
	leaktest.Main(m)
}
