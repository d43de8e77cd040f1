package main

import (
	"github.com/grafana/grafana-foundation-sdk/go/barchart"
	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/common"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	sdktable "github.com/grafana/grafana-foundation-sdk/go/table"
)

// table has a row for each label set, and a column for each instant query. Labels that are not
// listed in labels follow as further columns.
type table struct {
	title       string
	description string
	width       uint32
	labels      []labelColumn
	columns     []column
	sortBy      string // title of the column that orders the rows, descending
}

// labelColumn is a column that shows the values of a label. If link is set, its cells link to that URL.
type labelColumn struct{ label, title, link string }

// column is a column that shows the result of a query. thresholds and valueNames work as in a
// statPanel.
type column struct {
	title, unit, expr string
	thresholds        []threshold
	valueNames        []valueName
}

func (t table) build(source common.DataSourceRef) cog.Builder[dashboard.Panel] {
	p := sdktable.NewPanelBuilder().Title(t.title).Description(t.description).Datasource(source).Height(graphHeight).Span(t.width).
		ShowHeader(true).Filterable(true).MinWidth(110).
		SortBy([]cog.Builder[common.TableSortByFieldState]{common.NewTableSortByFieldStateBuilder().DisplayName(t.sortBy).Desc(true)})
	titles := map[string]string{}
	order := map[string]int{}
	add := func(field, title string) { titles[field], order[field] = title, len(order) }
	for _, h := range t.labels {
		add(h.label, h.title)
		if h.link != "" {
			p.OverrideByName(h.title, []dashboard.DynamicConfigValue{{Id: "links", Value: []map[string]string{{"title": "Open", "url": h.link}}}})
		}
	}
	add("Value", t.columns[0].title) // the field's name when only one query has a result
	for i, c := range t.columns {
		add(valueField(i), c.title)
		p.WithTarget(tableQuery(source, i, c.expr)).OverrideByName(c.title, c.properties())
	}
	return p.WithTransformation(transformation("merge", map[string]any{})).
		WithTransformation(transformation(arrangeFields, map[string]any{
			"excludeByName": map[string]bool{"Time": true}, "indexByName": order, "renameByName": titles,
		}))
}

func (c column) properties() []dashboard.DynamicConfigValue {
	levels, _ := neutralBelow(c.thresholds).Build() // cannot fail for these values
	props := []dashboard.DynamicConfigValue{
		{Id: "unit", Value: c.unit},
		{Id: "noValue", Value: unknown},
		{Id: "thresholds", Value: levels},
		{Id: "custom.cellOptions", Value: map[string]string{"type": "color-text"}},
	}
	if len(c.valueNames) > 0 {
		props = append(props, dashboard.DynamicConfigValue{Id: "mappings", Value: []dashboard.ValueMapping{mapping(c.valueNames)}})
	}
	return props
}

// barChart has a group of bars for each value of one label, and a series for each value of another.
type barChart struct {
	title, description, unit string
	group, series            string // the labels
	height, order            string // instant queries, grouped by both: the bars' heights, and their sort key from left to right
	emptyIf                  string // as in graph
}

func (b barChart) build(source common.DataSourceRef) cog.Builder[dashboard.Panel] {
	return barchart.NewPanelBuilder().Title(b.title).Description(b.description).Datasource(source).Height(graphHeight).Span(graphWidth).
		Unit(b.unit).NoValue(whyEmpty(b.emptyIf)).AxisSoftMin(0).XTickLabelRotation(-45).XTickLabelMaxLength(0).
		Orientation(common.VizOrientationVertical).Tooltip(tooltip()).
		Legend(common.NewVizLegendOptionsBuilder().DisplayMode(common.LegendDisplayModeList).Placement(common.LegendPlacementBottom).ShowLegend(true)).
		WithTarget(tableQuery(source, 0, b.height)).WithTarget(tableQuery(source, 1, b.order)).
		WithTransformation(transformation("merge", map[string]any{})).
		WithTransformation(transformation("sortBy", map[string]any{"sort": []map[string]string{{"field": valueField(1)}}})).
		WithTransformation(transformation("groupingToMatrix", map[string]any{
			"rowField": b.group, "columnField": b.series, "valueField": valueField(0), "emptyValue": "null",
		}))
}

func tableQuery(source common.DataSourceRef, i int, expr string) *prometheus.DataqueryBuilder {
	return query(source, i, series{expr: expr}).Instant().Format(prometheus.PromQueryFormatTable)
}

// valueField is Grafana's name for the values of the i-th of several table queries.
func valueField(i int) string { return "Value #" + refID(i) }

func transformation(id string, options map[string]any) dashboard.DataTransformerConfig {
	return dashboard.DataTransformerConfig{Id: id, Options: options}
}

// arrangeFields hides, orders and renames fields.
const arrangeFields = "organize" //nolint:misspell // Grafana's id of the transformation
