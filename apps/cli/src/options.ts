/** Options that mean the same in every command that has them. */
import { type Command, Option, type OptionValues } from '@commander-js/extra-typings';
import { type ClusterChoice, type ClusterConnection, openCluster } from '@app/cluster-admin';
import { ID_PATTERN } from '@app/contracts';
import { UsageError } from '@app/terminal';
import type { Context } from './context.js';

export const dataOption = () =>
  new Option('--data <dir>', 'data directory of a local cluster (default: TRIPTYCH_DATA, or .triptych)');

export const jsonOption = () => new Option('--json', 'print the result as JSON');

/** Parses the value of `--user`. */
export function readUser(text: string): string {
  if (ID_PATTERN.test(text)) return text;
  throw new UsageError(`--user is ${JSON.stringify(text)}: expected 1 to 128 characters of A-Z a-z 0-9 . _ ~ -`);
}

/** Prints `result` as JSON if `--json` was given, and as `lines` otherwise. */
export function report({ output }: Context, json: boolean | undefined, result: unknown, lines: readonly string[]): void {
  for (const line of json ? [JSON.stringify(result, null, 2)] : lines) output.print(line);
}

/** Adds the options that select the cluster. */
export const withClusterOptions = <Args extends unknown[], Options extends OptionValues, Global extends OptionValues>(
  command: Command<Args, Options, Global>,
) =>
  command
    .option('--data <dir>', 'data directory of a local cluster or of a host (default: TRIPTYCH_DATA, or .triptych)')
    .addOption(
      new Option('--context <name>', 'the cluster to operate (default: TRIPTYCH_CONTEXT, or the current context)').conflicts(
        'data',
      ),
    );

/**
 * Connects to the selected cluster. If the current context is used by default, prints its name, because the user can easily
 * overlook which context is current.
 * @throws CommandError with the reason
 */
export async function connect(
  { data, context: name }: Pick<ClusterChoice, 'data' | 'context'>,
  { environment, output }: Pick<Context, 'environment' | 'output'>,
  { wire = false }: Pick<ClusterChoice, 'wire'> = {},
): Promise<ClusterConnection> {
  const cluster = await openCluster({ data, context: name, wire }, environment);
  const { origin } = cluster;
  if (origin.kind === 'context' && name === undefined && !environment['TRIPTYCH_CONTEXT']) output.warn(`context ${origin.name}`);
  return cluster;
}
