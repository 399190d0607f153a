/** Connects to the cluster under test. Every fault is undone at the end, by this process or by its guard process. */
import path from 'node:path';
import { onStopSignals, waitUntil } from '@app/runtime';
import { CommandError, type Output } from '@app/terminal';
import { removeTestUsers } from './clean-up.js';
import type { DrillOptions } from './drill-options.js';
import type { DrillPorts } from './drill-ports.js';
import { UndoList } from './faults/undo-list.js';
import type { Outcome } from './report/summary.js';
import type { DrillScript } from './script/drill-script.js';
import { usesCache } from './target/caches.js';
import { spansRegions } from './target/regions.js';
import { connect, isJudged, type TestedCluster } from './target/tested-cluster.js';
import { textOfOutages } from './target/zone-recovery.js';

export type DrillContext = Pick<DrillPorts, 'build' | 'environment' | 'output'>;

export interface DrillsOutcome {
  /** 0: every goal was met. 1: a goal was missed or a guarantee violated. 3: too little was measured. 130: interrupted. */
  readonly exitCode: number;
  /** The content of the JSON report, or the peak throughput with `peak`. Null if interrupted. */
  readonly result: object | null;
}

/** After an interruption, the processes may still be starting. */
const LAST_CHECK = { intervalMs: 500, timeoutMs: 3_000 };

export const exitCodeOf = (outcomes: readonly Outcome[]): number =>
  outcomes.includes('failed') ? 1 : outcomes.includes('not measured') ? 3 : 0;

/** Runs `work`, and cleans up however it ends. */
export async function withCluster(
  options: DrillOptions,
  customScripts: readonly DrillScript[],
  { build, environment, output }: DrillContext,
  work: (tested: TestedCluster, ports: DrillPorts) => Promise<DrillsOutcome>,
): Promise<DrillsOutcome> {
  const signal = interruption(output);
  const undoList = new UndoList(path.join(build, 'apps/drill/undo-guard.js'), output.warn);
  const ports = { build, environment, output, undoList, signal };
  let tested: TestedCluster | null = null;
  try {
    tested = await connect(options, ports, {
      spansRegions: spansRegions(options, customScripts),
      usesCache: usesCache(options, customScripts),
    });
    const outcome = await work(tested, ports);
    // A drill has already removed its users, and has put the result in its report. A capacity search and `--peak` have not.
    if (outcome.exitCode === 0 && (await removeTestUsers(options, ports)).length > 0)
      throw new CommandError('test data was left behind');
    return outcome;
  } catch (error) {
    if (signal.aborted && error === signal.reason) return { exitCode: 130, result: null };
    throw error;
  } finally {
    const failures = await undoList.undoAll();
    for (const failure of failures) output.warn(`could not undo a fault: ${failure}`);
    await removeTestUsers(options, ports);
    const outages = tested !== null && isJudged(options) ? await remainingOutages(tested) : null;
    await tested?.end();
    // The guard retries failed undos, and stops a temporary cluster that never became ready.
    undoList.close(tested?.kind !== 'temporary' ? undoList.due : []);
    const hasExternal = customScripts.some(({ steps }) => steps.some(({ fault }) => fault.kind === 'external'));
    if (outages !== null) output.warn(`the cluster has not recovered: ${outages.text}`);
    else if (failures.length === 0 && options.clean === undefined)
      output.print(hasExternal ? 'check that every external fault has ended' : 'all faults are undone');
  }
}

/** An undo command that succeeds need not have brought everything back. Returns null if nothing is down. */
const remainingOutages = (tested: TestedCluster): Promise<{ readonly text: string } | null> =>
  waitUntil(async () => textOfOutages(await tested.outages()) || null, {
    ...LAST_CHECK,
    onTimeout: (text: string) => ({ text }),
  });

/** Returns a signal that aborts on Ctrl-C. A second Ctrl-C exits at once, and leaves the faults to the guard. */
function interruption(output: Output): AbortSignal {
  const controller = new AbortController();
  const interrupt = (): void => {
    output.warn('\ninterrupted: undoing all faults (press Ctrl-C again to leave that to a background process) ...');
    controller.abort();
  };
  onStopSignals(interrupt, () => process.exit(130));
  return controller.signal;
}
