// Bundles src/report.js and src/live.js, each with what it imports, into dist/ or the folder that is given. Go embeds dist/.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';

const outdir = process.argv[2] ?? 'dist';

// The licence of uPlot asks that it goes with every copy: in each page, and in packages of spillway.
const licence = readFileSync('node_modules/uplot/LICENSE', 'utf8').trim();

await build({
  entryPoints: ['src/report.js', 'src/live.js'],
  outdir,
  bundle: true,
  minify: true,
  format: 'iife',
  target: ['chrome109', 'firefox115', 'safari16'], // what long-term releases of 2023 can do
  charset: 'utf8',
  legalComments: 'none',
  banner: { js: `/*! Holds uPlot.\n${licence} */` },
  logLevel: 'warning',
});
writeFileSync(join(outdir, 'LICENSE.uPlot'), licence + '\n');
