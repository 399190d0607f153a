/** `triptych drill capacity`: connects the search to a real cluster, and writes its reports. */
import path from 'node:path';
import { CommandError } from '@app/terminal';
import { requireQuiet, watchAlarms } from '../alarms.js';
import { type CiResults, INTERRUPTED } from '../ci/ci-files.js';
import type { DrillOptions } from '../drill-options.js';
import { type DrillPorts, inPhase } from '../drill-ports.js';
import { readUserFile } from '../json-file.js';
import { type GoalsContext, readGoals } from '../judge/goals-file.js';
import { appliesTo, type Goal, targetOf } from '../judge/slo.js';
import { routesOf } from '../load/own-routes.js';
import { expectedDurationS, planLoad } from '../plan-load.js';
import { environmentOf } from '../report/drill-environment.js';
import { repeatOf } from '../report/repeat-command.js';
import { reportName, writeReport } from '../report/report-files.js';
import { readScripts } from '../script/drill-script.js';
import { requireLastingToken } from '../target/access.js';
import { rejectBuiltInFaults } from '../target/built-in-faults.js';
import { isProduction, selectCluster, type TestedCluster } from '../target/tested-cluster.js';
import { type DrillContext, type DrillsOutcome, exitCodeOf, withCluster } from '../with-cluster.js';
import {
  type CapacityReport,
  cellsOfTrial,
  conclusionsOf,
  pageOfCapacity,
  partialResultsOf,
  suiteOfCapacity,
  TRIAL_HEADER,
} from './capacity-report.js';
import { findCapacity } from './find-capacity.js';
import { runTrial } from './run-trial.js';
import { servedRateOf } from './served-rate.js';
import { CAPACITY, isTrialFigure, type Trial, trialGoals } from './trial.js';
import { type LostZone, withZoneLost, zoneLossOf } from './zone-loss.js';

export const CAPACITY_DEFAULTS = { startRate: 200, duration: 10, localMaxRate: 20_000 };

/** Each field is the flag of the same name; see `triptych drill capacity --help`. */
export type CapacityOptions = DrillOptions &
  Readonly<Record<'startRate' | 'duration', number> & Partial<Record<'maxRate' | 'requiredRate', number>>>;

/** The last step overloads the cluster, so the steps are small where real users would notice. */
const GROWTH = { local: 2, production: 1.25 };
const EXPECTED_TRIALS = 25;

