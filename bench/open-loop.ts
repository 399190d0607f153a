/**
 * An open-loop load generator. It sends requests on a fixed schedule, without waiting for earlier responses. Latency is measured
 * from the scheduled time, so it includes the wait behind a stall (Tene, "How NOT to Measure Latency").
 */
import { Agent } from 'node:http';
import { build } from 'hdr-histogram-js';
import { type LoadOptions, type LoadResult, send } from './load.js';

/** The most requests to start in one event loop iteration when the generator is behind schedule. */
const LATE_AT_ONCE = 16;

export interface OpenLoopOptions extends Omit<LoadOptions, 'inFlight'> {
  readonly perSecond: number;
  /** Called before each request; false ends the run early. */
  readonly goesOn?: () => boolean;
  /** Called after each request, with the reason for its failure or null. */
  readonly onResponse?: (index: number, failure: string | null) => void;
}

/** Latencies are measured from each request's scheduled time. */
export type OpenLoopResult = Omit<LoadResult, 'seconds'>;

export async function runOpenLoop({
  perSecond,
  seconds,
  next,
  goesOn = () => true,
  onResponse,
  agent: given,
}: OpenLoopOptions): Promise<OpenLoopResult> {
  const latencies = build({ lowestDiscernibleValue: 1, highestTrackableValue: 60_000_000 });
  const agent = given ?? new Agent({ keepAlive: true });
  const beganMs = performance.now();
  const most = Math.round(perSecond * seconds);
  const answers: Promise<void>[] = [];
  const failures: string[] = [];
  for (let index = 0; index < most && goesOn(); index++) {
    const dueMs = beganMs + (index * 1_000) / perSecond;
    const waitMs = dueMs - performance.now();
    if (waitMs > 0) await new Promise((resolve) => setTimeout(resolve, waitMs));
    // Yield even when behind schedule, so that pending requests are sent and responses are read.
    else if (index % LATE_AT_ONCE === 0) await new Promise((resolve) => setImmediate(resolve));
    answers.push(
      send(agent, next(index)).then(({ failure }) => {
        latencies.recordValue(Math.max(1, Math.round((performance.now() - dueMs) * 1_000)));
        if (failure !== null) failures.push(failure);
        onResponse?.(index, failure);
      }),
    );
  }
  await Promise.all(answers);
  if (given === undefined) agent.destroy();
  return { requests: answers.length, failures, latencies };
}

/** Returns the 99th percentile of the latencies, in ms. */
export const p99 = ({ latencies }: OpenLoopResult): number => latencies.getValueAtPercentile(99) / 1_000;
