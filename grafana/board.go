// Package grafana holds the dashboards that show a run beside your own: written here as code, with the Grafana Foundation
// SDK, and generated into dashboards/*.json, which Grafana reads. A test holds the two equal; `make dashboards` writes them anew.
//
// A board is a list of rows, a row a list of panels, and a panel is a value with its queries; board.go and panel.go turn them
// into the SDK's types, and each other file is one board. The program embeds the JSON (package dashboards), and does not import this package.
//
// A dashboard that is drawn in Grafana and exported is thousands of lines that nobody reviews, with queries of metrics that
// were renamed since. The price: a change takes some Go, and `make dashboards` to see it.
package grafana

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/common"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	sdktable "github.com/grafana/grafana-foundation-sdk/go/table"
)

type board struct {
	file  string // of the generated JSON, and the end of its uid
	title string
	about string
	since string // how far back it opens; "" is 5 minutes
	every string // refresh interval; "" is 5 seconds
	runs  bool   // it shows several runs, and not one
	parts bool   // one may choose among the instances that share the run
	rows  []row
}

type row struct {
	title  string
	panels []panel
}

// panel is what can stand in a row.
type panel interface {
	build(source common.DataSourceRef) cog.Builder[dashboard.Panel]
}

// Files returns the generated dashboards by the name of their file.
func Files() (map[string][]byte, error) {
	files := make(map[string][]byte)
	for _, b := range []board{overview(), retryStorm(), inboxAndDatabase(), broker(), sideBySide()} {
		built, err := b.build()
		if err != nil {
			return nil, fmt.Errorf("dashboard %s: %w", b.file, err)
		}
		text, err := json.MarshalIndent(built, "", "  ")
		if err != nil {
			return nil, fmt.Errorf("dashboard %s: %w", b.file, err)
		}
		files[b.file+".json"] = append(text, '\n')
	}
	return files, nil
}

// tag finds the boards again: each links to all that have it.
const tag = "spillway"

func (b board) build() (dashboard.Dashboard, error) {
	source := common.DataSourceRef{Type: new("prometheus"), Uid: new("${datasource}")}
	d := dashboard.NewDashboardBuilder(b.title).Uid("spillway-"+b.file).Description(b.about).Tags([]string{tag}).
		Timezone(common.TimeZoneBrowser).Tooltip(dashboard.DashboardCursorSyncCrosshair).Time("now-"+cmp.Or(b.since, "5m"), "now").Refresh(cmp.Or(b.every, "5s")).
		Readonly().
		Link(dashboard.NewDashboardLinkBuilder("spillway").Type(dashboard.DashboardLinkTypeDashboards).Tags([]string{tag}).
			IncludeVars(true).KeepTime(true)).
		Annotation(b.faults(source))
	for _, v := range b.variables(source) {
		d.WithVariable(v)
	}
	for _, r := range b.rows {
		d.WithRow(dashboard.NewRowBuilder(r.title))
		for _, p := range r.panels {
			d.WithPanel(p.build(source))
		}
	}
	built, err := d.Build()
	finish(&built)
	return built, err
}

// finish numbers the panels, so that a link to one keeps its meaning, and takes out of a menu what the SDK's builders put there:
// links to the other boards, and the switch of the faults, are to be seen. It also removes defaults of the SDK that Grafana's schema lacks.
func finish(d *dashboard.Dashboard) {
	for i, p := range d.Panels {
		if p.RowPanel != nil {
			p.RowPanel.Id = uint32(i + 1)
		} else {
			p.Panel.Id = new(uint32(i + 1))
			if options, ok := p.Panel.Options.(*sdktable.Options); ok {
				options.Footer = nil
			}
		}
	}
	for i := range d.Templating.List {
		v := &d.Templating.List[i]
		v.Auto, v.AutoMin, v.AutoCount = nil, nil, nil
	}
	for i := range d.Links {
		d.Links[i].Placement = nil
	}
	for i := range d.Annotations.List {
		d.Annotations.List[i].Placement = nil
	}
}

// variables choose the Prometheus, the profile, the broker, the run and its instances. Ids of runs begin with their time, so the newest is
// first and is what a board opens with. One of several runs opens with all of them; "all" is then a list of those that there are, so that
// profile and broker bound it.
func (b board) variables(source common.DataSourceRef) []cog.Builder[dashboard.VariableModel] {
	query := func(name, label, query string, order dashboard.VariableSort) *dashboard.QueryVariableBuilder {
		return dashboard.NewQueryVariableBuilder(name).Label(label).Datasource(source).Query(dashboard.StringOrMap{String: &query}).
			Refresh(dashboard.VariableRefreshOnTimeRangeChanged).Sort(order)
	}
	const ids = `label_values(spillway_build_info{profile=~"$profile",broker=~"$broker"}, run_id)`
	run := query("run", "Run", ids, dashboard.VariableSortAlphabeticalDesc)
	if b.runs {
		run = query("runs", "Runs", ids, dashboard.VariableSortAlphabeticalDesc).Multi(true).IncludeAll(true)
	}
	all := []cog.Builder[dashboard.VariableModel]{
		dashboard.NewDatasourceVariableBuilder("datasource").Label("Prometheus").Type("prometheus"),
		query("profile", "Profile", "label_values(spillway_build_info, profile)", dashboard.VariableSortAlphabeticalAsc).
			IncludeAll(true).AllValue(".*"),
		query("broker", "Broker", `label_values(spillway_build_info{profile=~"$profile"}, broker)`, dashboard.VariableSortAlphabeticalAsc).
			IncludeAll(true).AllValue(".*"), // which runs of versions without the label match, too
		run,
	}
	if b.parts {
		all = append(all, query("instance", "Instance", `label_values(spillway_instance_messages_total{run_id="$run"}, instance)`,
			dashboard.VariableSortNaturalAsc).Multi(true).IncludeAll(true).AllValue(".*"))
	}
	return all
}

// faults shade the time in which something was broken on purpose.
func (b board) faults(source common.DataSourceRef) cog.Builder[dashboard.AnnotationQuery] {
	active := ofRun("max by (kind) (max_over_time(spillway_fault_active{@}[$__interval])) > 0")
	if b.runs {
		active = "max by (kind) (max_over_time(spillway_fault_active" + chosen + "}[$__interval])) > 0"
	}
	return dashboard.NewAnnotationQueryBuilder().Name("Faults").Datasource(source).Enable(true).IconColor("red").
		Expr(active).Step(minStep).TitleFormat("{{kind}}").TagKeys("kind")
}

// ofRun puts the selected run in the place of @ in a selector.
func ofRun(expr string) string {
	return strings.ReplaceAll(expr, "{@", `{run_id="$run",profile=~"$profile"`)
}

// minStep is the interval of a run's samples. Panels and queries carry it, so the data source's scrape interval does not matter.
const minStep = "1s"

// refID names the i-th query of a panel: A, B, C.
func refID(i int) string { return string(rune('A' + i)) }

func query(source common.DataSourceRef, i int, s series) *prometheus.DataqueryBuilder {
	return prometheus.NewDataqueryBuilder().Datasource(source).RefId(refID(i)).Expr(ofRun(s.expr)).LegendFormat(s.legend)
}

// rangeQuery leaves RabbitMQ's own metrics to the data source's scrape interval, since others decide how often those are scraped.
func rangeQuery(source common.DataSourceRef, i int, s series) *prometheus.DataqueryBuilder {
	q := query(source, i, s).Range()
	if !strings.Contains(s.expr, "rabbitmq_") {
		q.Interval(minStep)
	}
	return q
}
