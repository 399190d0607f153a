/**
 * Writes dist/THIRD-PARTY.txt before packing: the licenses of all packages that are bundled into the programs in dist/. The
 * source maps identify those packages.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { root } from './setup.mjs';

/** Programs that are not part of the package. */
const LEFT_OUT = /^(bench|examples|sim)\//;
const FOLDER = /(?:^|\/)(node_modules\/(?:.*\/node_modules\/)?(?:@[^/]+\/)?[^/]+)\//;

const programs = path.join(root, 'dist/apps');
/** @type {Set<string>} */
const folders = new Set();
for (const file of readdirSync(programs, { recursive: true })) {
  if (!file.endsWith('.js.map') || LEFT_OUT.test(file)) continue;
  for (const source of JSON.parse(readFileSync(path.join(programs, file), 'utf8')).sources) {
    const folder = FOLDER.exec(source)?.[1];
    if (folder !== undefined) folders.add(folder);
  }
}
if (folders.size === 0) throw new Error('the source maps name no packages');
// The pages are built without source maps.
folders.add('node_modules/preact');

const notices = [...folders].sort().map((folder) => {
  const directory = path.join(root, folder);
  const { name, version, license } = JSON.parse(readFileSync(path.join(directory, 'package.json'), 'utf8'));
  const texts = readdirSync(directory).filter((file) => /^(licen[cs]e|notice|copying)/i.test(file));
  return [
    `${name} ${version} (${license})`,
    ...texts.map((file) => readFileSync(path.join(directory, file), 'utf8').trim()),
  ].join('\n\n');
});
writeFileSync(path.join(root, 'dist/THIRD-PARTY.txt'), `${notices.join(`\n\n${'-'.repeat(80)}\n\n`)}\n`);
