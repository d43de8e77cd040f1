// The account: what came of the messages. While the run goes on it is what events tell; at its end, what result.json says.
import { quantity } from '../format.js';
import { children, definitions } from './write.js';

const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);
const later = () => null; // known at the end only

// Each row is there while the run goes on if a step tells it, and at the end if result.json has its key. Those with a colour
// share out what was offered; those that are rare are left out while they are 0. Where nobody checked effects, those of effects are not known.
const rows = [
  { label: 'offered', key: 'offered', running: (s) => s.offered },
  { label: 'settled, effects unknown', key: 'settled', colour: 'sky', rare: true },
  { label: 'applied to the database', key: 'applied', colour: 'teal', ofEffects: true, running: (s) => s.applied },
  { label: 'refused by the business', key: 'refused', colour: 'sky', running: (s) => s.refused },
  { label: 'ignored by the workers', key: 'ignored', colour: 'sky', rare: true },
  { label: 'parked', key: 'parked', colour: 'purple', running: (s) => s.parked },
  { label: 'ready or unacked', colour: 'blue', running: (s) => s.ready + s.unacked },
  { label: 'in retry tiers', colour: 'orange', running: (s) => sum(s.tiers) },
  { label: 'not confirmed yet', colour: 'grey', running: (s) => s.pending },
  { label: 'still queued', key: 'queued_at_end', colour: 'blue' },
  { label: 'expired', key: 'expired', colour: 'orange' },
  { label: 'shed, never sent', key: 'shed', colour: 'grey', running: (s) => s.shed },
  { label: 'lost', key: 'lost', colour: 'bad', ofEffects: true, running: later },
  { label: 'not audited, possibly lost', key: 'not_audited', colour: 'orange', rare: true },
  { label: 'duplicate effects', key: 'duplicate_effects', ofEffects: true, running: later },
  { label: 'missing effects', key: 'missing_effects', ofEffects: true, running: later },
];

// countsOf returns the rows that there are at this moment, with their numbers.
function countsOf({ state: { end }, now }) {
  if (end?.result) {
    const { messages } = end.result;
    const number = (r) => (r.ofEffects && messages.settled > 0 ? null : messages[r.key]);
    return rows.filter((r) => r.key).map((r) => ({ ...r, n: number(r) })).filter((r) => !r.rare || r.n > 0);
  }
  return rows.filter((r) => r.running).map((r) => ({ ...r, n: r.running(now) }));
}

// accountOf adds a row for the offered messages that no other row has, so that the shares are those of all that were offered.
function accountOf(record) {
  const counts = countsOf(record);
  const rest = counts[0].n - sum(counts.filter((r) => r.colour).map((r) => r.n ?? 0));
  if (!(rest > 0)) return counts;
  const label = record.state.end?.result ? 'not accepted by the broker' : 'outcome not known yet';
  return [...counts, { label, key: 'rest', colour: 'rest', n: rest }];
}

/** drawAccount writes the account into a definition list, and its shares into a bar. */
export function drawAccount(list, bar, record) {
  if (!record.state.end?.result && !record.now) return;
  const account = accountOf(record);
  definitions(list, account.map(({ label, key, colour, n }) => ({ key, className: colour ? `c-${colour}` : '', texts: [label, quantity(n)] })));
  const shares = account.filter((r) => r.colour && r.n > 0);
  children(bar, shares.length, () => document.createElement('i'), (part, i) => {
    part.className = `c-${shares[i].colour}`;
    part.style.flexGrow = shares[i].n;
  });
}
