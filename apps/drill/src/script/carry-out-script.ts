import { sleep } from '@app/runtime';
import type { FaultInjector } from '../faults/fault-injector.js';
import type { FaultWatch } from '../faults/fault-watch.js';
import { machineClock as clock } from '../load/machine-clock.js';
import type { DrillScript, Fault, Step } from './drill-script.js';

/**
 * Runs each step on its own schedule, and resolves when all are undone. If a step fails to start, all steps are aborted.
 * @param early ends the active steps at once, and skips the remaining ones
 * @param watch starts to watch a fault that is about to begin
 */
export async function carryOutScript(
  { steps }: DrillScript,
  injector: FaultInjector,
  signal: AbortSignal,
  early: AbortSignal,
  watch: (fault: Fault) => Promise<FaultWatch>,
  tracePrefix?: string,
): Promise<void> {
  const startMs = clock.monotonicMs();
  const failure = new AbortController();
  const stopped = AbortSignal.any([signal, failure.signal]);
  const sleepUntil = (untilS: number): Promise<void> =>
    sleep(startMs + 1_000 * untilS - clock.monotonicMs(), { signal: AbortSignal.any([stopped, early]) }).catch(() =>
      stopped.throwIfAborted(),
    );
  const carryOut = async ({ atS, forS, fault }: Step, earlier: readonly Promise<void>[]): Promise<void> => {
    await sleepUntil(atS);
    await Promise.all(earlier);
    if (!early.aborted) await injector.untilSafeToBegin();
    if (early.aborted) return;
    const watching = await watch(fault);
    try {
      stopped.throwIfAborted();
      if (early.aborted) return;
      const activeFault = await injector.begin(fault, tracePrefix, early);
      activeFault.span.sightings = watching.sightings;
      await sleepUntil(atS + forS);
      await injector.end(activeFault);
    } finally {
      await watching.finish();
    }
  };
  const scheduled: { readonly step: Step; readonly ended: Promise<void> }[] = [];
  for (const step of steps.toSorted((a, b) => a.atS - b.atS)) {
    const earlier = scheduled.filter((other) => mustEndBefore(other.step, step)).map(({ ended }) => ended);
    scheduled.push({ step, ended: carryOut(step, earlier).catch((error: unknown) => failure.abort(error)) });
  }
  await Promise.all(scheduled.map(({ ended }) => ended));
  failure.signal.throwIfAborted();
}

/** With timers alone, a slow command or back-to-back steps could take down two zones of a production deployment at once. */
const mustEndBefore = ({ atS, forS, fault }: Step, next: Step): boolean =>
  (fault.kind === 'exec' || fault.kind === 'external') && Math.round(1_000 * (atS + forS)) <= Math.round(1_000 * next.atS);
