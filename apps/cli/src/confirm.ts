/** The rule for every destructive command: it names its cluster and its effect, and only then asks for confirmation. */
import { createInterface } from 'node:readline/promises';
import { Option } from '@commander-js/extra-typings';
import { type ClusterChoice, describeChoice } from '@app/cluster-admin';
import { CommandError, UsageError } from '@app/terminal';
import type { Context } from './context.js';

export interface ConfirmedChoice extends Pick<ClusterChoice, 'data' | 'context'> {
  readonly yes?: boolean | undefined;
  readonly dryRun?: boolean | undefined;
}

/**
 * Whether a command continues without `--yes` if it has no terminal to ask on. The current context does not count as naming the
 * cluster, because `context use` would redirect a script. `always` is for changes that delete no items.
 */
export type Unattended = 'never' | 'if the cluster is named' | 'always';

export const yesOption = () => new Option('--yes', 'do not ask for confirmation');

/**
 * Contacts no cluster, and does nothing for a dry run.
 * @param effect completes the sentence "This command ...", without the final period
 * @throws UsageError if `--yes` is needed; CommandError if the user declines
 */
export async function confirm(
  { environment, output }: Pick<Context, 'environment' | 'output'>,
  choice: ConfirmedChoice,
  effect: string,
  unattended: Unattended = 'never',
): Promise<void> {
  if (choice.dryRun) return;
  const { text, currentContext } = describeChoice(choice, environment);
  output.warn(`Target: ${text}`);
  output.warn(`This command ${effect}.`);
  if (choice.yes) return;
  if (!process.stdin.isTTY) {
    if (unattended === 'never') throw new UsageError('nothing was changed: confirm with --yes');
    if (unattended === 'always' || currentContext === null) return;
    throw new UsageError(`nothing was changed: confirm with --yes, or name the cluster with --context ${currentContext}`);
  }
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  const answer = await terminal.question('Type yes to continue: ').catch(() => '');
  terminal.close();
  if (answer.trim().toLowerCase() !== 'yes') throw new CommandError('nothing was changed');
  if (describeChoice(choice, environment).text !== text)
    throw new CommandError('nothing was changed, because another cluster was selected while the command waited');
}
