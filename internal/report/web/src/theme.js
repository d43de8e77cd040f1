// Colours for what is drawn on a canvas. They stand in page.css, once for light and once for dark, and on paper all is light.

/** colour returns the custom property --name as it is now. */
export const colour = (name) => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();

/**
 * onTheme calls redraw(paper) whenever the colours have changed: the system went dark or light, or the page is about to be
 * printed (paper is true) or has been.
 */
export function onTheme(redraw) {
  const printing = (paper) => () => {
    document.documentElement.classList.toggle('paper', paper);
    redraw(paper);
  };
  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => redraw(false));
  addEventListener('beforeprint', printing(true));
  addEventListener('afterprint', printing(false));
}
