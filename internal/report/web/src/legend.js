// The legend of a chart: a button for each series, which hides and shows it, with the value under the cursor.

/** element returns a new element with a class and a text. Texts from outside only ever come in here. */
export function element(tag, className, text = '') {
  const e = document.createElement(tag);
  e.className = className;
  e.textContent = text;
  return e;
}

/** Legend is a list of buttons. text(x) writes a value; toggle(i, show) is called when the i-th series is to be hidden or shown. */
export class Legend {
  constructor(series, text, toggle) {
    this.text = text;
    this.root = element('ul', 'legend');
    this.values = series.map((s, i) => this.#entry(s, (show) => toggle(i, show)));
  }

  #entry(series, toggle) {
    const button = element('button', `key c-${series.colour}${series.dash ? ' dashed' : ''}`);
    button.type = 'button';
    button.setAttribute('aria-pressed', String(!series.hidden));
    button.title = 'hide or show';
    const value = element('span', 'value');
    button.append(element('i', 'swatch'), element('span', 'name', series.label), value);
    button.addEventListener('click', () => {
      const show = button.getAttribute('aria-pressed') !== 'true';
      button.setAttribute('aria-pressed', String(show));
      toggle(show);
    });
    const item = element('li', '');
    item.append(button);
    this.root.append(item);
    return value;
  }

  /** clear takes the values away. */
  clear() {
    for (const value of this.values) value.textContent = '';
  }

  /** show writes a value beside each series. */
  show(values, prefix = '') {
    values.forEach((x, i) => {
      this.values[i].textContent = prefix + this.text(x);
    });
  }
}
