import { plainOutput } from '@app/terminal';
import path from 'node:path';
import { runCommand } from '../program.js';

/**
 * Runs a command on the local cluster in `dataDirectory`, and passes each line of its output to `print` as it appears.
 * @throws Error with the command's message, unless it exits with 0
 */
export async function runOn(
  dataDirectory: string,
  args: readonly string[],
  print: (line: string) => void = () => {},
  build: string = path.resolve('dist'),
): Promise<0> {
  const errors: string[] = [];
  const output = { ...plainOutput(print), warn: (line: string) => void errors.push(line.replace(/^triptych: /, '')) };
  const code = await runCommand([...args, '--data', dataDirectory], { environment: {}, output, build });
  if (code !== 0) throw new Error(errors.join('\n') || `exit code ${code}`);
  return code;
}
