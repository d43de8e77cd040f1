// Package web embeds the scripts and styles of the pages: uPlot, the charts built on it, and the
// CSS. Packages report and live write the HTML and the data.
//
// `make web` bundles src/report.js and src/live.js into dist/, which is embedded. The bundle is
// committed, so that spillway builds without Node.js. A test rebuilds it and compares.
//
// Both pages use it in the same way. The HTML has
//
//	<style>{{.Style}}</style>                            Page.Style: colours, type, tables, charts
//	<div id="charts"></div>
//	<script type="application/json" id="data">…</script>  encoding/json, which escapes what could end the element
//	<script>{{.Script}}</script>                         Page.Script
//
// and the script creates a chart for each entry:
//
//	import { Chart } from './chart.js';
//	import { Timeline } from './timeline.js';
//
//	const timeline = new Timeline();          // charts that share it zoom together and move one cursor
//	const ages = new Chart(document.getElementById('charts'), {
//	  title: 'Oldest message', unit: 's', yTitle: 'age (s)', timeline, idle: 'last',
//	  series: [{ label: 'in the work queue', colour: 'blue' }, { label: 'in tiers', colour: 'orange', dash: true }],
//	  data: [[1, 2, 3], [0.1, 0.2, null], [0, 0, 0]],       // x, then each series; null is "not known"
//	  windows: [{ label: 'postgres.stop', start: 1.5, end: 2.5 }],
//	});
//	ages.update(data, windows);               // on each update; the zoom is kept
//
// src/chart.js documents the chart specification, and src/page.css defines the colours. They mean
// the same on every page: grey is offered, blue is confirmed or queued, teal is applied, orange is
// retried, and purple is parked.
package web

import (
	_ "embed"
	"time"
)

var (
	//go:embed src/page.css
	pageStyle string
	//go:embed src/figures.css
	figuresStyle string
	//go:embed dist/report.js
	reportScript string
	//go:embed dist/report.css
	reportStyle string
	//go:embed dist/live.js
	liveScript string
	//go:embed dist/live.css
	liveStyle string
)

// Page holds the assets of a page, apart from its HTML.
type Page struct {
	Style  string // for a <style> element
	Script string // for a <script> element at the end of the body
}

// Report returns the style and script of report.html.
func Report() Page { return Page{Style: reportStyle + pageStyle + figuresStyle, Script: reportScript} }

// Date formats the start of a run as pages show it.
func Date(t time.Time) string { return t.UTC().Format("2 January 2006, 15:04 UTC") }

// Live returns the style and script of the live page.
func Live() Page { return Page{Style: liveStyle + pageStyle, Script: liveScript} }
