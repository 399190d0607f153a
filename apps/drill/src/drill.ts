/** Runs one drill: injects faults under load, waits for recovery, reads every list back, and returns the evidence. */
import { unlessAborted } from '@app/runtime';
import { readAlarms, requireQuiet, type Stop, watchAlarms } from './alarms.js';
import { addTestUsers } from './clean-up.js';
import { converged } from './convergence.js';
import type { DrillOptions } from './drill-options.js';
import { type DrillPorts, inPhase } from './drill-ports.js';
import { ErrorRateLimit } from './error-rate-limit.js';
import { FaultInjector, type FaultSpan } from './faults/fault-injector.js';
import { watchFault } from './faults/fault-watch.js';
import { timetableOf } from './faults/operator-faults.js';
import { tracePrefixFor } from './faults/service-fault.js';
import { startGenerator } from './generator-process.js';
import type { Evidence } from './judge/evidence.js';
import { WINDOW_MS } from './judge/windows.js';
import { liveView } from './live-view.js';
import type { RunRecord } from './load/generator-calls.js';
import type { LoadPlan } from './load/load-plan.js';
import { machineClock as clock } from './load/machine-clock.js';
import { allUsers } from './load/population.js';
import type { Load } from './plan-load.js';
import { RegionWatch } from './region-watch.js';
import { carryOutScript } from './script/carry-out-script.js';
import type { DrillScript, Fault } from './script/drill-script.js';
import { copiesOf, type ListCopies, rowKeysOf, whyNoCopies } from './target/list-copies.js';
import { repeatsWrites } from './target/repeated-writes.js';
import { requestTimeoutOf } from './target/request-timeout.js';
import type { TestedCluster } from './target/tested-cluster.js';
import { difference, volumesOf } from './target/volumes.js';
import type { Outage } from './target/zone-recovery.js';

const COMPARED_MAX = 1_000;

