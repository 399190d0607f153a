/** Runs the requested drills against one cluster. */
import { unlessAborted } from '@app/runtime';
import { CommandError } from '@app/terminal';
import { requireQuiet } from './alarms.js';
import type { CiResults } from './ci/ci-files.js';
import { suiteOfDrill } from './ci/drill-suite.js';
import { listsToClear, removeTestUsers } from './clean-up.js';
import type { DrillOptions } from './drill-options.js';
import { runDrill } from './drill.js';
import { checkServiceFaults } from './faults/service-fault.js';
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
import { type DrillScript, readScripts } from './script/drill-script.js';
import { BRIEF_TIMES, DEFAULT_TIMES, DRILL_NAMES, isCacheDrill, isRegionDrill, namedDrill } from './script/named-drills.js';
import { requireLastingToken } from './target/access.js';
import { rejectBuiltInFaults } from './target/built-in-faults.js';
import { chooseList } from './target/choose-list.js';
import { readyProcesses } from './target/healthy-cluster.js';
import { descriptionOf } from './target/rest-api.js';
import type { TestedCluster } from './target/tested-cluster.js';
import { type DrillContext, type DrillsOutcome, exitCodeOf, withCluster } from './with-cluster.js';

/** @throws CommandError if the drills cannot be carried out */
export async function runDrills(options: DrillOptions, context: DrillContext, ci: CiResults): Promise<DrillsOutcome> {
  const { build, environment, output } = context;
  const customScripts = readScripts(options.script);
  const routes = Object.keys(routesOf(options));
  const customGoals =
    options.slo === undefined
      ? null
      : readGoals(readUserFile(options.slo), options.slo, {
          scripts: customScripts.map(({ name }) => name),
          routes,
          warn: output.warn,
        });
  /** With several scripts, an error must say which one it is about. */
  const checked = async <T>(index: number, check: () => T): Promise<Awaited<T>> => {
    try {
      return await check();
    } catch (error) {
      if (!(error instanceof CommandError) || customScripts.length < 2) throw error;
      throw new CommandError(`${options.script![index]}: ${error.message}`);
    }
  };
  if (customScripts.length === 0) await rejectBuiltInFaults(options, null, environment);
  for (const [index, script] of customScripts.entries())
    await checked(index, () => rejectBuiltInFaults(options, script, environment));
  return withCluster(options, customScripts, context, async (tested, ports) => {
    if (options.clean !== undefined) {
      const description = await descriptionOf(tested);
      const list = await chooseList(tested, description, options);
      const { gateways, access } = tested;
      const { clean: userPrefix, users } = options;
      ports.undoList.add({
        kind: 'clear',
        userPrefix,
        users,
        gateways,
        access,
        setUpPerS: setUpRateOf(options),
        list,
        hasOtherLists: true,
        otherLists: await listsToClear(tested, description, routesOf(options)),
      });
      return { exitCode: (await removeTestUsers(options, ports)).length === 0 ? 0 : 1, result: null };
    }
    const scripts = options.peak || customScripts.length > 0 ? [] : namedScripts(options, tested);
    for (const [index, script] of customScripts.entries()) scripts.push(await checked(index, () => checkScript(script, tested)));
    if (!options.peak && customGoals?.every((goal) => !scripts.some(({ name }) => appliesTo(goal, name))))
      throw new CommandError(`${options.slo} has no goal for ${scripts.map(({ name }) => name).join(', ')}`);
    // Without goals of its own, one script among several would pass on the guarantees alone.
    const aimless = customScripts.find(({ name }) => customGoals?.every((goal) => !appliesTo(goal, name)));
    if (aimless !== undefined) throw new CommandError(`${options.slo} has no goal for ${aimless.name}`);
    for (const [index, script] of scripts.entries()) await checked(index, () => checkServiceFaults(script, tested));
    ci.expect(scripts.map(({ name }) => name));
    await requireQuiet(options.alarm ?? [], { ca: tested.access.ca, warn: output.warn, signal: ports.signal });
    const load = await planLoad(tested, options, ports);
    requireLastingToken(tested.access, expectedDurationS(scripts, load));
    const goals =
      customGoals === null
        ? DEFAULT_GOALS.filter(({ figure }) => isMeasurable(figure, load.plan))
        : [...customGoals, ...PROMISES];
    if (options.peak) return { exitCode: 0, result: { peakPerS: load.peakPerS } };
    const isBatch = options.all === true || scripts.length > 1;
    const latest = isBatch ? 'all' : scripts[0]!.name;
    const files = { name: reportName(latest, new Date()), latest };
    const reports: DrillReport[] = [];
    let page = '';
    for (const script of scripts) {
      if (reports.length > 0 && tested.kind === 'deployment')
        await unlessAborted(readyProcesses(tested.cluster!, true, output), ports.signal);
      const conditions = await environmentOf(tested, build, repeatOf({ ...options, rate: load.plan.ratePerS }));
      const evidence = {
        ...(await runDrill(script, load, tested, options, ports)),
        leftBehind: await removeTestUsers(options, ports),
      };
      const verdict = judge(evidence);
      const judged = judgeGoals(script.name, verdict.figures, goals, verdict.bounds);
      const startedAtMs = Date.now() - (machineClock.monotonicMs() - evidence.run.startMs);
      // Another fault could turn what is still down into an outage.
      const isLast = verdict.stopReason !== undefined || evidence.notUndone.length > 0;
      const skipped = isLast ? scripts.slice(reports.length + 1).map(({ name }) => `The drill ${name} was skipped.`) : [];
      const report = reportOf(
        evidence,
        { ...verdict, notChecked: [...verdict.notChecked, ...skipped] },
        judged,
        conditions,
        startedAtMs,
      );
      reports.push(report);
      ci.add(suiteOfDrill(report));
      linesOf(report).forEach(output.print);
      if (options.push !== undefined)
        await pushFigures(options.push, report).catch((error: Error) => output.warn(`could not push metrics: ${error.message}`));
      // Write after each drill, so that a later failure does not lose earlier results.
      page = writeReport(options.report, files, isBatch ? reports : report, pageOf(reports));
      if (isLast) break;
    }
    if (reports.length > 1) linesOfAll(reports).forEach(output.print);
    output.print(`report: ${page}`);
    return { exitCode: exitCodeOf(reports.map(({ outcome }) => outcome)), result: isBatch ? reports : reports[0]! };
  });
}

function namedScripts({ all, brief, drills, duration }: DrillOptions, { targets }: TestedCluster): DrillScript[] {
  const times = { ...(all || brief ? BRIEF_TIMES : DEFAULT_TIMES), ...(duration !== undefined && { faultS: duration }) };
  const names = all
    ? DRILL_NAMES.filter((name) => (drills.length === 0 ? !isRegionDrill(name) && !isCacheDrill(name) : drills.includes(name)))
    : [drills[0] ?? 'zone-kill'];
  return names.map((name) => namedDrill(name, targets!, times));
}
