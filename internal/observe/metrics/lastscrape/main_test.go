package lastscrape_test

import (
	"os"
	"testing"

	"spillway/internal/observe/metrics/lastscrape"
)

func TestMain(m *testing.M) {
	if lastscrape.IsChild() {
		os.Exit(lastscrape.RunChild())
	}
	os.Exit(m.Run())
}
