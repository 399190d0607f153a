/** `triptych backup` and `triptych restore`, for clusters on several machines. */
import { constants, setPriority } from 'node:os';
import path from 'node:path';
import { ConfigurationError } from '@app/environment';
import { releaseIn } from '@app/runtime';
import { runMachinesCommand } from '@app/backup';
import { CommandError } from '@app/terminal';

/** This file is apps/cluster/machines.js of a build. */
const build = path.join(import.meta.dirname, '../..');

// A store node may run on the same machine, and requests come first.
setPriority(constants.priority.PRIORITY_LOW);

try {
  process.exitCode = await runMachinesCommand(process.argv.slice(2), process.env, releaseIn(build), (line) => console.log(line));
} catch (error) {
  if (!(error instanceof CommandError)) throw error;
  console.error(`triptych: ${error.message}`);
  process.exitCode = 1;
}
