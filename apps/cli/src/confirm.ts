import { createInterface } from 'node:readline/promises';
import { CommandError, UsageError } from '@app/terminal';

export interface Confirmation {
  readonly question: string;
  /** Says why confirmation is needed, if there is no terminal to ask on. */
  readonly risk: string;
  /** The error if the user declines. */
  readonly declined: string;
}

/**
 * Asks the user to type yes. Call it unless `--yes` is given.
 * @throws UsageError without a terminal; CommandError if the user declines
 */
export async function confirm({ question, risk, declined }: Confirmation): Promise<void> {
  if (!process.stdin.isTTY) throw new UsageError(`${risk}: confirm with --yes`);
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  const answer = await terminal.question(`${question} Type yes to continue: `).catch(() => '');
  terminal.close();
  if (answer.trim().toLowerCase() !== 'yes') throw new CommandError(declined);
}
