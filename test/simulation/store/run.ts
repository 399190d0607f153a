/**
 * `npm run sim` simulates one cluster per seed, and prints coverage, speed and the commit. For each failing seed it prints the
 * violations and a replay command, and it then exits with 1.
 *
 *     --backups    ends every seed with a restore from a backup, instead of only a few
 *     --many-adds  makes devices also add many films in one request
 *     --batches    makes devices also send batches and clears
 *     --erasures   adds users who erase their data, and ends every seed with a restore
 *     --abandoned  fails one zone at a time, and adds devices without tokens, whose abandoned writes must stay dead
 *     --positions  adds devices that place new films, whose acknowledged positions must take effect
 *     --fields     adds devices that update and upsert the fields of the same items
 *     --retries    adds pairs of devices that lose and retry their writes, to sets and to maps
 *     --limits     adds devices whose lists keep their newest items, or expire them
 *     --followers  adds a follower, whose mirror must end equal to the store
 *     --conditions adds devices that contend with conditional writes, whose histories must be linearizable
 *     --owners     adds an indexed list, whose index must match its rows, and list every owner
 *     --aged       starts from lists with hundreds of actors, which session tokens must abridge
 *     --regions    simulates two or three linked regions, with batches and restores in some seeds
 *     --history    prints every operation of a failing seed
 *     --record     writes the results to test/simulation/store/README.md
 */
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { isMainThread } from 'node:worker_threads';
import { disableFastApiCalls } from '@app/runtime';
import { answerHelp } from '@app/terminal';
import { recordRun, RunTally } from './run-figures.js';
import { runSeeds, serveSeeds, type SeedReport } from './seed-pool.js';
import {
  ABANDONED,
  AGED,
  BATCHES,
  CONDITIONS,
  ERASURES,
  FIELDS,
  FOLLOWERS,
  LIMITS,
  MANY_ADDS,
  OWNERS,
  POSITIONS,
  REGIONS,
  RETRIES,
} from './simulation.js';

const USAGE =
  'Usage: npm run sim -- [--seeds 100] [--from 1] [--workers 2] [--backups | --many-adds] [--batches] [--erasures] [--abandoned] [--positions] [--fields] [--retries] [--limits] [--followers] [--conditions] [--owners] [--aged] [--regions] [--history] [--record]';
const LINE_EVERY_MS = 10_000;
const BAR_EVERY_MS = 200;

interface Options {
  readonly count: number;
  readonly from: number;
  readonly workerCount: number;
  readonly withBackups: boolean;
  readonly withManyAdds: boolean;
  readonly withBatches: boolean;
  readonly withErasures: boolean;
  readonly withLimits: boolean;
  readonly withFollowers: boolean;
  readonly withConditions: boolean;
  readonly withOwners: boolean;
  readonly withAbandoned: boolean;
  readonly withPositions: boolean;
  readonly withFields: boolean;
  readonly withRetries: boolean;
  readonly isAged: boolean;
  readonly withRegions: boolean;
  readonly withHistory: boolean;
  readonly isRecorded: boolean;
}

/** Parses the command line. Prints the usage and exits with 2 if it is invalid. */
function parseOptions(): Options {
  answerHelp(USAGE);
  try {
    const { values } = parseArgs({
      options: {
        seeds: { type: 'string', default: '100' },
        from: { type: 'string', default: '1' },
        workers: { type: 'string', default: String(Math.min(8, availableParallelism())) },
        backups: { type: 'boolean', default: false },
        'many-adds': { type: 'boolean', default: false },
        batches: { type: 'boolean', default: false },
        erasures: { type: 'boolean', default: false },
        limits: { type: 'boolean', default: false },
        followers: { type: 'boolean', default: false },
        conditions: { type: 'boolean', default: false },
        owners: { type: 'boolean', default: false },
        abandoned: { type: 'boolean', default: false },
        positions: { type: 'boolean', default: false },
        fields: { type: 'boolean', default: false },
        retries: { type: 'boolean', default: false },
        aged: { type: 'boolean', default: false },
        regions: { type: 'boolean', default: false },
        history: { type: 'boolean', default: false },
        record: { type: 'boolean', default: false },
      },
    });
    const [count, from, workerCount] = [values.seeds, values.from, values.workers].map(Number) as [number, number, number];
    if (![count, from, workerCount].every((value) => Number.isInteger(value) && value >= 1))
      throw new Error('--seeds, --from and --workers must be integers >= 1');
    if (values.backups && values['many-adds']) throw new Error('--backups and --many-adds cannot be combined');
    if (values.regions && (values.backups || values['many-adds'] || values.batches || values.erasures || values.positions))
      throw new Error('--regions can be combined only with --abandoned, --limits, --followers, --fields, --retries and --aged');
    if (values.retries && (values.backups || values.erasures || values.abandoned))
      throw new Error('--retries cannot be combined with --backups, --erasures or --abandoned');
    if (values.limits && (values.backups || values.erasures || values.abandoned || values.fields || values.retries))
      throw new Error('--limits cannot be combined with --backups, --erasures, --abandoned, --fields or --retries');
    if (
      values.followers &&
      (values.limits || values.backups || values.erasures || values.abandoned || values.fields || values.retries)
    )
      throw new Error('--followers cannot be combined with --limits, --backups, --erasures, --abandoned, --fields or --retries');
    if (values.conditions && (values.backups || values.erasures || values.retries || values.limits || values.regions))
      throw new Error('--conditions cannot be combined with --backups, --erasures, --retries, --limits or --regions');
    if (values.owners && (values.backups || values.erasures || values.retries || values.limits || values.regions))
      throw new Error('--owners cannot be combined with --backups, --erasures, --retries, --limits or --regions');
    if (values.abandoned && (values.backups || values.erasures))
      throw new Error('--abandoned cannot be combined with --backups or --erasures');
    if (values.positions && (values.backups || values.erasures))
      throw new Error('--positions cannot be combined with --backups or --erasures');
    if (values.aged && (values.backups || values.erasures))
      throw new Error('--aged cannot be combined with --backups or --erasures');
    return {
      count,
      from,
      workerCount,
      withBackups: values.backups,
      withManyAdds: values['many-adds'],
      withBatches: values.batches,
      withErasures: values.erasures,
      withLimits: values.limits,
      withFollowers: values.followers,
      withConditions: values.conditions,
      withOwners: values.owners,
      withAbandoned: values.abandoned,
      withPositions: values.positions,
      withFields: values.fields,
      withRetries: values.retries,
      isAged: values.aged,
      withRegions: values.regions,
      withHistory: values.history,
      isRecorded: values.record,
    };
  } catch (error) {
    console.error(`${(error as Error).message}\n${USAGE}`);
    process.exit(2);
  }
}

