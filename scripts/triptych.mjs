#!/usr/bin/env node
/** The command of an installed package: `triptych start`. A checkout has `npm start` and so on instead, which build first (run.mjs). */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { cacheDirectory, fetchedNode } from './fetched-node.mjs';
import { writeNew } from './new.mjs';
import { orRefuse, requireSupportedNode, SetupRefused } from './refusal.mjs';
import { runProgram } from './run-program.mjs';

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));

const COMMANDS = {
  start: { program: 'cluster/main', does: 'runs a cluster on this machine until Ctrl-C' },
  cluster: { program: 'cluster/cli', does: 'controls a running cluster: status, kill, start, upgrade ...' },
  token: { program: 'cluster/cli', words: ['token'], does: 'prints a token for a cluster that was started with --auth' },
  drill: { program: 'drill/main', does: 'takes a zone away under load, and judges what happened' },
  migrate: { program: 'migrate/main', does: 'moves lists between stores while devices use them, or copies them from files' },
  certificates: {
    program: 'cli/main',
    words: ['certificates'],
    does: 'makes and renews the TLS certificates of a cluster on several machines',
  },
  store: { program: 'favorites-service/main', watchesUs: true, does: 'runs one store node, for a cluster on several machines' },
  gateway: { program: 'gateway/main', watchesUs: true, does: 'runs one gateway, for a cluster on several machines' },
  backup: { program: 'cluster/machines', words: ['backup'], does: 'backs up a cluster on several machines' },
  restore: {
    program: 'cluster/machines',
    words: ['restore'],
    does: 'restores a store node of a cluster on several machines from a backup',
  },
  new: { does: 'new endpoint NAME: writes an endpoint of your own, and its test' },
  node: { does: 'runs the Node of these programs, for example to test your endpoints: node --test endpoints/' },
};

const usage = () => `Usage: triptych COMMAND [options]
${Object.entries(COMMANDS)
  .map(([name, { does }]) => `  ${name.padEnd(14)}${does}`)
  .join('\n')}
  --version, --help

\`triptych COMMAND --help\` lists its options; ${path.join(root, 'docs', 'OPERATIONS.md')} describes everything.`;

const [command, ...words] = process.argv.slice(2);

await orRefuse(async () => {
  requireSupportedNode();
  if (command === '--version' || command === '-v')
    return console.log(JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8')).version);
  if (command === undefined || command === '--help' || command === '-h' || command === 'help') return console.log(usage());
  if (!Object.hasOwn(COMMANDS, command)) throw new SetupRefused(`there is no command ${JSON.stringify(command)}.\n${usage()}`);
  if (command === 'new') return console.log(writeNew(words, { root: process.cwd(), isClone: false }));
  const { program, words: first = [], watchesUs } = COMMANDS[command];
  const cache = cacheDirectory(process.env);
  const node = await fetchedNode(cache);
  if (command === 'node') return runProgram(node, words, process.env);
  runProgram(
    node,
    [path.join(root, 'dist', 'apps', `${program}.js`), ...first, ...words],
    {
      ...process.env,
      // Named in messages and usage texts.
      TRIPTYCH_COMMAND: 'npx triptych',
      TRIPTYCH_CACHE: cache,
      // Compiled code is shared by all processes, which saves about a third of the CPU of a start.
      NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE ?? path.join(cache, 'compiled'),
    },
    watchesUs,
  );
});
