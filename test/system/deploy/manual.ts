/** Finds commands in the manual, so that a test runs what a reader would. A page is named as in `operate/upgrade`. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect } from 'vitest';

function onlyMatch(file: string, pattern: RegExp, text: string): string {
  const found = [...readFileSync(file, 'utf8').matchAll(pattern)].map(([, code]) => code!).filter((code) => code.includes(text));
  expect(found, `${text} in ${file}`).toHaveLength(1);
  return found[0]!;
}

/**
 * Returns the only block of commands on a page that contains `text`.
 * @param root this clone, or the package of an earlier release
 */
export const scriptWith = (page: string, text: string, root = '.'): string =>
  onlyMatch(path.join(root, `docs/${page}.md`), /```sh\n([^]*?) *```/g, text);

/** Returns the only inline code on the upgrade page that contains `text`. */
export const upgradeStep = (text: string): string => onlyMatch('docs/operate/upgrade.md', /`([^`\n]+)`/g, text);

/** Returns the upgrade page's command that creates the credential of an existing application. */
export const inviteExisting = (name: string, lists: string): string =>
  upgradeStep('invite --application').replace('NAME', name).replace('LISTS', lists);