/** @throws the reason of `signal`. Faults may still be active at that point, but no injection is in flight. */
export async function runDrill(
  script: DrillScript,
  load: Load,
  tested: TestedCluster,
  options: Pick<DrillOptions, 'maxErrorRate' | 'alarm'>,
  ports: DrillPorts,
): Promise<Evidence> {
  const { cluster, zones, access, processes } = tested;
  const { build, output, undoList, signal } = ports;
  output.print(`\n== ${script.name}${script.about && `: ${script.about}`}`);
  const steps = script.steps.flatMap(({ atS, forS, fault }) =>
    fault.kind === 'load' ? [{ fromMs: 1_000 * atS, toMs: 1_000 * (atS + forS), factor: fault.factor }] : [],
  );
  const plan: LoadPlan = {
    ...load.plan,
    steps,
    durationMs: 1_000 * script.durationS,
    userPrefix: addTestUsers(tested, load.plan, ports),
    tracePrefix: tracePrefixFor(script),
    // Cassandra does not guarantee that an abandoned write stays without effect.
    requestTimeoutMs: tested.isCassandra ? undefined : await unlessAborted(requestTimeoutOf(cluster), signal),
  };
  let stores = processes.filter(({ role }) => role === 'store');
  const compared = allUsers(plan).slice(0, COMPARED_MAX);
  let notCompared = await whyNoCopies(cluster, stores, compared[0]!);
  const phase = <T>(label: string, work: Promise<T>): Promise<T> => inPhase(output, label, unlessAborted(work, signal));
  const generator = startGenerator(build, access);
  let injector: FaultInjector | null = null;
  let injecting: Promise<void> | null = null;
  let regionWatch: RegionWatch | undefined;
  const over = new AbortController();
  try {
    const { lists, films } = await phase('filling lists', generator.prepare(plan));
    output.print(`      filled ${lists} lists with ${films} ${plan.list === undefined ? 'films' : 'items'}`);
    const keyOf = notCompared === null && (await unlessAborted(rowKeysOf(cluster!, stores, plan.list, compared[0]!), signal));
    if (!keyOf) notCompared ??= 'the rows of the list were not found on the store nodes';
    const copiesNow = async (users: readonly string[]): Promise<ListCopies[]> =>
      keyOf ? copiesOf(cluster!, stores, keyOf, users, plan.setUpPerS) : [];
    const copiesBefore = await unlessAborted(copiesNow(compared), signal);
    const volumesBefore = cluster && (await volumesOf(cluster, processes));
    const view = liveView(script, zones, output);
    injector = new FaultInjector(cluster, processes, undoList, view.onEvent, signal, tested.outages);
    const { spans } = injector;
    regionWatch = tested.regions && new RegionWatch(tested.regions, plan, spans, generator);
    const limit = new ErrorRateLimit(tested, options, plan.patience.giveUpMs);
    generator.onLive((figures) => {
      view.onFigures(figures);
      limit.add(figures, spans, clock.monotonicMs());
    });
    const early = new AbortController();
    const stopEarly = (stop: Stop | null): void => {
      if (stop === null || early.signal.aborted) return;
      output.warn(`stopping: ${stop.reason}`);
      early.abort(stop);
      generator.stop().catch(() => {});
    };
    limit.signal.addEventListener('abort', () => stopEarly({ cause: 'errors', reason: String(limit.signal.reason) }));
    const { alarm: alarms = [] } = options;
    const ended = AbortSignal.any([signal, over.signal]);
    const alarmPorts = { ca: access.ca, warn: output.warn, signal: ended };
    await requireQuiet(alarms, alarmPorts);
    const loaded = new AbortController();
    void watchAlarms(alarms, { ...alarmPorts, signal: AbortSignal.any([ended, loaded.signal]) }).then(stopEarly);
    timetableOf(script, Date.now()).forEach(output.warn);
    const running = generator.run();
    const watch = (fault: Fault) => watchFault(fault, tested, plan.list, ended);
    injecting = carryOutScript(script, injector, ended, early.signal, watch, plan.tracePrefix);
    const [run] = await unlessAborted(Promise.all([running, injecting]), signal).finally(view.end);
    loaded.abort();
    const notUndone = [...injector.notRecovered, ...(await undoList.undoAll())];
    // The last reading may have been cut short.
    if (!early.signal.aborted) stopEarly(await unlessAborted(readAlarms(alarms, alarmPorts), signal));
    const stop = early.signal.reason as Stop | undefined;
    const leftOut = stillDown(notUndone.length > 0 ? await tested.outages() : [], spans);
    if (leftOut.zones.length > 0) await generator.omitZones(leftOut.zones.map((zone) => zones.indexOf(zone)));
    stores = stores.filter(({ name }) => !leftOut.nodes.includes(name));
    const copiesLeft = copiesBefore.map(({ user, digests }) => ({
      user,
      digests: new Map([...digests].filter(([node]) => !leftOut.nodes.includes(node))),
    }));
    const volumes = cluster && volumesBefore && difference(volumesBefore, await volumesOf(cluster, processes));
    if (regionWatch) await phase('waiting for the watermarks to pass the last write', regionWatch.untilCaughtUp());
    const readBack = await phase('reading every list through every zone', generator.readLists('QUORUM'));
    const converging = converged(copiesLeft, () => generator.readLists('ONE'), copiesNow, signal);
    const settled = await phase('waiting for the replicas to converge', converging);
    return {
      script,
      plan,
      zones,
      nodes: stores.map(({ name }) => name).filter((name) => copiesBefore.some(({ digests }) => digests.has(name))),
      run,
      checks: await phase('following the writes of routes', generator.checks()),
      history: await generator.history(),
      spans,
      ...(regionWatch && { watermarks: regionWatch.samples }),
      ...(stop && { stopReason: stop.reason, stopCause: stop.cause, ...shortened(script, plan, run) }),
      ...(notCompared !== null && { notCompared }),
      absences: injector.absences,
      readBack,
      copiesBefore: copiesLeft,
      ...settled,
      ...(plan.isBalanced && { repeatsWrites: await phase('testing the load balancer', repeatsWrites(plan, access)) }),
      notUndone,
      leftOut,
      lapsed: injector.lapsed,
      volumes,
      peakPerS: load.peakPerS,
    };
  } finally {
    // If the generator has crashed, nothing monitors the error rate, so the script must not continue.
    over.abort();
    injector?.close();
    regionWatch?.stop();
    // A supervisor call that is still in flight could reapply a fault after it has been undone.
    await injecting?.catch(() => {});
    generator.end();
  }
}

/** Returns what the last reads must leave out, because a replica that is down would look like one that has lost its data. */
function stillDown(outages: readonly Outage[], spans: readonly FaultSpan[]): NonNullable<Evidence['leftOut']> {
  // The processes of the other zones merely report that they cannot reach these.
  const inFaultyZones = outages.filter(({ zone }) => spans.some(({ faultyZones }) => faultyZones.includes(zone!)));
  const down = inFaultyZones.length > 0 ? inFaultyZones : outages;
  return {
    nodes: down.flatMap(({ process }) => (process?.role === 'store' ? process.name : [])),
    zones: [...new Set(down.flatMap(({ zone, process }) => ((process?.role ?? 'gateway') === 'gateway' ? (zone ?? []) : [])))],
  };
}

/** Ends a stopped run with its last request, so that the time without load does not look like an outage. */
function shortened(script: DrillScript, plan: LoadPlan, { samples, startMs }: RunRecord): Pick<Evidence, 'script' | 'plan'> {
  const lastMs = samples.reduce((ms, { dueMs }) => Math.max(ms, dueMs - startMs), 0);
  const durationMs = Math.min(plan.durationMs, WINDOW_MS * Math.ceil(lastMs / WINDOW_MS));
  return { script: { ...script, durationS: durationMs / 1_000 }, plan: { ...plan, durationMs } };
}
