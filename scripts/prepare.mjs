/**
 * npm runs this script before it packs this directory, both for `npm pack` and for an installation from a git URL. In a clone,
 * npm also runs it after `npm ci` and `npx triptych`. In that case the script only links the pinned Node, because programs are
 * built when they are first run.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { reportSetupErrors } from './setup-error.mjs';
import { linkPinnedNode, pinnedNode, root } from './setup.mjs';

const STEPS = [
  [process.execPath, 'scripts/build.mjs'],
  [pinnedNode, 'scripts/libraries.mjs'],
  [process.execPath, 'scripts/third-party.mjs'],
];

// While npm is packing, it sets this variable to a path or URL. `npx triptych` in a clone sets it to "null". The steps must not
// inherit the variable. In a fresh clone, the first step runs `npm ci`, which runs this script again. If the nested run saw the
// variable, it would start another build and wait forever for its own parent.
const { npm_package_resolved: resolved = 'null', ...env } = process.env;
if (resolved === 'null') await reportSetupErrors(linkPinnedNode);
else {
  for (const [node, script] of STEPS) {
    const { status } = spawnSync(node, [script], { cwd: root, env, stdio: 'inherit' });
    if (status !== 0) process.exit(status ?? 1);
  }
  writeFileSync(
    path.join(root, 'dist/apps/cli/help.txt'),
    execFileSync(pinnedNode, ['dist/apps/cli/main.js', '--help'], { cwd: root }),
  );
}
