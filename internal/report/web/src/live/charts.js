// The charts of the live page.
import { Chart } from '../chart.js';
import { Timeline } from '../timeline.js';
import { Parts } from './parts.js';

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

// withClassLines puts the lines of the classes after the total. The chart's other lines then start hidden, and lend their colours.
function withClassLines({ classLines, ...definition }) {
  if (!classLines?.length) return definition;
  const [total, ...others] = definition.series.map((s, i) => ({ ...s, colour: 'grey', dash: i > 0, hidden: i > 0 }));
  return { ...definition, series: [total, ...classLines, ...others] };
}

const definitions = ({ run, measures: [age, confirm, storm, inbox] }, classes, queues) => [
  {
    title: age.name,
    unit: 's',
    yTitle: 'age (s)',
    classLines: classes.lines(value, 'oldest'),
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
    classLines: classes.lines(value, 'confirm_p99'),
    series: [
      latency('p99', 'orange', 'confirm', 'p99'),
      latency('p50', 'blue', 'confirm', 'p50'),
      latency('p99 from due time', 'orange', 'acceptance', 'p99', { dash: true }),
    ],
  },
  {
    title: storm.name,
    unit: storm.unit,
    classLines: classes.lines(value, 'storm'),
    series: [
      value('peak in each step', 'orange', (s) => s.storm_returns_per_second),
      rate('retries scheduled', 'orange', (s) => s.retried, { dash: true }),
    ],
  },
  {
    title: inbox.name,
    unit: inbox.unit,
    classLines: classes.lines(rate, 'applied'),
    series: [
      rate('applied', 'teal', (s) => s.applied),
      rate('target', 'grey', (s) => s.expected, { dash: true }),
      rate('offered', 'grey', (s) => s.offered),
      rate('confirmed', 'blue', (s) => s.confirmed),
    ],
  },
  { title: 'Latency until applied', unit: 's', yTitle: 'latency', log: true, series: latencies('sojourn'), classLines: classes.lines(value, 'sojourn_p99') },
  {
    title: 'Messages waiting',
    unit: 'messages',
    stack: true,
    series: [
      value('in the work queue', 'blue', (s) => s.ready),
      ...run.tiers.map((name, i) => value(`in tier ${name}`, tierColours[i % tierColours.length], (s) => s.tiers[i])),
    ],
  },
  { title: `${age.name} by queue`, unit: 's', yTitle: 'age (s)', series: queues.lines(value, 'oldest') },
  { title: 'Depth by queue', unit: 'ready messages', series: queues.lines(value, 'ready') },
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
  #classes;
  #queues;

  constructor(parent) {
    this.parent = parent;
  }

  draw(record) {
    if (!record.state.run || record.steps.length === 0) return;
    if (this.#all.length === 0) this.#create(record);

    this.#classes.rank(record.tables.worst_classes);
    this.#queues.rank(record.tables.worst_queues);
    const windows = record.windows();
    for (const [definition, chart] of this.#all) {
      chart.relabel(definition.series.map((s) => s.currentLabel?.() ?? s.label));
      chart.update(data(definition, record), windows);
    }
  }

  #create(record) {
    this.#classes = new Parts('classes', record.state.run);
    this.#queues = new Parts('queues', record.state.run);
    const timeline = new Timeline();
    this.#all = definitions(record.state, this.#classes, this.#queues)
      .filter((d) => d.series.length > 0 && (d.shown?.(record.now) ?? true))
      .map(withClassLines)
      .map((d) => [d, new Chart(this.parent, { ...d, data: data(d, record), timeline, idle: 'last' })]);
  }
}

const data = (definition, record) => [record.column((s) => s.at), ...definition.series.map((s) => s.column(record))];
