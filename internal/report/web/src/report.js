// The charts of a report. Everything else in it is plain HTML, written by internal/report.
import { Chart } from './chart.js';
import { element } from './legend.js';
import { Timeline } from './timeline.js';
import './report.css';

const data = JSON.parse(document.getElementById('data').textContent);

/** toolbar makes buttons that show the whole run, or a fault with as much time before it and twice as much after it. */
function toolbar(parent, timeline) {
  const button = (text, show) => {
    const b = element('button', '', text);
    b.type = 'button';
    b.addEventListener('click', show);
    parent.append(b);
  };
  button('Whole run', () => timeline.all());
  for (const w of data.windows.slice(0, 8)) {
    const length = w.end - w.start;
    button(w.label, () => timeline.show(w.start - length, w.end + 2 * length));
  }
  parent.append(element('span', 'hint needs-mouse', 'Drag over a chart to zoom in, double-click to see everything.'));
  parent.append(element('span', 'hint', 'Select a legend entry to hide or show its line.'));
}

const timeline = new Timeline();
if (data.charts.length) toolbar(document.getElementById('toolbar'), timeline);
for (const c of data.charts) new Chart(document.getElementById(c.place), { ...c, windows: data.windows, timeline });
timeline.all(); // one time axis, also for series that begin later than others

// Percentile curves have a logarithmic axis of what is left of the samples: each step to the right is a tenth of it.
const percent = (x) => `${Number((100 - 100 / x).toPrecision(7))} %`;
const byPercentile = { title: 'percentile', log: true, ticks: [1, 2, 10, 100, 1000, 10000, 100000, 1000000], text: percent };
for (const c of data.curves) new Chart(document.getElementById('curves'), { ...c, x: byPercentile, idle: 'none' }); // a curve ends below the maximum

// A link to a definition opens what it stands in; not every browser does so by itself.
function reveal() {
  const target = location.hash && document.getElementById(decodeURIComponent(location.hash.slice(1)));
  const closed = target && target.closest('details:not([open])');
  if (!closed) return;
  closed.open = true;
  target.scrollIntoView();
}
addEventListener('hashchange', reveal);
reveal();
