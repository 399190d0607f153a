/** Runs one trial on a real cluster. Each trial has new users, because lists that grew in one trial would slow the next. */
import { unlessAborted } from '@app/runtime';
import { CommandError } from '@app/terminal';
import { FillFailed } from '../load/generator-calls.js';
import { addTestUsers } from '../clean-up.js';
import type { DrillOptions } from '../drill-options.js';
import { type DrillPorts, inPhase } from '../drill-ports.js';
import { ErrorRateLimit } from '../error-rate-limit.js';
import { startGenerator } from '../generator-process.js';
import type { Goal } from '../judge/slo.js';
import type { LoadPlan } from '../load/load-plan.js';
import { machineClock } from '../load/machine-clock.js';
import type { Load } from '../plan-load.js';
import type { TestedCluster } from '../target/tested-cluster.js';
import { CAPACITY, extensionNotice, judgeTrial, type Trial, trialDurationS } from './trial.js';
import { type LostZone, namesZone } from './zone-loss.js';

const WARM_UP_S = 2;

export interface TrialSetting {
  readonly tested: TestedCluster;
  readonly load: Load;
  readonly goals: readonly Goal[];
  readonly options: Pick<DrillOptions, 'maxErrorRate'> & { readonly duration: number };
}

/**
 * @param lost a zone that gets no requests, so that the other zones serve all of the load
 * @throws CommandError if the lost zone served requests, or the reason of `signal`
 */
export async function runTrial(
  ratePerS: number,
  lost: LostZone | null,
  { tested, load, goals, options }: TrialSetting,
  ports: DrillPorts,
): Promise<Trial> {
  const { build, output, signal } = ports;
  const durationS = WARM_UP_S + trialDurationS(ratePerS, goals, options.duration);
  const notice = extensionNotice(ratePerS, goals, options.duration);
  if (notice !== null) output.print(`      ${notice}`);
  const zones = tested.zones.filter((zone) => zone !== lost?.zone);
  const { setUpPerS } = load.plan;
  const ofTrial = {
    ...load.plan,
    ratePerS,
    durationMs: 1_000 * durationS,
    gateways: zones.map((zone) => tested.gateways[tested.zones.indexOf(zone)]!),
    // The few linearizable lists would reach their own limit long before the cluster does.
    hasLinearizable: false,
    ...(setUpPerS !== undefined && { setUpPerS: Math.max(setUpPerS, ratePerS / 2) }),
  };
  const plan: LoadPlan = { ...ofTrial, userPrefix: addTestUsers(tested, ofTrial, ports) };
  const phase = <T>(label: string, work: Promise<T>): Promise<T> => inPhase(output, label, unlessAborted(work, signal));
  const generator = startGenerator(build, tested.access);
  try {
    const unfilled = await phase('filling lists', generator.prepare(plan)).then(
      () => null,
      (error: unknown) => {
        if (!(error instanceof FillFailed)) throw error;
        return error.message.trim();
      },
    );
    if (unfilled !== null)
      return { ratePerS, result: 'stopped', reason: `the drill ${unfilled}`, guarantees: 'not checked', goals: [], figures: {} };
    const limit = new ErrorRateLimit({ kind: tested.kind, zones }, options, plan.patience.giveUpMs);
    generator.onLive((figures) => limit.add(figures, null, machineClock.monotonicMs()));
    limit.signal.addEventListener('abort', () => {
      // Real users' requests are failing too, so the undo does not wait for the trial to end.
      for (const ending of [generator.stop(), lost?.restore()]) ending?.catch(() => {});
    });
    const run = await phase(`sending ${ratePerS} requests per second`, generator.run());
    if (limit.signal.aborted) await lost?.restore();
    else if (lost !== null && run.claims.some((claim) => namesZone(claim, lost.zone)))
      throw new CommandError(
        `${lost.zone} served requests again before the search had ended: use a fault that lasts until its undo`,
      );
    const readBack = await phase('reading every list', generator.readLists('QUORUM'));
    const evidence = {
      script: { name: CAPACITY, about: '', warmUpS: WARM_UP_S, durationS, steps: [] },
      plan,
      zones,
      run,
      readBack,
      checks: await unlessAborted(generator.checks(), signal),
      history: await generator.history(),
      ...(limit.signal.aborted && { stopReason: String(limit.signal.reason) }),
    };
    return judgeTrial({ ...WITHOUT_FAULT_OR_REPLICAS, ...evidence }, goals);
  } finally {
    generator.end();
  }
}

const WITHOUT_FAULT_OR_REPLICAS = {
  spans: [],
  absences: [],
  notUndone: [],
  lapsed: [],
  nodes: [],
  lists: [],
  copiesBefore: [],
  copies: [],
  convergedAfterMs: null,
  volumes: null,
  peakPerS: null,
};
