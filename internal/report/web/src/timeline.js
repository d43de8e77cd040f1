// What charts over the same time share: the part of it that is shown, and the cursor.

const step = 0.5; // zooming by key or button halves or doubles what is shown

/**
 * Timeline holds charts together. Its charts show the same part of the run; dragging over one, or a key, changes all.
 * onRange(min, max, whole) hears of each change; whole is true when everything is shown.
 */
export class Timeline {
  #charts = [];
  #range = null; // null is everything, also when data is added

  constructor(onRange = () => {}) {
    this.onRange = onRange;
    this.key = crypto.randomUUID?.() ?? String(Math.random()); // by which uPlot knows whose cursors move together
  }

  add(chart) {
    this.#charts.push(chart);
  }

  /** range returns what is shown as [min, max], or null for everything. */
  get range() {
    return this.#range;
  }

  /** extent returns the first and last instant of all charts. */
  extent() {
    const ends = this.#charts.map((c) => c.extent());
    return [Math.min(...ends.map((e) => e[0])), Math.max(...ends.map((e) => e[1]))];
  }

  /** show shows a part of the run everywhere, kept within the run. */
  show(min, max) {
    const [first, last] = this.extent();
    const [from, to] = [Math.max(min, first), Math.min(max, last)];
    if (!(to > from)) return;
    const whole = from <= first && to >= last;
    this.#range = whole ? null : [from, to];
    this.#charts.forEach((c) => c.zoom(from, to));
    this.onRange(from, to, whole);
  }

  /** all shows the whole run. */
  all() {
    this.show(-Infinity, Infinity);
  }

  /** zoom halves (closer) or doubles what is shown, around an instant. */
  zoom(closer, around) {
    const [min, max] = this.#range ?? this.extent();
    const factor = closer ? step : 1 / step;
    const middle = around ?? (min + max) / 2;
    this.show(middle - (middle - min) * factor, middle + (max - middle) * factor);
  }

  /** pan moves what is shown by a share of its length. */
  pan(share) {
    if (!this.#range) return;
    const [min, max] = this.#range;
    const [first, last] = this.extent();
    const by = Math.min(Math.max((max - min) * share, first - min), last - max);
    this.show(min + by, max + by);
  }
}
