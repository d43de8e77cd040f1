// Writing to a page that is there already: what has not changed stays as it is, so that a selection holds and nothing is read
// out twice.

/** text writes a text into an element. */
export function text(e, to) {
  if (e.textContent !== to) e.textContent = to;
}

/**
 * isolated returns an element with a text of a user's, whose direction turns nothing around it. The style cuts a long one; all of it is
 * shown to who points at it.
 */
export function isolated(of) {
  const e = document.createElement('bdi');
  e.textContent = of;
  e.title = of;
  return e;
}

/** children gives an element n children of a kind and calls draw(child, i) for each. */
export function children(parent, n, make, draw) {
  while (parent.childElementCount > n) parent.lastElementChild.remove();
  while (parent.childElementCount < n) parent.append(make());
  [...parent.children].forEach(draw);
}

/** definitions writes a definition list with a group for each row: {className, key, texts}, the first text being the term. */
export function definitions(list, rows) {
  children(list, rows.length, () => document.createElement('div'), (group, i) => {
    const { className = '', key = '', texts } = rows[i];
    group.className = className;
    group.dataset.key = key;
    const make = () => document.createElement(group.childElementCount === 0 ? 'dt' : 'dd');
    children(group, texts.length, make, (e, k) => text(e, texts[k]));
  });
}
