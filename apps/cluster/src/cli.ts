/** `npm run cluster -- COMMAND` */
import { constants, setPriority } from 'node:os';
import path from 'node:path';
import { ConfigurationError } from '@app/environment';
import { CommandError } from '@app/terminal';
import { runCommand } from './cluster-command.js';

/** This file is apps/cluster/cli.js of a build. */
const build = path.join(import.meta.dirname, '../..');

// It shares the machine with the store nodes, and requests come first.
if (process.argv[2] === 'backup') setPriority(constants.priority.PRIORITY_LOW);

// console.log ignores errors such as a full disk or a closed pipe, so an incomplete export would appear to have succeeded.
if (process.argv.includes('export')) {
  process.stdout.on('error', (error) => {
    console.error(`triptych: the export is incomplete: ${error.message}`);
    process.exit(1);
  });
}

try {
  process.exitCode = await runCommand(process.argv.slice(2), process.env, (line) => console.log(line), build);
} catch (error) {
  if (!(error instanceof CommandError)) throw error;
  console.error(`triptych: ${error.message}`);
  process.exitCode = 1;
}
