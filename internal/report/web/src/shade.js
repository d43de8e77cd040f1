// The windows of faults, behind the lines of a chart.
import { colour } from './theme.js';

const edge = 1; // pixels, so that a window shows without its tint
const inset = 4; // pixels between a window's edge and its name
const halo = 3; // pixels around a name, so that no line of the grid runs through it

/** shown returns where the windows lie on the canvas, without those beyond its ends. */
function shown(u, windows) {
  const { min, max } = u.scales.x;
  return windows.filter((w) => w.end >= min && w.start <= max).map((w) => {
    const left = u.valToPos(Math.max(w.start, min), 'x', true);
    const right = u.valToPos(Math.min(w.end, max), 'x', true);
    return { label: w.label, left, width: Math.max(right - left, edge * devicePixelRatio) };
  });
}

/** shade draws each window as a tinted band with edges. It is a drawClear hook of uPlot. */
export function shade(u, windows) {
  const { ctx, bbox } = u;
  const line = edge * devicePixelRatio;
  ctx.save();
  for (const { left, width } of shown(u, windows)) {
    ctx.fillStyle = colour('fault');
    ctx.fillRect(left, bbox.top, width, bbox.height);
    ctx.fillStyle = colour('fault-edge');
    ctx.fillRect(left, bbox.top, line, bbox.height);
    ctx.fillRect(left + width - line, bbox.top, line, bbox.height);
  }
  ctx.restore();
}

/** name writes the name of each window into it, where there is room. It is a drawAxes hook of uPlot: the grid is drawn by then. */
export function name(u, windows) {
  const { ctx, bbox } = u;
  const scale = devicePixelRatio;
  ctx.save();
  ctx.font = `${11 * scale}px system-ui, sans-serif`;
  ctx.textBaseline = 'top';
  ctx.textAlign = 'left';
  ctx.fillStyle = colour('soft');
  ctx.strokeStyle = colour('paper');
  ctx.lineWidth = 2 * halo * scale;
  ctx.lineJoin = 'round';
  for (const { label, left, width } of shown(u, windows)) {
    if (ctx.measureText(label).width + 2 * inset * scale > width) continue;
    const at = [left + inset * scale, bbox.top + inset * scale];
    ctx.strokeText(label, ...at);
    ctx.fillText(label, ...at);
  }
  ctx.restore();
}
