import { constants, setPriority } from 'node:os';
import path from 'node:path';
import { streamOutput } from '@app/terminal';
import { systemClock } from '@app/time';
import { runCommand } from './program.js';

// The reader may be gone, as after `| head`. A command that must not lose output, such as `export`, adds its own listener.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});

process.exitCode = await runCommand(process.argv.slice(2), {
  environment: process.env,
  output: streamOutput(process.stdout, process.stderr, systemClock),
  // This file is built to apps/cli/main.js.
  build: path.join(import.meta.dirname, '../..'),
  lowerPriority: () => setPriority(constants.priority.PRIORITY_LOW),
  failOnOutputError: (message) =>
    process.stdout.on('error', (error) => {
      process.stderr.write(`triptych: ${message}: ${error.message}\n`);
      process.exit(1);
    }),
});

// A failed connection can leave timers behind, as the Cassandra driver does, which would keep a failed command running.
if (process.exitCode !== 0) setTimeout(() => process.exit(), 1_000).unref();
