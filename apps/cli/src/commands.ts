/** The table of commands. Help, shell completion and docs/reference/cli.md are generated from it. */
import type { CommandUnknownOpts } from '@commander-js/extra-typings';
import { certificates } from './commands/certificates.js';
import { completion } from './commands/completion.js';
import { generate } from './commands/new.js';
import { gateway, node, store } from './commands/processes.js';
import type { Context } from './context.js';

type CommandFactory = (context: Context) => CommandUnknownOpts;

/** By the heading under which the help lists them. */
export const COMMANDS: Readonly<Record<string, readonly CommandFactory[]>> = {
  'Local cluster': [],

  'Production deployment': [gateway, store, certificates],

  'Backup and restore': [],

  'Import and migration': [],

  'Testing and development': [generate, node, completion],
};
