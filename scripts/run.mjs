/** `node scripts/run.mjs <program> [arguments]`: installs and builds if needed, then runs dist/apps/<program>.js under the pinned Node. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { buildIfChanged } from './build.mjs';
import { cacheDirectory } from './fetched-node.mjs';
import { runProgram } from './run-program.mjs';
import { environment, orRefuse, pinnedNode, root, setUp } from './setup.mjs';

const [program, ...programArguments] = process.argv.slice(2);

/** Whether the words after `npm run cluster --` are an upgrade to the newest build. */
function bringsBuild(words) {
  const { positionals, values } = parseArgs({
    args: words,
    strict: false,
    allowPositionals: true,
    options: { data: { type: 'string' }, gone: { type: 'string' } },
  });
  return positionals[0] === 'upgrade' && values.back === undefined;
}

await orRefuse(async () => {
  const file = path.join(root, 'dist', 'apps', `${program}.js`);
  // Commands to a running cluster answer at once and leave its packages alone, except the one that brings it a new build.
  const isForRunning = program === 'cluster/cli' && !bringsBuild(programArguments) && existsSync(file) && existsSync(pinnedNode);
  if (!isForRunning) {
    await setUp();
    await buildIfChanged();
  }
  const cache = environment.TRIPTYCH_CACHE && { TRIPTYCH_CACHE: cacheDirectory(environment) };
  runProgram(pinnedNode, [file, ...programArguments], { ...environment, ...cache });
});
