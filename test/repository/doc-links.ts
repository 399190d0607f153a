/** Finds links and file names in the documentation that lead nowhere. */
import path from 'node:path';
import type { SourceFile } from './source-tree.js';

const LINK = /\]\(([^)\s]+)\)/g;
/** A source file named in backticks, with or without its folder: `core/ring/snitch.ts`. */
const NAMED_FILE = /`([\w./-]+(?:\.ts|\.mjs|\/README\.md))(?::[^`]*)?`/g;
const HEADING = /^#+ (.*)$/gm;

/** GitHub's anchor of a heading. */
export const anchorOf = (heading: string): string =>
  heading
    .toLowerCase()
    .replace(/[`*]/g, '')
    .replace(/[^\p{L}\p{N}\s_-]/gu, '')
    .trim()
    .replace(/\s/g, '-');

/**
 * @param files paths of all files of the repository
 * @param read a file's text by its path
 * @returns one line for each broken link, missing heading, or source file that does not exist
 */
export function brokenReferences(page: SourceFile, files: readonly string[], read: (at: string) => string): string[] {
  const named = [...page.text.matchAll(NAMED_FILE)].map(([, name]) => name);
  const missing = named.filter((name) => !files.some((each) => each === name || each.endsWith(`/${name}`)));
  return [...brokenLinks(page, files, read), ...missing.map((name) => `${page.path}: \`${name}\``)];
}

/** Returns one line for each link to a file that is not among `files`, or to a missing heading. */
export function brokenLinks(page: SourceFile, files: readonly string[], read: (at: string) => string): string[] {
  const broken: string[] = [];
  for (const [, target] of page.text.matchAll(LINK)) {
    if (/^[a-z]+:/.test(target!)) continue;
    const [file = '', anchor] = target!.split('#');
    const at = file === '' ? page.path : path.posix.normalize(path.posix.join(path.posix.dirname(page.path), file));
    const isThere = files.includes(at) || files.some((each) => each.startsWith(`${at.replace(/\/$/, '')}/`));
    const hasAnchor =
      anchor === undefined ||
      (files.includes(at) && [...read(at).matchAll(HEADING)].some(([, heading]) => anchorOf(heading!) === anchor));
    if (!isThere || !hasAnchor) broken.push(`${page.path}: ${target}`);
  }
  return broken;
}
