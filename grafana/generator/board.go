package main

import (
	"cmp"
	"strings"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/common"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	sdktable "github.com/grafana/grafana-foundation-sdk/go/table"
)

type board struct {
	file          string // base name of the generated JSON, and suffix of the uid
	title         string
	description   string
	timeRange     string // default time range; "" is 5 minutes
	refresh       string // refresh interval; "" is 5 seconds
	multiRun      bool   // the board shows several runs at once
	hasInstances  bool   // the board has a variable that selects the instances of a run
	rows          []row
	collapsedRows []row // follow the rows; their panels are always empty for some kind of run
}

type row struct {
	title  string
	panels []panel
}

// panel is an element of a row.
type panel interface {
	build(source common.DataSourceRef) cog.Builder[dashboard.Panel]
}

// Tags of the boards. Every board has the first, and links to those that have the second.
const (
	tag       = "spillway"
	oneRunTag = "spillway run"
)

// dataSourceUID is that of the data source that `spillway dashboards` provisions. Grafana takes another if it has no such one.
const dataSourceUID = "spillway"

func (b board) build() (dashboard.Dashboard, error) {
	source := common.DataSourceRef{Type: new("prometheus"), Uid: new("${datasource}")}
	// Only the boards of one run share their time range, since that of several runs is far longer.
	d := dashboard.NewDashboardBuilder(b.title).Uid("spillway-"+b.file).Description(b.description).Tags([]string{tag}).
		Timezone(common.TimeZoneBrowser).Tooltip(dashboard.DashboardCursorSyncCrosshair).Time("now-"+cmp.Or(b.timeRange, "5m"), "now").Refresh(cmp.Or(b.refresh, "5s")).
		Readonly().
		Link(dashboard.NewDashboardLinkBuilder("spillway").Type(dashboard.DashboardLinkTypeDashboards).Tags([]string{oneRunTag}).
			IncludeVars(true).KeepTime(!b.multiRun)).
		Annotation(b.faults(source))
	if !b.multiRun {
		d.Tags([]string{tag, oneRunTag})
		d.Link(dashboard.NewDashboardLinkBuilder(sideBySideTitle).Type(dashboard.DashboardLinkTypeLink).Url("/d/spillway-runs?${datasource:queryparam}"))
		d.Link(dashboard.NewDashboardLinkBuilder("Zoom to the run").Type(dashboard.DashboardLinkTypeLink).
			Url("/d/spillway-" + b.file + "?from=${run_start}&to=${run_end}").IncludeVars(true))
	}
	for _, v := range b.variables(source) {
		d.WithVariable(v)
	}
	for _, r := range b.rows {
		d.WithRow(dashboard.NewRowBuilder(r.title))
		for _, p := range r.panels {
			d.WithPanel(p.build(source))
		}
	}
	for _, r := range b.collapsedRows {
		collapsed := dashboard.NewRowBuilder(r.title).Collapsed(true)
		for _, p := range r.panels {
			collapsed.WithPanel(p.build(source))
		}
		d.WithRow(collapsed)
	}
	built, err := d.Build()
	if err != nil {
		return built, err
	}
	adjustSDKOutput(&built)
	err = setIDs(&built, panelIDs[b.file])
	return built, err
}

// panelsOf returns the panels of a dashboard, including those in collapsed rows.
func panelsOf(d *dashboard.Dashboard) (panels []*dashboard.Panel) {
	for _, p := range d.Panels {
		if p.RowPanel == nil {
			panels = append(panels, p.Panel)
			continue
		}
		for i := range p.RowPanel.Panels {
			panels = append(panels, &p.RowPanel.Panels[i])
		}
	}
	return panels
}

// adjustSDKOutput moves the dashboard links and the fault toggle out of the menu in which the SDK's
// builders hide them, and removes SDK defaults that Grafana's schema lacks.
func adjustSDKOutput(d *dashboard.Dashboard) {
	for _, p := range panelsOf(d) {
		if options, ok := p.Options.(*sdktable.Options); ok {
			options.Footer = nil
		}
	}
	for i := range d.Templating.List {
		v := &d.Templating.List[i]
		v.Auto = nil
		v.AutoMin = nil
		v.AutoCount = nil
		if v.Hide != nil && *v.Hide == dashboard.VariableHideHideVariable {
			v.SkipUrlSync = new(true) // a link must not carry the bounds of another run
		}
	}
	for i := range d.Links {
		d.Links[i].Placement = nil
	}
	for i := range d.Annotations.List {
		d.Annotations.List[i].Placement = nil
	}
}

