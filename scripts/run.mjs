/** `node scripts/run.mjs GROUP/NAME [arguments]` builds and runs a development program: the simulator, the bench or an example. */
import path from 'node:path';
import { ensureBuilt } from './build.mjs';
import { runProgram } from './run-program.mjs';
import { reportSetupErrors } from './setup-error.mjs';
import { environment, pinnedNode, root } from './setup.mjs';

const [program, ...args] = process.argv.slice(2);
const [group] = program.split('/');

await reportSetupErrors(async () => {
  await ensureBuilt(group === 'bench' ? undefined : [group]);
  runProgram(pinnedNode, [path.join(root, 'dist/apps', `${program}.js`), ...args], environment);
});
