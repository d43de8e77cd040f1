package traffic

import (
	"os"
	"testing"

	"spillway/internal/broker/rabbit/rabbittest"
)

func TestMain(m *testing.M) {
	if rabbittest.IsSink() { // of a benchmark
		os.Exit(rabbittest.RunSink())
	}
	os.Exit(m.Run())
}
