/** dist/stamp.json records the hash of the sources, and which groups of programs were built from those sources. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';

const STAMP = new URL('../dist/stamp.json', import.meta.url);

/**
 * Returns the groups in dist/. If `hash` is given and dist/ was built from other sources, returns an empty list.
 * @param {string} [hash]
 * @returns {string[]}
 */
export function builtGroups(hash) {
  const stamp = existsSync(STAMP) ? JSON.parse(readFileSync(STAMP, 'utf8')) : null;
  return stamp !== null && (hash === undefined || stamp.hash === hash) ? stamp.groups : [];
}

/**
 * @param {string | null} hash null if the sources are unknown
 * @param {string[]} groups
 */
export function writeStamp(hash, groups) {
  writeFileSync(STAMP, JSON.stringify({ hash, groups }));
}

/** Makes the next `ensureBuilt` rebuild dist/, after another tool has written to it. */
export function markOutdated() {
  const groups = builtGroups();
  if (groups.length > 0) writeStamp(null, groups);
}
