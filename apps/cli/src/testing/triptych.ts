import path from 'node:path';
import type { Environment } from '@app/environment';
import { plainOutput } from '@app/terminal';
import { runCommand } from '../program.js';

/** Runs a command in this process. `lines` is its standard output, and `errors` its standard error. */
export async function triptych(args: readonly string[], environment: Environment = {}, build: string = path.resolve('dist')) {
  const lines: string[] = [];
  const errors: string[] = [];
  const output = { ...plainOutput((line) => lines.push(line)), warn: (line: string) => void errors.push(line) };
  const code = await runCommand(args, { environment, output, build });
  return { code, lines, errors };
}
