package stack

import (
	"strings"
	"testing"

	"spillway/internal/observe/metrics"
	"spillway/internal/testutil/must"
)

// A run on a stack sends its samples. Scraping it too would double its rates.
func TestPrometheus_ofStackScrapesOnlyServers(t *testing.T) {
	t.Parallel()
	config := must.Get(embeddedConfig(prometheusConfigFile, false))(t)
	if strings.Contains(config, metrics.DefaultAddr) || strings.Count(config, "job_name") != 2 || !strings.Contains(config, "scrape_configs:\n  - job_name: servers") {
		t.Errorf("want only the two jobs for RabbitMQ:\n%s", config)
	}
}
