/** Builds the documentation site into site/dist. scripts/site.mjs installs the packages, and then runs this file. */
import { cpSync, rmSync } from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { build } from 'vitepress';
import { contentsOf } from './contents.mjs';
import { manualPages, writePages } from './pages.mjs';
import { typescriptPages } from './typescript-pages.mjs';

const site = import.meta.dirname;
const scratch = path.join(site, 'dist.sources');

function readBase() {
  try {
    const { base } = parseArgs({ options: { base: { type: 'string', default: '/' } } }).values;
    if (!/^\/([\w-][\w.-]*\/)*$/.test(base)) throw new Error(`--base must be a path that starts and ends with /, not "${base}"`);
    return base;
  } catch (error) {
    console.error(`triptych: ${error.message}\nUsage: npm run docs:build -- [--base /PATH/]`);
    process.exit(2);
  }
}

const base = readBase();
contentsOf(manualPages());
rmSync(scratch, { recursive: true, force: true });
try {
  await writePages(path.join(scratch, 'pages'), await typescriptPages(path.join(scratch, 'typedoc')));
  cpSync(path.join(site, 'logo.svg'), path.join(scratch, 'pages/public/logo.svg'));
  await build(site, { base });
} finally {
  rmSync(scratch, { recursive: true, force: true });
}
console.log(`The site is in site/dist. Serve that folder at ${base} with any static web server.`);
