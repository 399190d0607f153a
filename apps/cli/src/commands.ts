/** The table of commands. Help, shell completion and docs/reference/cli.md are generated from it. */
import type { CommandUnknownOpts } from '@commander-js/extra-typings';
import { auth } from './commands/auth.js';
import { backup } from './commands/backup.js';
import { catalog } from './commands/catalog.js';
import { certificates } from './commands/certificates.js';
import { completion } from './commands/completion.js';
import { consoleCommand } from './commands/console.js';
import { contextCommand } from './commands/context.js';
import { init, join } from './commands/host.js';
import { invite } from './commands/invite.js';
import { audit, operators } from './commands/operators.js';
import { drill } from './commands/drill.js';
import { generate } from './commands/new.js';
import { gateway, node, serve, store } from './commands/processes.js';
import { lists } from './commands/lists.js';
import { members } from './commands/members.js';
import { processCommand } from './commands/process.js';
import { settings } from './commands/settings.js';
import { dev, start } from './commands/start.js';
import { okToStop, status } from './commands/status.js';
import { tls } from './commands/tls.js';
import { token } from './commands/token.js';
import { upgrade } from './commands/upgrade.js';
import { importCommand } from './commands/import.js';
import { migrate } from './commands/migrate.js';
import { exportCommand } from './commands/export.js';
import { region } from './commands/region.js';
import { rotate } from './commands/rotate.js';
import { restore } from './commands/restore.js';
import { users } from './commands/users.js';
import type { Context } from './context.js';

type CommandFactory = (context: Context) => CommandUnknownOpts;

/** The commands, grouped by their heading in the help. */
export const COMMANDS: Readonly<Record<string, readonly CommandFactory[]>> = {
  'Local cluster': [start, processCommand, token, upgrade, tls, members, settings],

  'Production deployment': [init, join, serve, gateway, store, certificates],

  'Health of any cluster': [status, okToStop, consoleCommand],

  Regions: [region],

  Access: [invite, contextCommand, operators, audit, rotate, auth],

  'Backup and restore': [backup, restore, exportCommand],

  'Import and migration': [catalog, importCommand, lists, migrate],

  Privacy: [users],

  'Testing and development': [generate, dev, drill, node, completion],
};
