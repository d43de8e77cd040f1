// One chart, drawn the same way in the report and on the live page: title and units, a legend that hides series, fault
// windows shaded, zoom by dragging or by key. How to use it stands in ../doc.go.
import uPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import { clock, duration, quantity } from './format.js';
import { element, Legend } from './legend.js';
import { name, shade } from './shade.js';
import { colour, onTheme } from './theme.js';
import { Timeline } from './timeline.js';

const height = 200; // pixels, of the plot with its axes
const paperWidth = 660; // pixels: what fits between the margins of A4 and of Letter
const longRun = 300; // seconds from which on the time axis reads minutes and seconds
const font = '12px system-ui, sans-serif';
const lines = { width: 1.75, dash: [5, 4] };
const headroom = 1.08; // of the y axis above the highest value
const lonePoint = 6; // pixels across: a value between two that are not known, which no line shows
const stateRoom = 0.1; // above the highest state
const nameRoom = 16; // pixels above the plot, for the names of windows
const keys = 'Arrow keys move the cursor, plus and minus zoom, 0 shows everything.';

/**
 * Chart draws series over a shared x axis.
 *
 * spec: title; unit ('s' for durations, else the word for what is counted, such as 'messages/s'); yTitle (default: the unit);
 * series [{label, colour, dash, hidden, step}], colour being the name of a custom property --s-NAME in page.css; data [xs, ys, ...] with null
 * for "not known"; windows [{label, start, end}], shaded; timeline, shared with other charts; idle 'peak' (default),
 * 'last' or 'none': which value the legend shows without a cursor; log for a logarithmic y axis; x for another axis than time: {title, log, ticks, text}.
 * With stack each series is an area upon the one before. With states, a list of names, the values are places in it.
 */
export class Chart {
  #spec;
  #plot;
  #data; // as given; the plot has what is drawn of it
  #hidden;
  #legend;
  #windows;
  #at = element('span', 'at');

  constructor(parent, spec) {
    this.#spec = { unit: '', idle: 'peak', windows: [], timeline: new Timeline(), ...spec };
    this.#windows = this.#spec.windows;
    this.#hidden = spec.series.map((s) => Boolean(s.hidden));
    this.#legend = new Legend(spec.series, (x) => this.#text(x), (i, show) => this.#toggle(i, show));
    const box = this.#frame(parent);
    this.#plot = new uPlot(this.#options(box.clientWidth), this.#drawable(spec.data), box);
    this.#spec.timeline.add(this);
    this.#values();
    this.#follow(box);
  }

  /** update replaces the data, and the windows when they are given. What is zoomed in to stays. */
  update(data, windows = this.#windows) {
    this.#windows = windows;
    this.#draw(data);
    this.#values();
  }