// variables returns the board's drop-down lists: data source, profile, broker, run and instances.
// Run ids begin with a timestamp, so the newest run is first and is the default. A multi-run board
// defaults to All, which expands to a list of run ids, so that the profile and broker filters
// apply.
func (b board) variables(source common.DataSourceRef) []cog.Builder[dashboard.VariableModel] {
	query := func(name, label, query string, order dashboard.VariableSort) *dashboard.QueryVariableBuilder {
		return dashboard.NewQueryVariableBuilder(name).Label(label).Datasource(source).Query(dashboard.StringOrMap{String: &query}).
			Refresh(dashboard.VariableRefreshOnTimeRangeChanged).Sort(order)
	}
	ofRuns := func(name, title, label, matchers string, order dashboard.VariableSort) *dashboard.QueryVariableBuilder {
		selector := "spillway_build_info" + matchers
		if b.multiRun {
			return query(name, title, "label_values("+selector+", "+label+")", order)
		}
		// label_values would see only the time range, which is short so that it suits a run in progress.
		return query(name, title, "query_result(count by ("+label+") "+lastOfRun(selector)+")", order).Regex("/" + label + `="(.+)"/`)
	}
	const filtered = `{profile=~"$profile",broker=~"$broker"}`
	run := ofRuns("run", "Run", "run_id", filtered, dashboard.VariableSortAlphabeticalDesc).
		Description("The runs of the last week, and of the time range. To see the charts of a past run, click Zoom to the run.")
	if b.multiRun {
		run = ofRuns("runs", "Runs", "run_id", filtered, dashboard.VariableSortAlphabeticalDesc).Multi(true).IncludeAll(true)
	}
	vars := []cog.Builder[dashboard.VariableModel]{
		dashboard.NewDatasourceVariableBuilder("datasource").Label("Prometheus").Type("prometheus").Current(dashboard.VariableOption{
			Text: dashboard.StringOrArrayOfString{String: new(dataSourceUID)}, Value: dashboard.StringOrArrayOfString{String: new(dataSourceUID)},
		}),
		ofRuns("profile", "Profile", "profile", "", dashboard.VariableSortAlphabeticalAsc).
			IncludeAll(true).AllValue(".*"),
		ofRuns("broker", "Broker", "broker", `{profile=~"$profile"}`, dashboard.VariableSortAlphabeticalAsc).
			IncludeAll(true).AllValue(".*"), // also matches runs of spillway versions that had no broker label
		run,
	}
	if !b.multiRun {
		bound := func(name, expr string) *dashboard.QueryVariableBuilder {
			return query(name, name, "query_result("+forSelectedRun(expr)+")", dashboard.VariableSortDisabled).
				Regex(`/\} (\d+) /`).Hide(dashboard.VariableHideHideVariable)
		}
		start, end := runBounds()
		vars = append(vars, bound("run_start", start), bound("run_end", end))
	}
	if b.hasInstances {
		vars = append(vars, query("instance", "Instance", `label_values(spillway_instance_messages_total{run_id="$run"}, instance)`,
			dashboard.VariableSortNaturalAsc).Multi(true).IncludeAll(true).AllValue(".*"))
	}
	return vars
}

// faults returns the annotation that shades injected faults.
func (b board) faults(source common.DataSourceRef) cog.Builder[dashboard.AnnotationQuery] {
	active := forSelectedRun("max by (kind) (max_over_time(spillway_fault_active{@}[$__interval])) > 0")
	if b.multiRun {
		active = "max by (kind) (max_over_time(spillway_fault_active{" + selectedRuns + "}[$__interval])) > 0"
	}
	return dashboard.NewAnnotationQueryBuilder().Name("Faults").Datasource(source).Enable(true).IconColor("red").
		Expr(active).Step(minStep).TitleFormat("{{kind}}").TagKeys("kind")
}

// forSelectedRun replaces the placeholder @ at the start of a selector, as in metric{@}, with the
// matchers of the selected run.
func forSelectedRun(expr string) string {
	return strings.ReplaceAll(expr, "{@", `{run_id="$run",profile=~"$profile"`)
}

// minStep is the interval of a run's samples. Panels and queries set it as their minimum step, so
// the scrape interval configured in the data source does not matter.
const minStep = "1s"

// refID names the i-th query of a panel: A, B, C.
func refID(i int) string { return string(rune('A' + i)) }

func query(source common.DataSourceRef, i int, s series) *prometheus.DataqueryBuilder {
	return prometheus.NewDataqueryBuilder().Datasource(source).RefId(refID(i)).Expr(forSelectedRun(s.expr)).LegendFormat(s.legend)
}

// rangeQuery builds a range query with minStep as its minimum step. It sets none for RabbitMQ's own
// metrics, whose scrape interval spillway does not control.
func rangeQuery(source common.DataSourceRef, i int, s series) *prometheus.DataqueryBuilder {
	q := query(source, i, s).Range()
	if !strings.Contains(s.expr, "rabbitmq_") {
		q.Interval(minStep)
	}
	return q
}
