package main

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/grafana/grafana-foundation-sdk/go/barchart"
	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/heatmap"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	"github.com/grafana/grafana-foundation-sdk/go/stat"
	sdktable "github.com/grafana/grafana-foundation-sdk/go/table"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"
)

func generated(t *testing.T) map[string][]byte {
	t.Helper()
	files, err := generate()
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestTheDashboardsAreThoseOfTheCode(t *testing.T) {
	t.Parallel()
	files := generated(t)
	for name, want := range files {
		if got, _ := os.ReadFile(filepath.Join(outputDir, name)); string(got) != string(want) { // a missing file also counts as different
			t.Errorf("grafana/dashboards/%s is out of date: run `make dashboards`", name)
		}
	}
	committed, err := filepath.Glob(filepath.Join(outputDir, "*.json"))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range committed {
		if name := filepath.Base(path); files[name] == nil {
			t.Errorf("grafana/dashboards/%s is made by no code: remove it", name)
		}
	}
}

// registerDecoders registers those of the panels and queries in use. The SDK's package plugins has
// all of them, but takes much longer to compile.
func registerDecoders() *cog.Runtime {
	decoders := cog.NewRuntime() // a singleton
	decoders.RegisterPanelcfgVariant(barchart.VariantConfig())
	decoders.RegisterPanelcfgVariant(heatmap.VariantConfig())
	decoders.RegisterPanelcfgVariant(stat.VariantConfig())
	decoders.RegisterPanelcfgVariant(sdktable.VariantConfig())
	decoders.RegisterPanelcfgVariant(timeseries.VariantConfig())
	decoders.RegisterDataqueryVariant(prometheus.VariantConfig())
	return decoders
}

// checkDecoders fails for a type of panel without a decoder, whose options would pass unchecked.
func checkDecoders(t *testing.T, decoders *cog.Runtime, text []byte) {
	t.Helper()
	var d dashboard.Dashboard
	if err := json.Unmarshal(text, &d); err != nil { // the strict decoder drops the panels that it has checked
		t.Fatal(err)
	}
	for _, p := range panelsOf(&d) {
		if _, found := decoders.ConfigForPanelcfgVariant(p.Type); !found {
			t.Errorf("panels of the type %s are not checked: add them to registerDecoders", p.Type)
		}
	}
}

// TestTheDashboardsHaveGrafanasSchema decodes strictly: an unknown, missing or wrongly typed field
// fails.
func TestTheDashboardsHaveGrafanasSchema(t *testing.T) {
	t.Parallel()
	decoders := registerDecoders()
	uids := map[string]string{}
	for name, text := range generated(t) {
		var d dashboard.Dashboard
		if err := d.UnmarshalJSONStrict(text); err.Error() != "" { // an empty error list is not nil
			t.Errorf("%s: %v", name, err)
			continue
		}
		if err := d.Validate(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		checkDecoders(t, decoders, text)
		if other, taken := uids[*d.Uid]; taken || len(*d.Uid) > 40 { // Grafana's limit
			t.Errorf("%s has the uid %q, which is too long or that of %q", name, *d.Uid, other)
		}
		uids[*d.Uid] = name
	}
}

func TestEveryPanelSaysWhyItMayBeEmpty(t *testing.T) {
	t.Parallel()
	ofQueues := 0
	for name, text := range generated(t) {
		var d dashboard.Dashboard
		if err := json.Unmarshal(text, &d); err != nil {
			t.Fatal(err)
		}

		for _, p := range panelsOf(&d) {
			if p.Type == "stat" { // it shows "unknown"
				continue
			}
			why := cmp.Or(p.FieldConfig.Defaults.NoValue, p.Description)
			if !strings.HasSuffix(*why, "; or the run is outside the time range.") {
				t.Errorf("%s, %s: %q lacks the time range", name, *p.Title, *why)
			}
			if strings.HasPrefix(*why, "Empty if: the run has no topology.queues; ") {
				ofQueues++
			}
		}
	}
	if ofQueues != 2 {
		t.Errorf("%d graphs name topology.queues first, want 2", ofQueues)
	}
}
