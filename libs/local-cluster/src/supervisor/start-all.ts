/** Starts the processes of a cluster, each after those that it depends on, and says what it waits for. */
import { unlessAborted } from '@app/runtime';
import { START_ORDER, type StoreNodes } from '@app/cluster-admin';
import { Readiness } from './readiness.js';
import type { SupervisedProcess } from './supervised-process.js';

export interface ClusterStart {
  readonly children: readonly SupervisedProcess[];
  readonly nodes: StoreNodes;
  /** For a process to listen, and for a gateway to make progress. */
  readonly timeoutMs: number;
  readonly progressIntervalMs: number;
  /** Runs when the store nodes listen, before the gateways start. It reports its own progress. */
  readonly beforeGateways: () => Promise<void>;
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
}

/** Settles once every gateway is ready. @throws CommandError if one takes too long; the signal's reason when that is aborted */
export async function startAll({
  children,
  nodes,
  timeoutMs,
  progressIntervalMs,
  beforeGateways,
  say,
  signal,
}: ClusterStart): Promise<void> {
  const beganMs = performance.now();
  const readiness = new Readiness(nodes);
  let hasEnded = false;
  const report = async (): Promise<void> => {
    const late = children.filter(({ state }) => state === 'starting').map(({ plan }) => plan.name);
    const waitingFor = late.length > 0 ? late.join(', ') : await readiness.obstacle();
    const seconds = Math.round((performance.now() - beganMs) / 1000);
    if (!hasEnded) say(`starting (${seconds} s): waiting for ${waitingFor}`);
  };
  let isQuiet = false;
  const progress = setInterval(() => void (isQuiet || report()), progressIntervalMs);
  try {
    for (const role of START_ORDER) {
      if (role === 'gateway') {
        isQuiet = true;
        await unlessAborted(beforeGateways(), signal);
        isQuiet = false;
      }
      signal.throwIfAborted();
      const next = children.filter(({ plan }) => plan.role === role);
      await unlessAborted(Promise.all(next.map((child) => child.start(timeoutMs))), signal);
    }
    const gateways = children.filter(({ plan }) => plan.role === 'gateway');
    await Promise.all(gateways.map(({ plan }) => readiness.until(plan, timeoutMs, signal)));
  } finally {
    hasEnded = true;
    clearInterval(progress);
  }
}
