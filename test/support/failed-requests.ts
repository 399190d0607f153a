/**
 * Judges and counts failed requests. A test that claims availability fails on any of them, unless the machine was measured to
 * stall at the time (stall-witness.ts).
 */
import { StallWitness, type Period } from './stall-witness.js';

export interface FailedRequest extends Period {
  readonly what: string;
}

/** The effects of a stall last this much longer, because a circuit that it has opened stays open for a second. */
const AFTERMATH_MS = 1_000;
/** A brief stall can fail one attempt, but stalls must cover half of a longer outage. */
const ATTEMPT_MAX_MS = 4_000;
const FAILURES_SHOWN = 10;
const EXCUSED_MAX = 5;

const noCounts = () => ({ repeats: 0, failovers: 0, excused: 0, claims: 0 });

/** What has happened since the last `takeSummary`. */
export const counts = noCounts();

let started: Promise<StallWitness> | undefined;

/** Returns the witness of this worker. watch-requests.ts starts it before the first test. */
export const workersWitness = (): Promise<StallWitness> => (started ??= StallWitness.start());

const describe = ({ fromMs, toMs, what }: FailedRequest): string =>
  `${new Date(fromMs).toISOString()}, after ${Math.round(toMs - fromMs)} ms: ${what}`;

/** @throws Error listing the failures that overlap no stall of the machine */
export async function expectNoFailures(failures: readonly FailedRequest[]): Promise<void> {
  counts.claims++;
  const unexcused: string[] = [];
  for (const { fromMs, toMs, what } of failures) {
    const stalls = await (await workersWitness()).stallsIn({ fromMs: fromMs - AFTERMATH_MS, toMs });
    const durationMs = toMs - fromMs;
    const unexplainedMs = durationMs - excusedMsOf(stalls, { fromMs, toMs });
    if (stalls.length > 0 && unexplainedMs <= Math.max(ATTEMPT_MAX_MS, durationMs / 2)) {
      if (counts.excused++ < FAILURES_SHOWN) console.log(`excused by a stall (${stalls[0]!.cause}): ${what}`);
    } else unexcused.push(describe({ fromMs, toMs, what }));
  }
  if (unexcused.length === 0) return;
  const heading = `${unexcused.length} of ${failures.length} failed requests overlap no stall of the machine:`;
  throw new Error([heading, ...unexcused.slice(0, FAILURES_SHOWN)].join('\n'));
}

/** For tests that start many processes. The machine then stalls most of the time, which would excuse any outage. */
export async function expectServed(failures: readonly FailedRequest[]): Promise<void> {
  await expectNoFailures(failures);
  if (failures.length <= EXCUSED_MAX) return;
  const heading = `${failures.length} requests failed during stalls of the machine:`;
  throw new Error([heading, ...failures.slice(0, FAILURES_SHOWN).map(describe)].join('\n'));
}

/** Describes and resets the counts. Returns null if no request was repeated, and no availability was claimed. */
export function takeSummary(): string | null {
  const { repeats, failovers, excused, claims } = counts;
  Object.assign(counts, noCounts());
  if (repeats + failovers + claims === 0) return null;
  return `failed requests: ${excused} excused by a stall, ${failovers} failovers of devices, ${repeats} repeats of patient requests`;
}

/** Returns how many ms of a period would excuse a failure, which tells how much a test could not see. */
export function excusedMsOf(stalls: readonly Period[], { fromMs, toMs }: Period): number {
  let [totalMs, reachedMs] = [0, fromMs];
  for (const stall of stalls.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const endMs = Math.min(toMs, stall.toMs + AFTERMATH_MS);
    totalMs += Math.max(0, endMs - Math.max(reachedMs, stall.fromMs));
    reachedMs = Math.max(reachedMs, endMs);
  }
  return totalMs;
}
