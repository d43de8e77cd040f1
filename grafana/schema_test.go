//go:build all

package grafana_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"spillway/internal/testutil/must"
)

// schemaImports declares the types of @grafana/schema for a dashboard, and for the options and
// field settings of each panel type. Grafana fills in defaults, so every field of those is
// optional.
const schemaImports = `import type { Dashboard, GraphFieldConfig, TableFieldOptions } from '@grafana/schema';
import type * as barchart from '@grafana/schema/dist/esm/raw/composable/barchart/panelcfg/x/BarChartPanelCfg_types.gen';
import type * as heatmap from '@grafana/schema/dist/esm/raw/composable/heatmap/panelcfg/x/HeatmapPanelCfg_types.gen';
import type * as stat from '@grafana/schema/dist/esm/raw/composable/stat/panelcfg/x/StatPanelCfg_types.gen';
import type * as table from '@grafana/schema/dist/esm/raw/composable/table/panelcfg/x/TablePanelCfg_types.gen';
import type * as timeseries from '@grafana/schema/dist/esm/raw/composable/timeseries/panelcfg/x/TimeSeriesPanelCfg_types.gen';
// JSON has the values of enums, and not their members.
type JSONOf<T> = T extends string ? ` + "`${T}`" + ` : T extends number ? number : T extends object ? { [K in keyof T]: JSONOf<T[K]> } : T;
type Optional<T> = T extends object ? { [K in keyof T]?: Optional<T[K]> } : T;
// The Prometheus data source adds these fields to an annotation.
type Annotation = NonNullable<NonNullable<Dashboard['annotations']>['list']>[number] & { expr: string; step: string; tagKeys: string; titleFormat: string };
type Board = Omit<Dashboard, 'annotations'> & { annotations: { list: Annotation[] } };
type Panels = {
  barchart: [barchart.Options, barchart.FieldConfig];
  heatmap: [heatmap.Options, heatmap.FieldConfig];
  stat: [stat.Options, never];
  table: [table.Options, TableFieldOptions];
  timeseries: [timeseries.Options, GraphFieldConfig];
};
// @ts-expect-error: the check must reject a value that an enum lacks
({ orientation: '' }) satisfies Optional<JSONOf<stat.Options>>;
`

// TestDashboardsMatchGrafanaSchema type-checks the JSON against Grafana's npm package, which has
// TypeScript types and no validator. Keep its version as close to that in docker-compose.yml as npm allows.
func TestDashboardsMatchGrafanaSchema(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must.Do(t, os.CopyFS(dir, os.DirFS("schema")))
	tsc := []string{
		"node", "node_modules/typescript/bin/tsc", "--noEmit", "--strict", "--skipLibCheck", "--lib", "es2022",
		"--module", "esnext", "--moduleResolution", "bundler",
	}
	for name, text := range files(t) {
		must.Do(t, os.WriteFile(filepath.Join(dir, name+".ts"), typeScript(t, text), 0o644))
		tsc = append(tsc, name+".ts")
	}
	for _, args := range [][]string{{"npm", "ci", "--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund"}, tsc} {
		cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
}

// typeScript returns a program that compiles if the dashboard matches the schema. Line numbers in
// the dashboard are those of its file.
func typeScript(t *testing.T, text []byte) []byte {
	t.Helper()
	type panel struct {
		Type        string
		Options     json.RawMessage
		FieldConfig struct {
			Defaults struct{ Custom json.RawMessage }
		}
		Panels []panel // of a collapsed row
	}
	var d panel
	must.Do(t, json.Unmarshal(text, &d))
	for _, row := range d.Panels {
		d.Panels = append(d.Panels, row.Panels...)
	}
	program := fmt.Appendf(nil, "(%s) satisfies JSONOf<Board>;\n%s", text, schemaImports)
	for _, p := range d.Panels {
		for i, part := range []json.RawMessage{p.Options, p.FieldConfig.Defaults.Custom} {
			if part != nil {
				program = fmt.Appendf(program, "(%s) satisfies Optional<JSONOf<Panels[%q][%d]>>;\n", part, p.Type, i)
			}
		}
	}
	return program
}
