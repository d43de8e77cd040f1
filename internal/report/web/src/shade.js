// The windows of faults, behind the lines of a chart.
import { colour } from './theme.js';

const edge = 1; // pixels, so that a window shows without its tint
const gap = 4; // pixels around a window's name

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

/** name writes the name of each window above the plot, where no line runs, unless an earlier name is in the way. It is a drawAxes hook of uPlot. */
export function name(u, windows) {
  const { ctx, bbox } = u;
  const scale = devicePixelRatio;
  ctx.save();
  ctx.font = `${11 * scale}px system-ui, sans-serif`;
  ctx.textBaseline = 'bottom';
  ctx.textAlign = 'left';
  ctx.fillStyle = colour('soft');
  let free = 0; // where the previous name ends
  for (const { label, left } of shown(u, windows).sort((a, b) => a.left - b.left)) {
    const { width } = ctx.measureText(label);
    const start = Math.min(left, bbox.left + bbox.width - width);
    if (start < free) continue;
    ctx.fillText(label, start, bbox.top - (gap * scale) / 2);
    free = start + width + gap * scale;
  }
  ctx.restore();
}
