// The lines of classes or of queues in the live charts.

const colours = ['blue', 'orange', 'teal', 'purple', 'sky']; // solid and then dashed, as in the report
const maxLines = 2 * colours.length;

/** Parts assigns the worst classes, or the worst queues, to the lines of the charts. */
export class Parts {
  #key;
  #names;
  #shown;

  /** key is 'classes' or 'queues', as in the run and in its steps. */
  constructor(key, run) {
    this.#key = key;
    this.#names = run[key] ?? [];
    this.#shown = this.#names.slice(0, maxLines);
  }

  /** rank replaces those that are no longer among the worst. The others keep their lines. */
  rank(worstFirst) {
    const worst = (worstFirst ?? []).slice(0, maxLines);
    const newcomers = worst.filter((name) => !this.#shown.includes(name));
    this.#shown = this.#shown.map((name) => (worst.includes(name) ? name : (newcomers.shift() ?? name)));
  }

  /** lines returns series of a figure of each part. kind is value or rate. */
  lines(kind, figure) {
    return this.#shown.map((name, i) => {
      const of = (step) => step[this.#key][this.#names.indexOf(this.#shown[i])][figure];
      return kind(name, colours[i % colours.length], of, { dash: i >= colours.length, currentLabel: () => this.#shown[i] });
    });
  }
}
