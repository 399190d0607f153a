/**
 * npm runs this script before it packs this directory: for `npm pack`, and for an installation from a git URL. It also runs after
 * `npm ci` and `npx triptych` in a clone, where it only links the pinned Node, because programs are built when they are first run.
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

// While it packs, npm sets this variable to a path or URL; `npx triptych` in a clone sets it to "null".
// The steps must not inherit it: in a fresh clone, the first step runs `npm ci`,
// which runs this script again, and that run would wait for its own parent.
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