/** @throws CommandError if the search cannot be carried out */
export async function runCapacity(options: CapacityOptions, context: DrillContext, ci: CiResults): Promise<DrillsOutcome> {
  const { build, environment, output } = context;
  ci.expect([CAPACITY]);
  const script = readScripts(options.script)[0] ?? null;
  const routes = Object.keys(routesOf(options));
  const goals = trialGoals(
    options.slo === undefined
      ? null
      : customGoals(options.slo, { scripts: script ? [script.name] : [], routes, warn: output.warn }),
  );
  const isLive = isProduction(await selectCluster(options, context));
  if (isLive && options.maxRate === undefined)
    throw new CommandError('a capacity search overloads the deployment: set the highest rate that it may send with --max-rate');
  if (isLive && script === null)
    throw new CommandError(
      'a capacity search in production requires --script, with one exec or external step that takes a zone out of service',
    );
  await rejectBuiltInFaults(options, script, environment);
  const { startRate, maxRate = CAPACITY_DEFAULTS.localMaxRate, requiredRate, duration } = options;
  const allZones: Trial[] = [];
  const zoneLost: Trial[] = [];
  const searched = new AbortController();
  const outcome = await withCluster(options, script ? [script] : [], context, async (tested, given) => {
    const ports = await stoppedByAlarms(options.alarm ?? [], tested, given, searched.signal);
    const loss = zoneLossOf(script, tested);
    const load = await planLoad(tested, { ...options, rate: Math.min(startRate, maxRate) }, ports);
    requireLastingToken(tested.access, EXPECTED_TRIALS * expectedDurationS([{ durationS: duration }], load));
    const conditions = await environmentOf(tested, build, repeatOf(options, [CAPACITY]));
    const servedPerS =
      tested.kind === 'temporary'
        ? null
        : await inPhase(output, 'measuring the current traffic', servedRateOf(tested, 1_000 * duration, ports.signal));
    const setting = { tested, goals, options, load };
    const printRow = (cells: readonly string[]): void =>
      output.print(
        cells.map((cell, index) => cell.padStart(index < cells.length - 1 ? TRIAL_HEADER[index]!.length : 0)).join('  '),
      );
    output.print('\n== all zones up');
    printRow(TRIAL_HEADER);
    let lostZone: LostZone | null = null;
    const capacity = await findCapacity(
      { startPerS: startRate, maxPerS: maxRate, growth: isLive ? GROWTH.production : GROWTH.local },
      { servedPerS, requiredPerS: requiredRate ?? null },
      {
        runTrial: async (ratePerS, isZoneLost) => {
          const trial = await runTrial(ratePerS, isZoneLost ? lostZone : null, setting, ports);
          printRow(cellsOfTrial(trial));
          (isZoneLost ? zoneLost : allZones).push(trial);
          ci.update(partialResultsOf(allZones, zoneLost));
          return trial;
        },
        withZoneLost: (work) => {
          output.print(`\n== ${loss.zone} lost`);
          printRow(TRIAL_HEADER);
          return withZoneLost(loss, tested, load.plan.list, ports, (lost) => {
            lostZone = lost;
            return work();
          });
        },
      },
    );
    const report: CapacityReport = {
      format: 1,
      drill: CAPACITY,
      lostZone: loss.zone,
      goals: goals.map((goal) => `${goal.figure} ${targetOf(goal)}`),
      ...capacity,
      durationS: Math.round((Date.now() - Date.parse(conditions.date)) / 1_000),
      environment: conditions,
    };
    ci.add(suiteOfCapacity(report));
    ['', ...conclusionsOf(report), `${CAPACITY}: ${report.outcome}`].forEach(output.print);
    // Use a subdirectory, because `drill compare` and `drill results` treat every top-level report as a drill report.
    const files = { name: reportName(CAPACITY, new Date()), latest: CAPACITY };
    output.print(`report: ${writeReport(path.join(options.report, CAPACITY), files, report, pageOfCapacity(report))}`);
    return { exitCode: exitCodeOf([report.outcome]), result: report };
  }).finally(() => searched.abort());
  if (outcome.exitCode === INTERRUPTED)
    ['', ...partialResultsOf(allZones, zoneLost).reasons, `${CAPACITY}: interrupted`].forEach(output.print);
  return outcome;
}

/** Returns ports whose signal also aborts if an alarm is not quiet, until `over`. A search that is cut short has no result. */
async function stoppedByAlarms(
  alarms: readonly string[],
  { access: { ca } }: TestedCluster,
  ports: DrillPorts,
  over: AbortSignal,
): Promise<DrillPorts> {
  const { output, signal } = ports;
  await requireQuiet(alarms, { ca, warn: output.warn, signal });
  const alarmed = new AbortController();
  void watchAlarms(alarms, { ca, warn: output.warn, signal: over }).then(
    (stop) => stop && alarmed.abort(new CommandError(`the search was stopped, because ${stop.reason}`)),
  );
  return { ...ports, signal: AbortSignal.any([signal, alarmed.signal]) };
}

/** A goal for every drill ("*") is skipped if only a drill can measure it. */
function customGoals(file: string, context: GoalsContext): readonly Goal[] {
  const applying = readGoals(readUserFile(file), file, context).filter((goal) => appliesTo(goal, CAPACITY));
  const impossible = applying.find(({ drills, figure }) => drills.includes(CAPACITY) && !isTrialFigure(figure));
  if (impossible !== undefined) throw new CommandError(`${file}: a capacity search does not measure ${impossible.figure}`);
  const goals = applying.filter(({ figure }) => isTrialFigure(figure));
  if (goals.length === 0) throw new CommandError(`${file} has no goal for ${CAPACITY}`);
  return goals;
}