  /** relabel replaces the names of the series. */
  relabel(labels) {
    this.#legend.root.querySelectorAll('.name').forEach((e, i) => {
      if (e.textContent !== labels[i]) e.textContent = labels[i];
    });
  }

  #draw(data) {
    const { range } = this.#spec.timeline;
    this.#plot.setData(this.#drawable(data), range === null);
    if (range) this.#plot.redraw();
  }

  // toggle hides or shows a series. What lies upon it in a stack moves.
  #toggle(i, show) {
    this.#hidden[i] = !show;
    this.#plot.setSeries(i + 1, { show });
    if (this.#spec.stack) this.#draw(this.#data);
  }

  /** extent returns the first and the last x. */
  extent() {
    const xs = this.#plot.data[0];
    return xs.length ? [xs[0], xs[xs.length - 1]] : [0, 0];
  }

  /** zoom shows a part of the x axis. Charts of a timeline are zoomed by Timeline.show. */
  zoom(min, max) {
    this.#plot.setScale('x', { min, max });
    this.#values();
  }

  // frame makes the elements around the plot and returns the box for it.
  #frame(parent) {
    const figure = element('figure', 'chart');
    const head = element('figcaption', '');
    head.append(element('h3', '', this.#spec.title), this.#at);
    const box = element('div', 'plot');
    box.tabIndex = 0;
    box.setAttribute('role', 'group');
    box.setAttribute('aria-label', `${this.#spec.title}, chart. ${keys}`);
    box.addEventListener('keydown', (e) => this.#key(e));
    this.#at.setAttribute('aria-live', 'polite');
    figure.append(head, box, this.#legend.root);
    parent.append(figure);
    return box;
  }

  #options(width) {
    const { timeline } = this.#spec;
    return {
      width,
      height: this.#spec.height ?? height,
      legend: { show: false },
      padding: [nameRoom, 12, 0, 0],
      cursor: {
        y: false,
        drag: { x: true, y: false, setScale: false },
        sync: { key: timeline.key, filters: { pub: (type) => type === 'mousemove' || type === 'mouseleave' } },
        bind: { dblclick: () => () => timeline.all() },
      },
      scales: { x: { time: false, distr: this.#spec.x?.log ? 3 : 1 }, y: this.#yScale() },
      axes: [this.#xAxis(), this.#yAxis()],
      series: [{}, ...this.#spec.series.map((s) => this.#series(s))],
      bands: this.#spec.stack ? this.#spec.series.slice(1).map((_, i) => ({ series: [i + 2, i + 1] })) : [],
      hooks: {
        drawClear: [(u) => shade(u, this.#windows)],
        drawAxes: [(u) => name(u, this.#windows)],
        setCursor: [() => this.#values()],
        setSelect: [(u) => this.#selected(u)],
      },
    };
  }

  #series(s) {
    return {
      label: s.label,
      show: !s.hidden,
      stroke: () => colour(`s-${s.colour}`),
      fill: this.#spec.stack ? () => colour(`s-${s.colour}`) : undefined,
      width: this.#spec.stack ? 0 : lines.width, // the line of an empty area would hide the one below
      dash: s.dash ? lines.dash : undefined,
      paths: s.step ? uPlot.paths.stepped({ align: -1 }) : undefined,
      points: { show: false, filter: (u, i) => alone(u.data[i]), size: lonePoint, width: 0, fill: () => colour(`s-${s.colour}`) },
    };
  }

  #yScale() {
    if (this.#spec.states) return { range: [0, this.#spec.states.length - 1 + stateRoom] };
    if (this.#spec.log) return { distr: 3 };
    return { range: (_, __, max) => [0, max > 0 ? max * headroom : 1] };
  }

  #axis(more) {
    const grid = { stroke: () => colour('line'), width: 1 };
    return { font, labelFont: font, stroke: () => colour('soft'), grid, ticks: { ...grid, size: 4 }, labelSize: 18, gap: 4, ...more };
  }

  #xAxis() {
    const { x } = this.#spec;
    if (x) return this.#axis({ label: x.title, size: 26, splits: () => x.ticks, values: (_, at) => at.map(x.text), filter: (_, at) => at });
    const long = () => this.extent()[1] >= longRun;
    return this.#axis({
      size: 26,
      label: () => `time since the start of the run (${long() ? 'min:s' : 's'})`,
      values: (_, at) => at.map((t) => (long() ? clock(t) : String(Number(t.toFixed(3))))),
    });
  }

  #yAxis() {
    const { unit, log, yTitle, states } = this.#spec;
    if (states) return this.#axis({ label: yTitle, size: 62, splits: () => states.map((_, i) => i), values: () => states });
    const text = (v) => (v === null ? '' : log && unit === 's' ? duration(v) : v.toLocaleString('en-GB'));
    return this.#axis({ label: yTitle ?? unit, size: 62, values: (_, at) => at.map(text) });
  }

  // text writes a value for the legend.
  #text(x) {
    const { states, unit } = this.#spec;
    return states ? (states[x] ?? quantity(null)) : quantity(x, unit);
  }

  // drawable stacks what is to be stacked, and takes out what a logarithmic axis cannot show.
  #drawable(data) {
    this.#data = data;
    if (this.#spec.stack) return stacked(data, this.#hidden);
    if (!this.#spec.log) return data;
    return data.map((column, i) => (i === 0 ? column : column.map((v) => (v > 0 ? v : null))));
  }

  // values fills the legend: with what is under the cursor, else with each series' peak in what is shown, or its last value.
  #values() {
    if (!this.#plot) return; // uPlot calls before its constructor has returned
    const [xs, ...columns] = this.#data;
    const { idx } = this.#plot.cursor;
    if (idx !== null && idx !== undefined) {
      this.#legend.show(columns.map((c) => c[idx]));
      this.#at.textContent = this.#spec.x ? this.#spec.x.text(xs[idx]) : `at ${duration(xs[idx])}`;
      return;
    }
    const [from, to] = this.#spec.timeline.range ?? [-Infinity, Infinity];
    this.#at.textContent = '';
    if (this.#spec.idle === 'last') this.#legend.show(columns.map((c) => c[c.length - 1]));
    else if (this.#spec.idle === 'peak') this.#legend.show(columns.map((c) => peak(c.filter((_, i) => xs[i] >= from && xs[i] <= to))), 'max ');
    else this.#legend.clear();
  }

  #selected(u) {
    const { left, width } = u.select;
    if (width > 0) {
      u.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false);
      this.#spec.timeline.show(u.posToVal(left, 'x'), u.posToVal(left + width, 'x'));
    }
  }

  #key(e) {
    if (e.ctrlKey || e.metaKey || e.altKey) return; // the browser's own
    const { timeline } = this.#spec;
    const way = e.key === 'ArrowRight' ? 1 : -1;
    const actions = {
      ArrowLeft: () => (e.shiftKey ? timeline.pan(way / 4) : this.#step(way)),
      ArrowRight: () => (e.shiftKey ? timeline.pan(way / 4) : this.#step(way)),
      '+': () => timeline.zoom(true, this.#under()),
      '=': () => timeline.zoom(true, this.#under()),
      '-': () => timeline.zoom(false, this.#under()),
      0: () => timeline.all(),
      Escape: () => timeline.all(),
    };
    if (!actions[e.key]) return;
    e.preventDefault();
    actions[e.key]();
  }

  // under returns the x under the cursor, if there is one.
  #under() {
    const { idx } = this.#plot.cursor;
    return idx === null || idx === undefined ? undefined : this.#plot.data[0][idx];
  }

  // step moves the cursor by one point, beginning at the edge of what is shown.
  #step(way) {
    const u = this.#plot;
    const { min, max } = u.scales.x;
    const from = u.cursor.idx ?? u.valToIdx(way > 0 ? min : max) - way;
    const x = u.data[0][from + way];
    if (x >= min && x <= max) u.setCursor({ left: u.valToPos(x, 'x'), top: 0 });
  }

  // follow keeps the plot as wide as its box and in the colours of the page.
  #follow(box) {
    const fit = (width) => width > 0 && this.#plot.setSize({ width, height: this.#plot.height });
    new ResizeObserver(() => fit(box.clientWidth)).observe(box);
    onTheme((paper) => {
      fit(paper ? paperWidth : box.clientWidth);
      this.#plot.redraw(false);
    });
  }
}

// stacked puts each column upon the ones before it; a hidden one lies flat.
function stacked([xs, ...columns], hidden) {
  const sum = xs.map(() => 0);
  const add = (column, i) => column.map((v, at) => (sum[at] += hidden[i] ? 0 : (v ?? 0)));
  return [xs, ...columns.map(add)];
}

// alone returns the places of values without a neighbour, null when there are none.
function alone(column) {
  const known = (i) => column[i] !== null && column[i] !== undefined;
  const places = [...column.keys()].filter((i) => known(i) && !known(i - 1) && !known(i + 1));
  return places.length ? places : null;
}

const peak = (column) => column.reduce((most, v) => (v !== null && (most === null || v > most) ? v : most), null);
