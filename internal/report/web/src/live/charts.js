// The charts of the live page.
import { Chart } from '../chart.js';
import { Timeline } from '../timeline.js';

const breakerStates = ['closed', 'half-open', 'open'];
const tierColours = ['orange', 'tier-2', 'tier-3', 'tier-4']; // a fifth tier begins again

// rate and value are series over a record: how fast a total rises, and what a step has.
const rate = (label, colour, total, more) => ({ label, colour, column: (record) => record.rates(total), ...more });
const value = (label, colour, of, more) => ({ label, colour, column: (record) => record.column(of), ...more });

const latency = (label, colour, measure, quantile, more) =>
  value(label, colour, (s) => s.latency_seconds[measure]?.[quantile] ?? null, more);

const latencies = (measure) => [
  latency('p99 from due time', 'teal', measure, 'p99'),
  latency('p99 from send time', 'teal', `${measure}_uncorrected`, 'p99', { dash: true }),
  latency('p50 from due time', 'blue', measure, 'p50'),
  latency('p50 from send time', 'blue', `${measure}_uncorrected`, 'p50', { dash: true }),
];

const definitions = ({ run, measures: [age, confirm, storm, inbox] }) => [
  {
    title: age.name,
    unit: 's',
    yTitle: 'age (s)',
    series: [
      value('all unsettled', 'grey', (s) => s.oldest_seconds.unsettled),
      value('in the work queue', 'blue', (s) => s.oldest_seconds.work),
      value('in retry tiers', 'orange', (s) => s.oldest_seconds.retry),
      value('in the parking queue', 'purple', (s) => s.oldest_seconds.parking, { hidden: true }), // it only grows, and would dwarf the others
    ],
  },
  {
    title: confirm.name,
    unit: 's',
    yTitle: 'latency',
    log: true,
    series: [
      latency('p99', 'orange', 'acceptance_uncorrected', 'p99'),
      latency('p50', 'blue', 'acceptance_uncorrected', 'p50'),
      latency('p99 from due time', 'orange', 'acceptance', 'p99', { dash: true }),
    ],
  },
  {
    title: storm.name,
    unit: storm.unit,
    series: [
      value('peak in each step', 'orange', (s) => s.storm_returns_per_second),
      rate('retries scheduled', 'orange', (s) => s.retried, { dash: true }),
    ],
  },
  {
    title: inbox.name,
    unit: inbox.unit,
    series: [
      rate('applied', 'teal', (s) => s.applied),
      rate('target', 'grey', (s) => s.expected, { dash: true }),
      rate('offered', 'grey', (s) => s.offered),
      rate('confirmed', 'blue', (s) => s.confirmed),
    ],
  },
  { title: 'Latency until applied', unit: 's', yTitle: 'latency', log: true, series: latencies('sojourn') },
  {
    title: 'Messages waiting',
    unit: 'messages',
    stack: true,
    series: [
      value('in the work queue', 'blue', (s) => s.ready),
      ...run.tiers.map((name, i) => value(`in tier ${name}`, tierColours[i % tierColours.length], (s) => s.tiers[i])),
    ],
  },
  {
    title: 'Circuit breaker',
    yTitle: '',
    states: breakerStates,
    shown: (step) => run.has_breaker && breakerStates.includes(step.breaker), // that of a user's service cannot be seen
    series: [value('breaker', 'purple', (s) => breakerStates.indexOf(s.breaker), { step: true })],
  },
];

/** Charts draws a record. They are made when the run is known. */
export class Charts {
  #all = [];

  constructor(parent) {
    this.parent = parent;
  }

  draw(record) {
    if (!record.state.run || record.steps.length === 0) return;
    const windows = record.windows();
    if (this.#all.length === 0) {
      const timeline = new Timeline();
      const shown = definitions(record.state).filter((d) => d.shown?.(record.now) ?? true);
      this.#all = shown.map((d) => [d, new Chart(this.parent, { ...d, data: data(d, record), windows, timeline, idle: 'last' })]);
      return;
    }
    this.#all.forEach(([definition, chart]) => chart.update(data(definition, record), windows));
  }
}

const data = (definition, record) => [record.column((s) => s.at), ...definition.series.map((s) => s.column(record))];