async function main({
  count,
  from,
  workerCount,
  withBackups,
  withManyAdds,
  withBatches,
  withErasures,
  withLimits,
  withFollowers,
  withConditions,
  withOwners,
  withAbandoned,
  withPositions,
  withFields,
  withRetries,
  isAged,
  withRegions,
  withHistory,
  isRecorded,
}: Options): Promise<void> {
  const options = {
    ...(withManyAdds && MANY_ADDS),
    ...(withBackups && { hasBackups: true }),
    ...(withBatches && BATCHES),
    ...(withErasures && ERASURES),
    ...(withConditions && CONDITIONS),
    ...(withOwners && OWNERS),
    ...(withLimits && LIMITS),
    ...(withFollowers && FOLLOWERS),
    ...(withAbandoned && ABANDONED),
    ...(withPositions && POSITIONS),
    ...(withFields && FIELDS),
    ...(withRetries && RETRIES),
    ...(isAged && AGED),
    ...(withRegions && REGIONS),
  };
  const flag =
    (withManyAdds ? ' --many-adds' : withBackups ? ' --backups' : '') +
    (withBatches ? ' --batches' : '') +
    (withErasures ? ' --erasures' : '') +
    (withLimits ? ' --limits' : '') +
    (withFollowers ? ' --followers' : '') +
    (withConditions ? ' --conditions' : '') +
    (withOwners ? ' --owners' : '') +
    (withAbandoned ? ' --abandoned' : '') +
    (withPositions ? ' --positions' : '') +
    (withFields ? ' --fields' : '') +
    (withRetries ? ' --retries' : '') +
    (isAged ? ' --aged' : '') +
    (withRegions ? ' --regions' : '');
  const tally = new RunTally();
  const progress = new Progress(count);
  await runSeeds({
    runs: Array.from({ length: count }, (_, index) => ({ seed: from + index, options })),
    workerCount,
    script: new URL(import.meta.url),
    onSeed: (report) => {
      tally.add(report);
      if (report.violations.length > 0) {
        progress.clear();
        printFailure(report, flag, withHistory);
      }
      progress.show(tally);
    },
  });
  progress.clear();
  console.log('\ncoverage');
  for (const [what, times] of Object.entries(tally.figures(from, from + count - 1).coverage))
    console.log(`  ${String(times).padStart(9)}  ${what}`);
  if (tally.neverRan.length > 0) console.log(`\nnever happened in these seeds: ${tally.neverRan.join(', ')}`);
  const figures = tally.figures(from, from + count - 1);
  console.log(
    `\ncommit ${figures.commit}, seeds ${from} to ${figures.to}: ${figures.operations} operations, ${figures.faults} faults, ${tally.rate}`,
  );
  if (isRecorded) recordRun(figures);
  console.log(`${count - tally.failed.length} passed, ${tally.failed.length} failed`);
  process.exitCode = tally.failed.length > 0 ? 1 : 0;
}

function printFailure({ seed, violations, history }: SeedReport, flag: string, withHistory: boolean): void {
  console.log(`seed ${seed}: ${violations.length} ${violations.length === 1 ? 'violation' : 'violations'}`);
  for (const { rule, what } of violations.slice(0, 5)) console.log(`  ${rule}: ${what}`);
  console.log(`  replay: npm run sim -- --seeds 1 --from ${seed}${flag} --history`);
  if (withHistory) for (const operation of history) console.log(JSON.stringify(operation));
}

/** Shows a progress bar on a terminal, and a line every 10 seconds elsewhere. */
class Progress {
  #printedAtMs = performance.now();
  readonly #isTerminal = process.stdout.isTTY;

  constructor(private readonly count: number) {}

  show(tally: RunTally): void {
    if (performance.now() - this.#printedAtMs < (this.#isTerminal ? BAR_EVERY_MS : LINE_EVERY_MS)) return;
    this.#printedAtMs = performance.now();
    const filled = Math.round((tally.seeds / this.count) * 20);
    const text = `${tally.seeds}/${this.count} seeds, ${tally.rate}, ${tally.failed.length} failed`;
    if (this.#isTerminal) process.stdout.write(`\r\u001b[K[${'#'.repeat(filled)}${'.'.repeat(20 - filled)}] ${text}`);
    else console.log(text);
  }

  clear(): void {
    if (this.#isTerminal) process.stdout.write('\r\u001b[K');
  }
}

if (isMainThread) {
  disableFastApiCalls();
  await main(parseOptions());
} else serveSeeds();
