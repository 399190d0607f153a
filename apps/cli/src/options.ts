/** Options that mean the same in every command that has them. */
import { Option } from '@commander-js/extra-typings';
import type { Context } from './context.js';

export const dataOption = () =>
  new Option('--data <dir>', 'data directory of a local cluster (default: TRIPTYCH_DATA, or .triptych)');

export const jsonOption = () => new Option('--json', 'print the result as JSON');

/** Prints `result` as JSON if `--json` was given, and as `lines` otherwise. */
export function report({ output }: Context, json: boolean | undefined, result: unknown, lines: readonly string[]): void {
  for (const line of json ? [JSON.stringify(result, null, 2)] : lines) output.print(line);
}
