// Numbers for people, with their units, as the summary on the command line writes them.

const minus = '\u2212';

/** grouped returns a whole number with separated thousands. */
const grouped = (x) => Math.round(x).toString().replace(/\B(?=(\d{3})+$)/g, ',').replace('-', minus);

/** digits returns about three digits that count. */
function digits(x) {
  const size = Math.abs(x);
  if (size >= 100 || Number.isInteger(x)) return grouped(x);
  if (size >= 0.01) return x.toFixed(size >= 10 ? 1 : 2);
  return x.toPrecision(3);
}

/** duration returns seconds in the unit that suits a reader: 850 µs, 12.3 ms, 4.56 s, 2 min 5 s. */
export function duration(seconds) {
  const size = Math.abs(seconds);
  if (size === 0) return '0 s';
  if (size < 0.0009995) return `${digits(seconds * 1e6)} µs`;
  if (size < 0.9995) return `${digits(seconds * 1e3)} ms`;
  if (size < 119.95) return `${digits(seconds)} s`;
  const whole = Math.round(seconds);
  return `${grouped(Math.trunc(whole / 60))} min ${Math.abs(whole % 60)} s`;
}

/** quantity returns a value in the unit of its chart; null is "not known". */
export function quantity(x, unit) {
  if (x === null || x === undefined || Number.isNaN(x)) return '\u2013';
  return unit === 's' ? duration(x) : digits(x);
}

/** clock returns seconds since the start of a run as they stand on a long time axis: 4:05, 1:00:00. */
export function clock(seconds) {
  const whole = Math.round(seconds);
  const two = (n) => String(n).padStart(2, '0');
  const [h, m, s] = [Math.trunc(whole / 3600), Math.trunc(whole / 60) % 60, whole % 60];
  return h > 0 ? `${h}:${two(m)}:${two(s)}` : `${m}:${two(s)}`;
}
