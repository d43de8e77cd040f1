// Package dashboards embeds the JSON that grafana/generator writes.
package dashboards

import "embed"

// Files holds one JSON file per dashboard.
//
//go:embed *.json
var Files embed.FS
