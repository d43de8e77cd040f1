// Package dashboards embeds the JSON that package grafana generates, so that the program has it without the Grafana SDK.
package dashboards

import "embed"

// Files holds one JSON file per dashboard.
//
//go:embed *.json
var Files embed.FS
