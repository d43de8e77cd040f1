// The live page: receives a run's updates from spillway's server, and draws them.
import './live.css';
import { drawAccount } from './live/account.js';
import { Charts } from './live/charts.js';
import { Progress } from './live/progress.js';
import { Record } from './live/record.js';
import { drawTables } from './live/tables.js';
import { drawTiles } from './live/tiles.js';
import { text } from './live/write.js';

const at = Object.fromEntries([...document.querySelectorAll('[id]')].map((e) => [e.id, e]));
const record = new Record();
const progress = new Progress(at);
const charts = new Charts(at.charts);
let due = false;

function draw() {
  due = false;
  progress.draw(record);
  drawTiles(at.tiles, record);
  drawTables(at, record);
  drawAccount(at.account, at.flow, record);
  charts.draw(record);
  drawWords(record.state.words.join('\n'));
}

// drawWords keeps the latest line in sight, unless somebody has scrolled up to read.
function drawWords(words) {
  const { scrollTop, scrollHeight, clientHeight } = at.words;
  const atEnd = scrollTop + clientHeight >= scrollHeight - 1;
  text(at.words, words);
  if (atEnd) at.words.scrollTop = at.words.scrollHeight;
}

// trouble says what is wrong, or takes it back.
function trouble(what) {
  text(at.trouble, what);
  at.trouble.hidden = what === '';
}

const news = new EventSource('events');
news.onopen = () => trouble('');
news.onmessage = (e) => {
  record.take(JSON.parse(e.data));
  if (record.state.end) news.close(); // else it would connect again, to a server that is gone
  if (!due) requestAnimationFrame(draw); // which waits while nobody looks
  due = true;
};
news.onerror = () => trouble('The connection to the run was lost; reconnecting. If the run has ended, see its results directory.');

at.stop.addEventListener('click', async () => {
  at.stop.disabled = true;
  const answer = await fetch('stop', { method: 'POST' }).catch(() => null);
  if (answer?.ok) return;
  at.stop.disabled = false;
  trouble('The stop request failed. Press Ctrl-C in the terminal of the run.');
});
