/**
 * Compiles a project in watch mode with its own Nest CLI, so that its builder, plugins and assets apply. After each successful
 * compilation, `nest start --watch` runs its `--exec` command with the path of the program. Here that command only prints the
 * path.
 */
import { existsSync } from 'node:fs';
import { findPackageJSON } from 'node:module';
import path from 'node:path';
import { CommandError, shellQuoted } from '@app/terminal';
import { requireNodeModules } from '../require-node-modules.js';
import type { ProjectTools } from './project-tools.js';

const COMPILED = /^--enable-source-maps (.+?)(?:\.js)?$/;
const ECHO_EXITED = 'The application exited with code 0';

export interface Builds {
  /** Waits for the next new build, and resolves with the path of its program. Rejects with a CommandError if the compiler exits. */
  readonly next: () => Promise<string>;
  /** Returns whether a build has finished since `next` last resolved. */
  readonly isOutdated: () => boolean;
}

/**
 * Starts the compiler.
 * @throws CommandError if the directory is not a Nest project with its packages installed
 */
export function watchProject(tools: ProjectTools, print: (line: string) => void): Builds {
  let isOutdated = false;
  let build = Promise.withResolvers<string>();
  const command = `node ${shellQuoted(nestCliOf(tools.directory))} start --watch --preserveWatchOutput --exec echo`;
  const exit = tools.run(command, (line) => {
    const program = COMPILED.exec(line)?.[1];
    isOutdated ||= program !== undefined;
    if (program !== undefined) build.resolve(path.resolve(tools.directory, `${program}.js`));
    else if (line !== '' && !line.includes(ECHO_EXITED)) print(line);
  });
  const next = async (): Promise<string> => {
    const program = await Promise.race([
      exit.then((reason) => Promise.reject(new CommandError(`the compiler ${reason}`))),
      build.promise,
    ]);
    build = Promise.withResolvers();
    isOutdated = false;
    return program;
  };
  return { next, isOutdated: () => isOutdated };
}

function nestCliOf(directory: string): string {
  const configuration = path.join(directory, 'nest-cli.json');
  if (!existsSync(configuration))
    throw new CommandError(
      `${directory} has no nest-cli.json: run this command in a Nest project, or create one with \`triptych new app\``,
    );
  try {
    return path.join(findPackageJSON('@nestjs/cli', configuration)!, '../bin/nest.js');
  } catch (cause) {
    requireNodeModules(directory);
    throw new CommandError('@nestjs/cli is not installed in this project: run npm install', { cause });
  }
}
