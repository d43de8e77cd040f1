package outbox

import (
	"testing"

	"spillway/internal/testutil/leaktest"
)

func TestMain(m *testing.M) { leaktest.Main(m) }
