package main

import (
	"cmp"
	"strconv"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/common"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/heatmap"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	"github.com/grafana/grafana-foundation-sdk/go/stat"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"
	"github.com/grafana/grafana-foundation-sdk/go/units"
)

// Sizes of panels, in cells of Grafana's grid.
const (
	gridWidth   = 24
	graphHeight = 9
	graphWidth  = 12
	statHeight  = 4
	statWidth   = 5
)

// series is one query. Its legend may name labels in {{braces}}. An @ in a selector stands for the
// matchers of the selected run.
type series struct{ legend, expr string }

// graph is a time series panel.
type graph struct {
	title          string
	description    string // what the graph shows, and how to read it
	axis           string // title of the axis, with its unit in words
	unit           string // a constant of package units
	stacked        bool
	criticalLevel  float64 // critical threshold, drawn as a line; 0 for none
	emptyIf        string  // the reasons of its own for which it may be empty, separated by semicolons; see whyEmpty
	requiredSeries string  // optional selector; the graph is empty unless this series was ever above 0
	series         []series
	result         series // optional: the run's final value, as a dashed line that is never stacked
	cumulative     bool   // each point covers the run so far, so the legend shows only the last
	showsLastHour  bool   // in place of the dashboard's range, unless that is absolute
}

// pointsPerHour gives a graph of the last hour a step of 5 s at any width, so that a run of 30 s has five points or more.
const pointsPerHour = 720

// maxGapMillis is the longest gap that a line bridges. Short gaps are normal: a late sample leaves
// a one-second step empty.
const maxGapMillis = 3000.0

// Reasons for which several graphs may be empty.
const (
	notPushed        = "the run was sent by spillway push, which lacks this"
	observersOff     = "the run had --observers off"
	effectsUnchecked = "the effects of your service are not checked"

	// usualReasons apply to a graph without reasons of its own. They go into its description, since Grafana shows the
	// text of an empty panel in place of any missing value, too.
	usualReasons = "the run has none of this, or does not measure it; " + notPushed + "; Prometheus does not scrape its source"
)

// whyEmpty returns the text of an empty panel. Grafana shows it whatever the cause, so it must name every one.
func whyEmpty(reasons string) string {
	return "Empty if: " + reasons + "; or the run is outside the time range."
}

func tooltip() *common.VizTooltipOptionsBuilder {
	return common.NewVizTooltipOptionsBuilder().Mode(common.TooltipDisplayModeMulti).Sort(common.SortOrderDescending)
}

func (g graph) build(source common.DataSourceRef) cog.Builder[dashboard.Panel] {
	legendValues := []string{"lastNotNull", "max"}
	if g.cumulative {
		legendValues = legendValues[:1]
	}
	p := timeseries.NewPanelBuilder().Title(g.title).Description(g.description).Datasource(source).
		Height(graphHeight).Span(graphWidth).Unit(g.unit).AxisLabel(g.axis).AxisSoftMin(0).Interval(minStep).
		LineWidth(1).FillOpacity(8).SpanNulls(common.BoolOrFloat64{Float64: new(maxGapMillis)}).
		ShowPoints(common.VisibilityModeAuto). // in a long range, a run is a single point
		Legend(common.NewVizLegendOptionsBuilder().DisplayMode(common.LegendDisplayModeTable).Placement(common.LegendPlacementBottom).
			ShowLegend(true).Calcs(legendValues)).
		Tooltip(tooltip())
	if g.emptyIf != "" {
		p.NoValue(whyEmpty(g.emptyIf))
	} else {
		p.Description(g.description + " " + whyEmpty(usualReasons))
	}
	if g.showsLastHour {
		p.TimeFrom("1h").MaxDataPoints(pointsPerHour)
	}
	if g.stacked {
		p.Stacking(common.NewStackingConfigBuilder().Mode(common.StackingModeNormal)).FillOpacity(40)
	}
	if g.criticalLevel > 0 {
		p.Thresholds(thresholds(threshold{"green", 0}, threshold{"red", g.criticalLevel})).
			ThresholdsStyle(common.NewGraphThresholdsStyleConfigBuilder().Mode(common.GraphThresholdsStyleModeDashed))
	}
	for i, s := range g.series {
		if g.requiredSeries != "" {
			s.expr = ifEverPositive(g.requiredSeries, s.expr)
		}
		p.WithTarget(rangeQuery(source, i, s))
	}
	if g.result.expr != "" {
		p.WithTarget(rangeQuery(source, len(g.series), g.result)).OverrideByName(g.result.legend, []dashboard.DynamicConfigValue{
			{Id: "custom.lineStyle", Value: map[string]any{"fill": "dash", "dash": []int{10, 10}}},
			{Id: "custom.fillOpacity", Value: 0},
			{Id: "custom.stacking", Value: map[string]string{"mode": "none"}},
			{Id: "color", Value: map[string]string{"mode": "fixed", "fixedColor": "text"}},
		})
	}
	return p
}

