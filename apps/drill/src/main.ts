/**
 * `npm run drill`: loads a cluster, injects a fault, and judges what clients saw. Every fault is undone however the drill ends: by
 * the drill itself, or by its guard process.
 *
 * Exit codes: 0 every goal was met; 1 a goal was missed or a promise broken; 2 it could not run as asked; 3 it ran but measured too
 * little to judge; 130 interrupted.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { availableParallelism, cpus, loadavg, release, totalmem, type as systemType } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { localPath } from '@app/environment';
import { onStopSignals, unlessAborted } from '@app/runtime';
import { CommandError } from '@app/terminal';
import { commandAgain, readOptions, USAGE, type DrillOptions } from './drill-options.js';
import { runDrill } from './drill.js';
import { UndoList } from './faults/undo-list.js';
import { startGenerator, type GeneratorProcess } from './generator-process.js';
import { DEFAULT_GOALS, appliesTo, judgeGoals, PROMISES, readGoals, type Goal } from './judge/slo.js';
import { judge } from './judge/verdict.js';
import { DEFAULT_PATIENCE } from './load/device.js';
import type { LoadPlan } from './load/load-plan.js';
import { machineClock } from './load/machine-clock.js';
import { progressLine } from './progress.js';
import { pushFigures } from './push-figures.js';
import { addResults, compare } from './report-commands.js';
import { reportOf, type DrillEnvironment, type DrillReport } from './report/drill-report.js';
import { reportName, writeReport } from './report/report-files.js';
import { pageOf } from './report/report-page.js';
import { linesOf, linesOfAll } from './report/report-table.js';
import { readScript, type DrillScript } from './script/drill-script.js';
import { BRIEF_TIMES, DEFAULT_TIMES, DRILL_NAMES, namedDrill } from './script/named-drills.js';
import { type ClusterProcess, processesNamed } from './target/cluster-target.js';
import { connect, pathsOf, type TestedCluster } from './target/tested-cluster.js';

// This file is dist/apps/drill/main.js.
const programs = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const log = (line: string): void => console.log(line);
// The reader of the output may be gone. The drill goes on, and undoes its faults.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});

const SHARE_OF_PEAK = 0.3;
const PEAK_MS = 4_000;
const PEAK_IN_FLIGHT = 32;
const LEAST_RATE_PER_S = 20;
const WATCHERS_PER_ZONE = 8;

class Interrupted extends Error {}

async function main(args: readonly string[]): Promise<number> {
  if (args.includes('--help')) {
    log(USAGE);
    return 0;
  }
  const [first, ...words] = args;
  if (first === 'compare') compare(words, log);
  if (first === 'results') await addResults(words, log);
  if (first === 'compare' || first === 'results') return 0;
  const options = readOptions(args);
  const customGoals = options.slo === undefined ? null : readGoals(bytesOf(options.slo), options.slo);
  const goals = customGoals === null ? DEFAULT_GOALS : [...customGoals, ...PROMISES];
  const customScript = options.script === undefined ? null : readScript(bytesOf(options.script), options.script);
  const interruption = new AbortController();
  const onInterrupt = (signal: NodeJS.Signals): void => {
    log('\ninterrupted: undoing all faults (press Ctrl-C again to leave that to a background process) ...');
    interruption.abort(new Interrupted(signal));
  };
  // On a second Ctrl-C the drill exits at once, and its guard undoes the faults.
  onStopSignals(onInterrupt, () => process.exit(130));
  const undoList = new UndoList(path.join(programs, 'drill', 'undo-guard.js'));
  let tested: TestedCluster | null = null;
  try {
    tested = await connect(options, { programs, undoList, signal: interruption.signal, log });
    const { targets } = tested;
    if (customScript !== null) requireTargets(customScript, tested.processes);
    const times = {
      ...(options.all || options.brief ? BRIEF_TIMES : DEFAULT_TIMES),
      ...(options.duration !== undefined && { faultS: options.duration }),
    };
    const namedScript = (name: (typeof DRILL_NAMES)[number]): DrillScript => {
      if (targets === null)
        throw new CommandError(
          'faults need the data directory of the cluster: pass --data DIR, or --peak to only measure its peak',
        );
      return namedDrill(name, targets, times);
    };
    const names = options.all
      ? DRILL_NAMES.filter((name) => options.drills.length === 0 || options.drills.includes(name))
      : [options.drill ?? 'zone-kill'];
    const scripts = options.peak ? [] : customScript !== null ? [customScript] : names.map(namedScript);
    if (customGoals !== null && !options.peak) requireGoals(customGoals, scripts, options.slo!);
    const load = await loadOf(tested, options, interruption.signal);
    if (options.peak) return 0;
    const reports: DrillReport[] = [];
    const latest = options.all ? 'all' : scripts[0]!.name;
    const files = { name: reportName(latest, new Date()), latest };
    let pageFile = '';
    for (const [index, script] of scripts.entries()) {
      reports.push(
        await runAndReport({ script, tested, goals, options, load, undoList, args, index, signal: interruption.signal }),
      );
      // Written after each drill, so that a later failure does not lose earlier results.
      pageFile = writeReport(options.report, files, options.all ? reports : reports[0]!, pageOf(reports));
    }
    if (reports.length > 1) linesOfAll(reports).forEach(log);
    log(`report: ${pageFile}`);
    return exitCodeOf(reports);
  } catch (error) {
    if (!(error instanceof Interrupted)) throw error;
    return 130;
  } finally {
    const failures = await undoList.undoAll();
    for (const failure of failures) console.error(`not undone: ${failure}`);
    await tested?.end();
    // The guard retries what could not be undone, and ends a cluster that never came up. The drill's own cluster is already gone.
    undoList.close(tested === null || options.data !== undefined ? undoList.due : []);
    if (failures.length === 0) log('all faults are undone');
  }
}

function requireGoals(goals: readonly Goal[], scripts: readonly DrillScript[], file: string): void {
  if (goals.some((goal) => scripts.some(({ name }) => appliesTo(goal, name)))) return;
  throw new CommandError(`${file} has no goal for ${scripts.map(({ name }) => name).join(', ')}`);
}

function requireTargets({ steps }: DrillScript, processes: readonly ClusterProcess[]): void {
  for (const { fault } of steps) {
    if (fault.kind === 'load') continue;
    if (processes.length === 0)
      throw new CommandError(`${fault.target} cannot be harmed without the cluster's data directory: pass --data DIR`);
    processesNamed(fault.target, processes);
  }
}

interface Load {
  readonly plan: Omit<LoadPlan, 'durationMs' | 'userPrefix' | 'steps'>;
  readonly peakPerS: number | null;
}

async function loadOf(
  { gateways, token, isCassandra }: TestedCluster,
  options: DrillOptions,
  signal: AbortSignal,
): Promise<Load> {
  const paths = await pathsOf(gateways[0]!);
  const hasHome = paths.some((one) => one.endsWith('/home'));
  const hasEvents = paths.some((one) => one.endsWith('/favorites/events'));
  const missing = [!hasHome && 'home pages', !hasEvents && 'events'].filter(Boolean);
  if (missing.length > 0) log(`not part of the load, because ${gateways[0]} does not serve them: ${missing.join(' and ')}`);
  const plan = {
    seed: options.seed,
    gateways,
    users: options.users,
    skew: options.skew,
    listSize: options['list-size'],
    mix: hasHome ? options.mix : { ...options.mix, home: 0 },
    roamingShare: 0.5,
    readBackShare: 0.3,
    patience: DEFAULT_PATIENCE,
    watchersPerZone: hasEvents ? WATCHERS_PER_ZONE : 0,
    process: options.arrivals,
    ratePerS: options.rate ?? 0,
    ...(isCassandra && { hasLinearizable: false }),
  };
  if (options.rate !== undefined && !options.peak) return { plan, peakPerS: null };
  const generator = startGenerator(path.join(programs, 'drill', 'generator.js'), token);
  try {
    await unlessAborted(generator.prepare({ ...plan, ratePerS: 1, durationMs: 0, userPrefix: `peak-${stamp()}-` }), signal);
    await unlessAborted(generator.peak({ inFlight: PEAK_IN_FLIGHT, durationMs: PEAK_MS / 2 }), signal);
    const { perSecond } = await unlessAborted(generator.peak({ inFlight: PEAK_IN_FLIGHT, durationMs: PEAK_MS }), signal);
    const ratePerS = options.rate ?? Math.max(LEAST_RATE_PER_S, Math.round(SHARE_OF_PEAK * perSecond));
    log(
      `peak: ${Math.round(perSecond)} operations per second with ${PEAK_IN_FLIGHT} in flight; the drill sends ${ratePerS} per second`,
    );
    return { plan: { ...plan, ratePerS }, peakPerS: perSecond };
  } finally {
    generator.end();
  }
}

interface DrillRun {
  readonly script: DrillScript;
  readonly tested: TestedCluster;
  readonly goals: readonly Goal[];
  readonly options: DrillOptions;
  readonly load: Load;
  readonly undoList: UndoList;
  readonly args: readonly string[];
  readonly index: number;
  readonly signal: AbortSignal;
}

async function runAndReport({
  script,
  tested,
  goals,
  options,
  load,
  undoList,
  args,
  index,
  signal,
}: DrillRun): Promise<DrillReport> {
  log(
    `\n== ${script.name}${script.about && `: ${script.about}`}\n      operations per second, then latencies as p50/p99/p99.9 in ms`,
  );
  const environment = environmentOf(tested, options, args, load.plan.ratePerS);
  const steps = script.steps.flatMap(({ atS, forS, fault }) =>
    fault.kind === 'load' ? [{ fromMs: 1_000 * atS, toMs: 1_000 * (atS + forS), factor: fault.factor }] : [],
  );
  const plan: LoadPlan = { ...load.plan, steps, durationMs: 1_000 * script.durationS, userPrefix: `d${stamp()}-${index}-` };
  const generator: GeneratorProcess = startGenerator(path.join(programs, 'drill', 'generator.js'), tested.token);
  let phase = 'warm-up';
  let startMs: number | null = null;
  generator.onLive((figures) => {
    // Live figures arrive once per second, so the run started one second before the first.
    startMs ??= machineClock.monotonicMs() - 1_000;
    const seconds = (machineClock.monotonicMs() - startMs) / 1_000;
    if (phase === 'warm-up' && seconds > script.warmUpS) phase = 'baseline';
    log(progressLine(phase, seconds, tested.zones, figures));
  });
  try {
    const logPhase = (line: string): void => {
      if (startMs !== null) phase = line;
      log(`      ${line}`);
    };
    const { zones, cluster } = tested;
    const evidence = await runDrill({
      script,
      plan,
      zones,
      generator,
      cluster,
      undoList,
      peakPerS: load.peakPerS,
      log: logPhase,
      signal,
    });
    const verdict = judge(evidence);
    const report = reportOf(
      evidence,
      verdict,
      judgeGoals(script.name, verdict.figures, goals, verdict.bounds),
      environment,
      Date.now() - (machineClock.monotonicMs() - evidence.run.startMs),
    );
    linesOf(report).forEach(log);
    // The verdict stands without it.
    if (options.push !== undefined)
      await pushFigures(options.push, report).catch((error: Error) =>
        console.error(`the figures were not pushed: ${error.message}`),
      );
    return report;
  } finally {
    generator.end();
  }
}

function environmentOf(
  { about, zones, processes }: TestedCluster,
  { seed, data, script, slo }: DrillOptions,
  args: readonly string[],
  ratePerS: number,
): DrillEnvironment {
  const stores = processes.filter(({ role }) => role === 'store').length;
  const layout =
    data === undefined || stores === 0 ? null : { zones: zones.length, nodesPerZone: Math.ceil(stores / zones.length) };
  const files = [script, slo].flatMap((file) => (file === undefined ? [] : [[path.basename(file), bytesOf(file).toString()]]));
  return {
    date: new Date().toISOString(),
    commit: commit(),
    node: process.version,
    cpus: availableParallelism(),
    cpuModel: cpus()[0]?.model ?? 'unknown',
    memoryGiB: Math.round(totalmem() / 2 ** 30),
    system: `${systemType()} ${release()}`,
    loadAverage: Math.round(10 * loadavg()[0]!) / 10,
    cluster: about,
    command: commandAgain({ args, seed, ratePerS, layout }),
    ...(files.length > 0 && { files: Object.fromEntries(files) as Record<string, string> }),
  };
}

function exitCodeOf(reports: readonly DrillReport[]): number {
  if (reports.some(({ outcome }) => outcome === 'failed')) return 1;
  return reports.some(({ outcome }) => outcome === 'not measured') ? 3 : 0;
}

function commit(): string {
  try {
    return execFileSync('git', ['rev-parse', '--short', 'HEAD'], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    }).trim();
  } catch {
    return 'unknown';
  }
}

function bytesOf(file: string): Buffer {
  try {
    return readFileSync(localPath(file, 'it'));
  } catch (error) {
    throw new CommandError(`${file} cannot be read: ${(error as Error).message}`);
  }
}

/** Short, and different on each call. */
const stamp = (): string => Date.now().toString(36);

try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  console.error(error instanceof CommandError ? `drill: ${error.message}` : error);
  process.exitCode = 2;
}
