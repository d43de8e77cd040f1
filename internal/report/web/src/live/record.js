// What the page knows of a run.

const rateSpan = 1; // seconds over which a rate is taken at least: two steps of a short run, so that it does not flicker

/** Record is a run as the server tells it: its state, and its steps. */
export class Record {
  state = { run: null, measures: [], phase: '', stopping: false, faults: [], words: [], end: null };
  steps = [];
  tables = {};

  /** take adds news: a state or tables replace the previous ones, steps replace those from a number on. */
  take(news) {
    if (news.state) this.state = news.state;
    if (news.tables) this.tables = news.tables;
    if (news.steps) this.steps = this.steps.slice(0, news.from).concat(news.steps);
  }

  /** now returns the last step, undefined when there is none. */
  get now() {
    return this.steps[this.steps.length - 1];
  }

  /** column returns a value of each step. */
  column(of) {
    return this.steps.map(of);
  }

  /** rates returns how fast a total rises, per second, at each step. */
  rates(total) {
    return this.steps.map((_, i) => this.rate(total, i));
  }

  /** rate returns how fast a total rises at a step, by default the last; null when it is not known. */
  rate(total, i = this.steps.length - 1) {
    let from = i - 1;
    while (from > 0 && this.steps[i].at - this.steps[from].at < rateSpan) from -= 1;
    if (from < 0 || total(this.steps[i]) === null) return null;
    return (total(this.steps[i]) - total(this.steps[from])) / (this.steps[i].at - this.steps[from].at);
  }

  /** windows returns the faults as charts shade them; one that lasts ends now. */
  windows() {
    const now = this.now?.at ?? 0;
    return this.state.faults.map((f) => ({ label: f.name, start: f.start_seconds, end: f.end_seconds ?? now }));
  }
}
