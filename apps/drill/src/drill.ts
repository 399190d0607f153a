/** Runs one drill: load and faults side by side, then recovery and reading every list back. Returns the evidence for the judge. */
import { unlessAborted } from '@app/runtime';
import { FaultInjector } from './faults/fault-injector.js';
import type { UndoList } from './faults/undo-list.js';
import type { GeneratorProcess } from './generator-process.js';
import { divergentLists } from './judge/divergence.js';
import type { Evidence } from './judge/evidence.js';
import type { ListsByGateway } from './load/generator-calls.js';
import type { LoadPlan } from './load/load-plan.js';
import { machineClock as clock } from './load/machine-clock.js';
import { allUsers } from './load/population.js';
import type { DrillScript } from './script/drill-script.js';
import { sleepUntil } from './sleep-until.js';
import type { ClusterTarget } from './target/cluster-target.js';
import { copiesOf, type ListCopies } from './target/list-copies.js';
import { difference, volumesOf } from './target/volumes.js';

export interface DrillPorts {
  readonly script: DrillScript;
  readonly plan: LoadPlan;
  readonly zones: readonly string[];
  readonly generator: GeneratorProcess;
  /** Null when only gateway URLs are known: then nothing can be harmed. */
  readonly cluster: ClusterTarget | null;
  readonly undoList: UndoList;
  readonly peakPerS: number | null;
  readonly log: (line: string) => void;
  /** Aborted when the user interrupts the drill. */
  readonly signal: AbortSignal;
}

const CONVERGE_WITHIN_MS = 45_000;
const CONVERGE_POLL_MS = 500;
const COMPARED_MAX = 1_000;

/** @throws the reason of `signal`. Faults may then still be in place; no call to the cluster is under way any more */
export async function runDrill({
  script,
  plan,
  zones,
  generator,
  cluster,
  undoList,
  peakPerS,
  log,
  signal,
}: DrillPorts): Promise<Evidence> {
  const status = cluster === null ? null : await cluster.status();
  const stores = status?.processes.filter(({ role }) => role === 'store') ?? [];
  const compared = allUsers(plan).slice(0, COMPARED_MAX);
  const copiesNow = (): Promise<ListCopies[]> => (cluster === null ? Promise.resolve([]) : copiesOf(cluster, stores, compared));
  const { lists: count, films } = await unlessAborted(generator.prepare(plan), signal);
  log(`filled ${count} lists with ${films} films`);
  const copiesBefore = await copiesNow();
  const volumesBefore = cluster === null ? null : await volumesOf(cluster);
  const injector = cluster === null || status === null ? null : new FaultInjector(cluster, status, undoList, log, signal);
  let harmed: Promise<void> = Promise.resolve();
  try {
    const running = generator.run();
    if (injector !== null) harmed = carryOutScript(script, injector, signal);
    const [run] = await unlessAborted(Promise.all([running, harmed]), signal);
    const notUndone = [...(injector?.notRecovered ?? []), ...(await undoList.undoAll())];
    log('all faults undone: reading every list back through every zone');
    const volumes = cluster === null || volumesBefore === null ? null : difference(volumesBefore, await volumesOf(cluster));
    const readBack = await unlessAborted(generator.readLists('QUORUM'), signal);
    const settled = await converged(copiesBefore, () => generator.readLists('ONE'), copiesNow, signal);
    return {
      script,
      plan,
      zones,
      nodes: stores.map(({ name }) => name).filter((name) => copiesBefore.some(({ digests }) => digests.has(name))),
      run,
      history: await generator.history(),
      spans: injector?.spans ?? [],
      absences: injector?.absences ?? [],
      readBack,
      copiesBefore,
      ...settled,
      notUndone,
      lapsed: injector?.lapsed ?? [],
      volumes,
      peakPerS,
    };
  } finally {
    injector?.close();
    // A call still under way at the supervisor could bring a fault back after it was undone.
    await harmed.catch(() => {});
  }
}

/** Runs each step at its time, independently of the others. Settles when all are undone; a step that cannot begin aborts them all. */
async function carryOutScript({ steps }: DrillScript, injector: FaultInjector, signal: AbortSignal): Promise<void> {
  const startMs = clock.monotonicMs();
  const failure = new AbortController();
  const stopped = AbortSignal.any([signal, failure.signal]);
  await Promise.allSettled(
    steps.map(async ({ atS, forS, fault }) => {
      try {
        await sleepUntil(startMs + 1_000 * atS, stopped);
        const activeFault = await injector.begin(fault);
        await sleepUntil(startMs + 1_000 * (atS + forS), stopped);
        await injector.end(activeFault);
      } catch (error) {
        failure.abort(error);
      }
    }),
  );
  failure.signal.throwIfAborted();
}

async function converged(
  copiesBefore: readonly ListCopies[],
  read: () => Promise<readonly ListsByGateway[]>,
  copiesNow: () => Promise<readonly ListCopies[]>,
  signal: AbortSignal,
): Promise<Pick<Evidence, 'lists' | 'copies' | 'convergedAfterMs'>> {
  const startMs = clock.monotonicMs();
  for (;;) {
    const [lists, copies] = await unlessAborted(Promise.all([read(), copiesNow()]), signal);
    const tookMs = clock.monotonicMs() - startMs;
    if (divergentLists({ lists, copies, copiesBefore }).size === 0) return { lists, copies, convergedAfterMs: tookMs };
    if (tookMs > CONVERGE_WITHIN_MS) return { lists, copies, convergedAfterMs: null };
    await sleepUntil(clock.monotonicMs() + CONVERGE_POLL_MS, signal);
  }
}
