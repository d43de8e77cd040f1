// Where the run is: phase, progress, time left, the button, and at last the verdict.
import { duration } from '../format.js';
import { definitions, isolated, text } from './write.js';

const maxLabels = 8; // that stand beside the run's name: the head stays in sight and must leave room for the rest

const phases = {
  '': 'Starting',
  'warm-up': 'Warming up',
  load: 'Under load',
  drain: 'Draining',
  redrive: 'Redriving parked messages',
  audit: 'Auditing',
};

/** Progress draws the head of the page and the verdict. at has the elements of the page by id. */
export class Progress {
  constructor(at) {
    this.at = at;
  }

  draw({ state, now }) {
    if (state.run) this.#identify(state.run);
    if (state.end) {
      this.#finish(state.end);
      return;
    }
    const loading = state.phase === 'warm-up' || state.phase === 'load';
    const phase = state.stopping && loading ? 'Stopping' : (phases[state.phase] ?? state.phase);
    const faults = state.faults.filter((f) => f.end_seconds === null).map((f) => f.name);
    const elapsed = state.run && now ? Math.max(0, now.at - state.run.start_seconds) : 0;
    text(this.at.phase, phase);
    text(this.at.fault, faults.length ? `fault: ${faults.join(', ')}` : '');
    text(this.at.left, left(state, elapsed, loading));
    this.at.progress.value = state.run ? Math.min(1, elapsed / state.run.planned_seconds) : 0;
    if (state.run) document.title = `${phase}: ${state.run.name}`;
    if (state.stopping) {
      text(this.at.stop, 'Stopping');
      this.at.stop.disabled = true;
    }
  }

  #identify(run) {
    text(this.at.name, run.name);
    if (this.at.identity.hasChildNodes()) return; // a run keeps its id and its labels
    const labels = Object.entries(run.labels).map(([name, value]) => `${name}=${value}`);
    const more = labels.length > maxLabels ? [`${labels.length - maxLabels} more labels`] : [];
    const parts = [...run.settings.split(' \u00b7 '), run.id, ...labels.slice(0, maxLabels), ...more].filter(Boolean);
    this.at.identity.append(...parts.flatMap((part, i) => [i > 0 ? ' \u00b7 ' : '', isolated(part)]));
  }

  #finish({ result, lead, error, folder, report }) {
    const verdict = result ? result.verdict.toUpperCase() : 'No result';
    text(this.at.phase, 'Finished');
    text(this.at.fault, '');
    text(this.at.left, '');
    text(this.at['now-title'], 'Entire load');
    text(this.at['account-note'], 'These counts come from the audit of the database and queues, as in result.json.');
    this.at.progress.value = 1;
    this.at.verdict.className = result ? result.verdict : 'none';
    this.at.verdict.hidden = false;
    text(this.at['verdict-title'], `${verdict}: ${result ? lead.headline : error}`);
    definitions(this.at.lead, (lead.notes ?? []).map((texts) => ({ texts })));
    const places = [['Report', report], ['Files', folder]]; // as text: a page of a server may not link to files
    definitions(this.at.files, places.filter(([, path]) => path).map((texts) => ({ texts })));
    document.title = `${verdict}: ${this.at.name.textContent}`;
    if (document.activeElement === this.at.stop) this.at['verdict-title'].focus(); // who pressed it with a key goes on from here
    this.at['stop-box'].hidden = true;
  }
}

function left({ run, phase, stopping }, elapsed, loading) {
  if (loading && !stopping) return `${duration(Math.max(0, Math.ceil(run.planned_seconds - elapsed)))} of ${duration(run.planned_seconds)} left`;
  return phase === 'drain' ? `at most ${duration(run.drain_seconds)}` : '';
}