// statPanel shows a single number. It uses an instant query, since the steps of a range query could
// miss a final value.
type statPanel struct {
	title       string
	description string
	unit        string // as in graph; "" is an unabbreviated count
	width       uint32 // in grid cells; 0 means statWidth
	expr        string
	beside      series      // optional: a second number in the same unit, shown only if it has a value
	thresholds  []threshold // colour thresholds; nil for a single colour
	valueNames  []valueName // shown instead of the values 0, 1, 2, ...
}

// threshold is the value from which a colour applies. The first one also covers all lower values.
type threshold struct {
	colour string
	from   float64
}

// valueName is the text and colour that a panel shows instead of a number. In a list, the i-th one
// stands for the value i, unless it is the zero value.
type valueName struct{ text, colour string }

func (n statPanel) build(source common.DataSourceRef) cog.Builder[dashboard.Panel] {
	p := stat.NewPanelBuilder().Title(n.title).Description(n.description).Datasource(source).
		Height(statHeight).Span(cmp.Or(n.width, statWidth)).Unit(cmp.Or(n.unit, allDigits)).NoValue(unknown).
		ReduceOptions(common.NewReduceDataOptionsBuilder().Calcs([]string{"lastNotNull"})).
		GraphMode(common.BigValueGraphModeNone).ColorMode(common.BigValueColorModeValue).Orientation(common.VizOrientationAuto).
		WithTarget(query(source, 0, series{n.title, n.expr}).Instant()).
		Thresholds(neutralBelow(n.thresholds))
	if n.beside.expr != "" {
		p.WithTarget(query(source, 1, n.beside).Instant())
	}
	if len(n.valueNames) > 0 {
		p.Mappings([]dashboard.ValueMapping{mapping(n.valueNames)})
	}
	return p
}

const (
	unknown   = "unknown" // shown for a missing value
	allDigits = "locale"  // the unit that prints 18,001 and not 18.0 K
)

// neutralBelow adds a base level without colour. Grafana paints a missing value in the base colour,
// and unknown must not look green.
func neutralBelow(levels []threshold) cog.Builder[dashboard.ThresholdsConfig] {
	return thresholds(append([]threshold{{"text", 0}}, levels...)...)
}

func mapping(names []valueName) dashboard.ValueMapping {
	m := dashboard.NewValueMap()
	for i, n := range names {
		if n.text != "" {
			m.Options[strconv.Itoa(i)] = dashboard.ValueMappingResult{Text: new(n.text), Color: new(n.colour), Index: new(int32(len(m.Options)))}
		}
	}
	return dashboard.ValueMapping{ValueMap: m}
}

// thresholds builds the SDK's threshold configuration. It leaves the first threshold without a
// value, as Grafana requires.
func thresholds(levels ...threshold) cog.Builder[dashboard.ThresholdsConfig] {
	out := make([]dashboard.Threshold, len(levels))
	for i, l := range levels {
		out[i] = dashboard.Threshold{Color: l.colour}
		if i > 0 {
			out[i].Value = new(l.from)
		}
	}
	return dashboard.NewThresholdsConfigBuilder().Mode(dashboard.ThresholdsModeAbsolute).Steps(out)
}

// latencyHeatmap is a latency histogram over time.
type latencyHeatmap struct {
	title       string
	description string
	metric      string
}

func (h latencyHeatmap) build(source common.DataSourceRef) cog.Builder[dashboard.Panel] {
	expr := meanRate(h.metric+"_bucket{@}", "le")
	return heatmap.NewPanelBuilder().Title(h.title).Description(h.description + " " + whyEmpty(usualReasons)).Datasource(source).
		Height(graphHeight).Span(graphWidth).Interval(minStep).
		Tooltip(heatmap.NewHeatmapTooltipBuilder().Mode(common.TooltipDisplayModeSingle)).
		YAxis(heatmap.NewYAxisConfigBuilder().Unit(units.Seconds).AxisLabel("latency, seconds")).
		Color(heatmap.NewHeatmapColorOptionsBuilder().Mode(heatmap.HeatmapColorModeScheme).Scheme("Blues").Steps(32)).
		CellValues(heatmap.NewCellValuesBuilder().Unit("suffix: msg/s")).
		WithTarget(rangeQuery(source, 0, series{"{{le}}", expr}).Format(prometheus.PromQueryFormatHeatmap))
}
