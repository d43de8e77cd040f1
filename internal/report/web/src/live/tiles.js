// The figures of the moment, and in their place those of the whole load when the run is over.
import { quantity } from '../format.js';
import { definitions } from './write.js';

const perSecond = (x) => `${quantity(x === null ? null : Math.round(x))}/s`;
const seconds = (x) => quantity(x, 's');
const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);

const notMeasured = 'not measured';
const breakerOff = ['Breaker', 'off', 'enable it with --breaker'];
const known = (x) => x !== null && x !== undefined;

// measure returns the tile of one of the four measures, as the server defines it.
function measure({ name, unit }, x, remark) {
  if (!known(x)) return [name, notMeasured, ''];
  return [name, unit ? `${quantity(x)}/s` : seconds(x), remark];
}

// running returns [title, value, remark] of each tile.
function running(record) {
  const s = record.now;
  const [age, confirm, storm, inbox] = record.state.measures;
  const asked = record.rate((step) => step.expected);
  const peak = Math.max(...record.column((step) => step.storm_returns_per_second));
  return [
    measure(age, s.oldest_seconds.unsettled, 'now, of all unsettled'),
    measure(confirm, s.latency_seconds.confirm?.p99, 'recent p99'),
    measure(storm, known(s.storm_returns_per_second) ? peak : null, `peak so far; now ${perSecond(s.storm_returns_per_second)}`),
    measure(inbox, record.rate((step) => step.applied), `now; ${quantity(s.unacked)} unacked`),
    ['Offered', perSecond(record.rate((step) => step.offered)), asked === null ? 'no target rate' : `target ${perSecond(asked)}`],
    ['Confirmed', perSecond(record.rate((step) => step.confirmed)), `${quantity(s.pending)} unconfirmed`],
    ['Waiting', quantity(s.ready + sum(s.tiers)), `${quantity(sum(s.tiers))} of them in retry tiers`],
    s.breaker === notMeasured || record.state.run?.has_breaker ? ['Breaker', s.breaker, 'between workers and database'] : breakerOff,
  ];
}

const lookup = (result, path) => path.split('.').reduce((value, key) => value?.[key], result);

function breakerOpenings(signals, run) {
  if (!known(signals.breaker_opens)) return ['Breaker openings', notMeasured, ''];
  if (!run?.has_breaker) return breakerOff;
  return ['Breaker openings', quantity(signals.breaker_opens), `open for ${seconds(signals.breaker_open_seconds)}`];
}

function over(result, { measures, run }) {
  const { rates, latency_seconds: latency, signals } = result;
  return [
    ...measures.map((m) => measure(m, lookup(result, m.path), m.statistic)),
    ['Offered', perSecond(rates.offered_per_second), 'mean during the load'],
    ['Confirmed', perSecond(rates.confirmed_per_second), `p99 ${seconds(latency.acceptance?.p99)} from due time`],
    ['Reconnects', quantity(signals.reconnects), `${quantity(signals.consumer_cancels)} consumers cancelled`],
    breakerOpenings(signals, run),
  ];
}

/** drawTiles writes the tiles of a record into a definition list. */
export function drawTiles(list, record) {
  const result = record.state.end?.result;
  if (!result && !record.now) return;
  const tiles = result ? over(result, record.state) : running(record);
  definitions(list, tiles.map((texts) => ({ className: 'tile', texts })));
}
