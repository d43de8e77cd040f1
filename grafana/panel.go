package grafana

import (
	"cmp"
	"fmt"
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
	gridWidth    = 24
	graphHeight  = 9
	graphWidth   = 12
	numberHeight = 4
	numberWidth  = 5
)

// series is one query. Its legend may name labels in {{braces}}. An @ in a selector stands for the
// matchers of the selected run.
type series struct{ legend, expr string }

// graph is a time series panel.
type graph struct {
	title       string
	description string // what the graph shows, and how to read it
	axis        string // title of the axis, with its unit in words
	unit        string // a constant of package units
	stacked     bool
	limit       float64 // critical threshold, drawn as a line; 0 for none
	empty       string  // text that replaces "No data" and gives the reason
	needs       string  // selector of a series that stays 0 in runs without this metric; the graph is then empty
	series      []series
}

// maxGapMillis is the longest gap that a line bridges: a late sample leaves a one-second step empty.
const maxGapMillis = 3000.0

func tooltip() *common.VizTooltipOptionsBuilder {
	return common.NewVizTooltipOptionsBuilder().Mode(common.TooltipDisplayModeMulti).Sort(common.SortOrderDescending)
}

func (g graph) build(source common.DataSourceRef) cog.Builder[dashboard.Panel] {
	p := timeseries.NewPanelBuilder().Title(g.title).Description(g.description).Datasource(source).
		Height(graphHeight).Span(graphWidth).Unit(g.unit).AxisLabel(g.axis).AxisSoftMin(0).Interval(minStep).
		LineWidth(1).FillOpacity(8).SpanNulls(common.BoolOrFloat64{Float64: new(maxGapMillis)}).
		ShowPoints(common.VisibilityModeAuto). // in a long range, a run is a single point
		Legend(common.NewVizLegendOptionsBuilder().DisplayMode(common.LegendDisplayModeTable).Placement(common.LegendPlacementBottom).
			ShowLegend(true).Calcs([]string{"lastNotNull", "max"})).
		Tooltip(tooltip())
	if g.empty != "" {
		p.NoValue(g.empty)
	}
	if g.stacked {
		p.Stacking(common.NewStackingConfigBuilder().Mode(common.StackingModeNormal)).FillOpacity(40)
	}
	if g.limit > 0 {
		p.Thresholds(steps(step{"green", 0}, step{"red", g.limit})).
			ThresholdsStyle(common.NewGraphThresholdsStyleConfigBuilder().Mode(common.GraphThresholdsStyleModeDashed))
	}
	for i, s := range g.series {
		if g.needs != "" {
			s.expr = ifEver(g.needs, s.expr)
		}
		p.WithTarget(rangeQuery(source, i, s))
	}
	return p
}

// statPanel shows a single number. It uses an instant query, since the steps of a range query could
// miss a final value.
type number struct {
	title       string
	description string
	unit        string // as in graph; "" is an unabbreviated count
	width       uint32 // 0 is numberWidth
	expr        string
	steps       []step // colour thresholds; nil for a single colour
	names       []name // value mappings
}

// threshold is the value from which a colour applies. The first one also covers all lower values.
type step struct {
	colour string
	from   float64
}

// valueName maps a value, which is its index in a list, to a text and a colour.
type name struct{ text, colour string }

func (n number) build(source common.DataSourceRef) cog.Builder[dashboard.Panel] {
	p := stat.NewPanelBuilder().Title(n.title).Description(n.description).Datasource(source).
		Height(numberHeight).Span(cmp.Or(n.width, numberWidth)).Unit(cmp.Or(n.unit, allDigits)).NoValue(unknown).
		ReduceOptions(common.NewReduceDataOptionsBuilder().Calcs([]string{"lastNotNull"})).
		GraphMode(common.BigValueGraphModeNone).ColorMode(common.BigValueColorModeValue).Orientation(common.VizOrientationAuto).
		WithTarget(query(source, 0, series{n.title, n.expr}).Instant()).
		Thresholds(neutralBelow(n.steps))
	if len(n.names) > 0 {
		p.Mappings([]dashboard.ValueMapping{mapping(n.names)})
	}
	return p
}

const (
	unknown   = "unknown" // shown for a missing value
	allDigits = "locale"  // the unit that prints 18,001 and not 18.0 K
)

// neutralBelow adds a base level without colour. Grafana paints a missing value in the base colour,
// and unknown must not look green.
func neutralBelow(levels []step) cog.Builder[dashboard.ThresholdsConfig] {
	return steps(append([]step{{"text", 0}}, levels...)...)
}

func mapping(names []name) dashboard.ValueMapping {
	m := dashboard.NewValueMap()
	for i, n := range names {
		m.Options[strconv.Itoa(i)] = dashboard.ValueMappingResult{Text: new(n.text), Color: new(n.colour), Index: new(int32(i))}
	}
	return dashboard.ValueMapping{ValueMap: m}
}

// thresholds builds the SDK's threshold configuration. It leaves the first threshold without a
// value, as Grafana requires.
func steps(levels ...step) cog.Builder[dashboard.ThresholdsConfig] {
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
	expr := fmt.Sprintf("sum by (le) (rate(%s_bucket{@}[$__rate_interval]))", h.metric)
	return heatmap.NewPanelBuilder().Title(h.title).Description(h.description).Datasource(source).
		Height(graphHeight).Span(graphWidth).Interval(minStep).
		Tooltip(heatmap.NewHeatmapTooltipBuilder().Mode(common.TooltipDisplayModeSingle)).
		YAxis(heatmap.NewYAxisConfigBuilder().Unit(units.Seconds).AxisLabel("latency, seconds")).
		Color(heatmap.NewHeatmapColorOptionsBuilder().Mode(heatmap.HeatmapColorModeScheme).Scheme("Blues").Steps(32)).
		CellValues(heatmap.NewCellValuesBuilder().Unit("suffix: msg/s")).
		WithTarget(rangeQuery(source, 0, series{"{{le}}", expr}).Format(prometheus.PromQueryFormatHeatmap))
}
