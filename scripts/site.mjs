/** `npm run docs:build` builds the documentation site. Its tools are a separate package, so that no other command installs them. */
import path from 'node:path';
import { runProgram } from './run-program.mjs';
import { reportSetupErrors } from './setup-error.mjs';
import { environment, hasPackages, install, pinnedNode, root, setUp, setUpLock } from './setup.mjs';
import { withLock } from './with-lock.mjs';

const site = path.join(root, 'site');

await reportSetupErrors(async () => {
  // TypeDoc needs the types of the project's own packages.
  await setUp();
  if (!hasPackages(site)) await withLock(setUpLock, async () => hasPackages(site) || install(site));
  runProgram(pinnedNode, [path.join(site, 'build.mjs'), ...process.argv.slice(2)], environment);
});
