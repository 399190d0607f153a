/** Records the names in the manual and the data of the checked-out commit in test/compatibility/releases/<commit>/. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { ROOT } from '../repository/source-tree.js';
import { currentInterface } from './current-interface.js';
import { recordData } from './record-data.js';
import { recorded, RELEASES, requireUnrecorded } from './records.js';

const git = (...args: string[]): string => execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' }).trim();

const commit = git('rev-parse', 'HEAD');
requireUnrecorded(commit);
if (git('status', '--porcelain', '--', '.', ':!test') !== '')
  throw new Error('commit your changes first: a record describes a commit');

/** Formats an object with one line for each entry. */
const jsonLines = (object: object): string =>
  `{\n${Object.entries(object)
    .map(([key, value]) => ` ${JSON.stringify(key)}: ${JSON.stringify(value)}`)
    .join(',\n')}\n}`;

// The record is written to a temporary directory first, because a partial record from a failed run could not be replaced.
const draft = mkdtempSync(path.join(tmpdir(), 'triptych-record-'));
try {
  const { settings, exports, routes, adminRoutes, commands } = await currentInterface();
  const files = {
    'settings.txt': settings.join('\n'),
    'routes.json': jsonLines(routes),
    'admin-routes.json': jsonLines(adminRoutes),
    'commands.json': jsonLines(commands),
    'package-exports.txt': exports.join('\n'),
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(path.join(draft, name), `${text.trimEnd()}\n`);
  execFileSync('npm', ['run', 'build'], { cwd: ROOT, stdio: 'inherit' });
  await recordData(draft);
  // Only the manual of the latest release is guaranteed.
  for (const at of Object.keys(files).flatMap(recorded)) rmSync(path.join(ROOT, at));
  const folder = path.join(RELEASES, commit.slice(0, 8));
  cpSync(draft, path.join(ROOT, folder), { recursive: true });
  console.log(`Recorded the release in ${folder}. Commit ${RELEASES}.`);
} finally {
  rmSync(draft, { recursive: true });
}
