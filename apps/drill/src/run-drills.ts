/** Runs the requested drills against one cluster. Every fault is undone at the end, by this process or by its guard process. */
import path from 'node:path';
import type { Environment } from '@app/environment';
import { onStopSignals } from '@app/runtime';
import { CommandError, type Output } from '@app/terminal';
import type { CiResults } from './ci/ci-files.js';
import { suiteOfDrill } from './ci/drill-suite.js';
import { addTestUsers, removeTestUsers } from './clean-up.js';
import type { DrillOptions } from './drill-options.js';
import { runDrill } from './drill.js';
import { checkServiceFaults } from './faults/service-fault.js';
import { UndoList } from './faults/undo-list.js';
import { readUserFile } from './json-file.js';
import { readGoals } from './judge/goals-file.js';
import { isMeasurable } from './judge/observability.js';
import { appliesTo, DEFAULT_GOALS, judgeGoals, PROMISES } from './judge/slo.js';
import { judge } from './judge/verdict.js';
import { machineClock } from './load/machine-clock.js';
import { routesOf } from './load/own-routes.js';
import { expectedDurationS, planLoad, setUpRateOf } from './plan-load.js';
import { pushFigures } from './push-figures.js';
import { environmentOf } from './report/drill-environment.js';
import { type DrillReport, reportOf } from './report/drill-report.js';
import { repeatOf } from './report/repeat-command.js';
import { reportName, writeReport } from './report/report-files.js';
import { pageOf } from './report/report-page.js';
import { linesOf, linesOfAll } from './report/report-table.js';
import { checkScript } from './script/check-script.js';
import { type DrillScript, readScript } from './script/drill-script.js';
import { BRIEF_TIMES, DEFAULT_TIMES, DRILL_NAMES, namedDrill } from './script/named-drills.js';
import { requireLastingToken } from './target/access.js';
import { rejectBuiltInFaults } from './target/built-in-faults.js';
import { requireAccess } from './target/rest-api.js';
import { connect, type TestedCluster } from './target/tested-cluster.js';

export interface DrillsOutcome {
  /** 0: every goal was met. 1: a goal was missed or a guarantee violated. 3: too little was measured. 130: interrupted. */
  readonly exitCode: number;
  /** The content of the JSON report, or the peak throughput with `peak`. Null if interrupted. */
  readonly result: object | null;
}

/** @throws CommandError if the drills cannot be carried out */
export async function runDrills(
  options: DrillOptions,
  { build, environment, output }: { readonly build: string; readonly environment: Environment; readonly output: Output },
  ci: CiResults,
): Promise<DrillsOutcome> {
  const customScript = options.script === undefined ? null : readScript(readUserFile(options.script), options.script);
  const routes = Object.keys(routesOf(options));
  const customGoals =
    options.slo === undefined ? null : readGoals(readUserFile(options.slo), options.slo, customScript?.name, routes);
  await rejectBuiltInFaults(options, customScript, environment);
  const signal = interruption(output);
  const undoList = new UndoList(path.join(build, 'apps/drill/undo-guard.js'), output.warn);
  const ports = { build, environment, output, undoList, signal };
  let tested: TestedCluster | null = null;
  try {
    tested = await connect(options, ports);
    if (options.clean !== undefined) {
      await requireAccess(tested);
      addTestUsers(tested, { ...options, setUpPerS: setUpRateOf(options) }, ports, options.clean);
      return { exitCode: (await removeTestUsers(options, ports)) ? 0 : 1, result: null };
    }
    const scripts = options.peak ? [] : customScript ? [checkScript(customScript, tested)] : namedScripts(options, tested);
    if (!options.peak && customGoals?.every((goal) => !scripts.some(({ name }) => appliesTo(goal, name))))
      throw new CommandError(`${options.slo} has no goal for ${scripts.map(({ name }) => name).join(', ')}`);
    for (const script of scripts) await checkServiceFaults(script, tested);
    ci.expect(scripts.map(({ name }) => name));
    const load = await planLoad(tested, options, ports);
    requireLastingToken(tested.access, expectedDurationS(scripts, load));
    const goals =
      customGoals === null
        ? DEFAULT_GOALS.filter(({ figure }) => isMeasurable(figure, load.plan))
        : [...customGoals, ...PROMISES];
    if (options.peak) return { exitCode: 0, result: { peakPerS: load.peakPerS } };
    const latest = options.all ? 'all' : scripts[0]!.name;
    const files = { name: reportName(latest, new Date()), latest };
    const reports: DrillReport[] = [];
    let page = '';
    for (const script of scripts) {
      const conditions = await environmentOf(tested, build, repeatOf({ ...options, rate: load.plan.ratePerS }));
      const evidence = await runDrill(script, load, tested, options, ports);
      const verdict = judge(evidence);
      const judged = judgeGoals(script.name, verdict.figures, goals, verdict.bounds);
      const startedAtMs = Date.now() - (machineClock.monotonicMs() - evidence.run.startMs);
      const report = reportOf(evidence, verdict, judged, conditions, startedAtMs);
      reports.push(report);
      ci.add(suiteOfDrill(report));
      linesOf(report).forEach(output.print);
      if (options.push !== undefined)
        await pushFigures(options.push, report).catch((error: Error) => output.warn(`could not push metrics: ${error.message}`));
      // Write after each drill, so that a later failure does not lose earlier results.
      page = writeReport(options.report, files, options.all ? reports : report, pageOf(reports));
      if (verdict.stopReason !== undefined) break;
    }
    if (reports.length > 1) linesOfAll(reports).forEach(output.print);
    output.print(`report: ${page}`);
    const outcomes = reports.map(({ outcome }) => outcome);
    const exitCode = outcomes.includes('failed') ? 1 : outcomes.includes('not measured') ? 3 : 0;
    return { exitCode, result: options.all ? reports : reports[0]! };
  } catch (error) {
    if (signal.aborted && error === signal.reason) return { exitCode: 130, result: null };
    throw error;
  } finally {
    const failures = await undoList.undoAll();
    for (const failure of failures) output.warn(`could not undo a fault: ${failure}`);
    await removeTestUsers(options, ports);
    await tested?.end();
    // The guard retries failed undos, and stops a temporary cluster that never became ready.
    undoList.close(tested?.kind !== 'temporary' ? undoList.due : []);
    const hasExternal = customScript?.steps.some(({ fault }) => fault.kind === 'external');
    if (failures.length === 0) output.print(hasExternal ? 'check that every external fault has ended' : 'all faults are undone');
  }
}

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

function namedScripts({ all, brief, drills, duration }: DrillOptions, { targets }: TestedCluster): DrillScript[] {
  const times = { ...(all || brief ? BRIEF_TIMES : DEFAULT_TIMES), ...(duration !== undefined && { faultS: duration }) };
  const names = all ? DRILL_NAMES.filter((name) => drills.length === 0 || drills.includes(name)) : [drills[0] ?? 'zone-kill'];
  return names.map((name) => namedDrill(name, targets!, times));
}
