/** Writes a plan to each provider, and waits until the name servers have it. */
import { isDeepStrictEqual } from 'node:util';
import { retried, waitUntil } from '@app/runtime';
import { CommandError, type Output } from '@app/terminal';
import type { Clock } from '@app/time';
import { type Change, DnsError } from './dns-provider.js';
import { type Plan, type Step, unsafeReason } from './routing-plan.js';

export interface Waiting {
  readonly clock: Clock;
  readonly output: Output;
  /** The timeout for each wait. */
  readonly timeoutMs: number;
}

const POLL_MS = 1_000;
const ATTEMPTS = 3;

/**
 * Polls until `pending` returns null instead of a description of what is missing.
 * @throws CommandError with that description after the timeout
 */
export function waitForStep(
  label: string,
  { clock, output, timeoutMs }: Waiting,
  pending: () => Promise<string | null>,
): Promise<null> {
  return waitUntil(pending, {
    intervalMs: POLL_MS,
    timeoutMs,
    clock,
    progress: output.progress({ label }),
    onTimeout: (detail) => {
      throw new CommandError(`timed out ${label}: ${detail}`);
    },
  });
}

/**
 * @returns whether every provider has the change. A failed provider is reported, and does not stop the others.
 * @throws CommandError if the plan is unsafe or out of date, no provider accepts it, or a name server keeps the old records
 */
export async function applyPlan(name: string, plan: Plan, waiting: Waiting): Promise<boolean> {
  const { print, warn } = waiting.output;
  const unsafe = unsafeReason(plan);
  if (unsafe !== null) throw new CommandError(`DNS was not changed: ${unsafe}`);
  const changes: Change[] = [];
  for (const step of plan.steps) {
    try {
      changes.push(await write(name, step));
      print(`${step.provider.label} has generation ${step.after.generation}`);
    } catch (error) {
      if (!(error instanceof DnsError)) throw error;
      const message = `${step.provider.label}: ${error.message}${error.reason === 'uncertain' ? '; the change may have been applied' : ''}`;
      // After a conflict, another operator may be draining the region that this plan relies on.
      if (error.reason === 'conflict' || (changes.length === 0 && step === plan.steps.at(-1))) throw new CommandError(message);
      warn(message);
    }
  }
  let silent: string[] = [];
  await waitForStep('waiting for the name servers', waiting, async () => {
    const servers = (await Promise.all(changes.map((change) => change.servers()))).flat();
    const named = (wanted: string): string[] => servers.filter(({ state }) => state === wanted).map(({ server }) => server);
    // An unreachable server may be in the drained region, and cannot serve stale addresses.
    silent = servers.flatMap(({ server, state, cause }) => (state === 'silent' ? `${server}: ${cause ?? 'no response'}` : []));
    if (named('stale').length > 0) return `the change is not served by ${named('stale').join(', ')}`;
    return silent.length === servers.length ? `the change was written, but is not confirmed by ${silent.join('; ')}` : null;
  });
  print(
    silent.length === 0 ? 'all name servers serve the change' : `the name servers serve the change, except ${silent.join('; ')}`,
  );
  return changes.length === plan.steps.length && plan.failures.length === 0;
}

/** After a lost response, reads before it retries. If the change was applied, rewriting it yields a `Change` to poll. */
function write(name: string, { provider, before, after }: Step): Promise<Change> {
  let expected = before;
  const isTemporary = async (error: Error): Promise<boolean> => {
    if (!(error instanceof DnsError)) return false;
    // A conflict may be with an earlier attempt of the same change.
    const isApplied = isDeepStrictEqual(await provider.read(name).catch(() => null), after);
    if (isApplied) expected = after;
    return isApplied || error.reason === 'uncertain';
  };
  return retried(() => provider.replace(name, expected, after), { intervalMs: 0, attemptsMax: ATTEMPTS, isTemporary });
}
