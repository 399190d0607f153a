import { existsSync } from 'node:fs';
import path from 'node:path';
import { CommandError } from '@app/terminal';

/**
 * A local cluster runs on a copy of the programs, which finds its packages through a link to node_modules.
 * @throws CommandError if Yarn runs this program without that folder, or has installed the project's packages without it
 */
export function requireNodeModules(project?: string): void {
  if (process.versions['pnp'] === undefined && (project === undefined || !existsSync(path.join(project, '.pnp.cjs')))) return;
  throw new CommandError(
    "a local cluster needs a node_modules folder, which Yarn's Plug'n'Play does not create: run `yarn config set nodeLinker node-modules`, and then `yarn install`",
  );
}
