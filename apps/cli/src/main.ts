import path from 'node:path';
import { disableFastApiCalls, tuneV8 } from '@app/runtime';
import { streamOutput } from '@app/terminal';
import { systemClock } from '@app/time';
import { lowerPriority } from './lower-priority.js';
import { runCommand } from './program.js';

disableFastApiCalls();

// Ignore write errors, because the reader of a pipe may have exited, as with `| head`. A command that must not lose output, such
// as `export`, adds its own listener.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});

// A drill shares the cores with its cluster.
if (process.argv[2] === 'drill') tuneV8();

// If the launcher is killed, a drill must not continue its fault unattended. The channel must not keep the command running.
if (process.argv[2] === 'drill') {
  process.once('disconnect', () => process.kill(process.pid, 'SIGTERM'));
  process.channel?.unref();
}

process.exitCode = await runCommand(process.argv.slice(2), {
  environment: process.env,
  output: streamOutput(process.stdout, process.stderr, systemClock),
  // This file is built to apps/cli/main.js.
  build: path.join(import.meta.dirname, '../..'),
  lowerPriority,
  failOnOutputError: (message) =>
    process.stdout.on('error', (error) => {
      process.stderr.write(`triptych: ${message}: ${error.message}\n`);
      process.exit(1);
    }),
});

// A failed connection can leave timers behind, for example in the Cassandra driver. Force an exit, so that these timers do not
// keep a failed command running. An application's module can leave timers and connections behind too.
const hasRunModule = process.argv.some((word) => word.startsWith('--declaration'));
if (process.exitCode !== 0 || hasRunModule) setTimeout(() => process.exit(), 1_000).unref();
