/** `migrate`: moves lists from one store to another while devices use them. docs/MIGRATION.md describes the steps. */
import { hostname, userInfo } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { commandTo, ConfigurationRefused, migrateConfiguration, onStopSignals } from '@app/config';
import { TriptychError } from '@app/contracts';
import { type CheckPorts, GatewaysBehind, otherSide, type Side } from '@app/migration';
import type { MigrationSettings } from '@app/settings';
import { systemClock } from '@app/time';
import { firstValueFrom, lastValueFrom, type Observable } from 'rxjs';
import { checkLists } from './check-lists.js';
import { environmentOfCluster } from './cluster-environment.js';
import { connect, type Connection } from './connection.js';
import { copyLists } from './copy-lists.js';
import { guarded, isCopying, markCopying } from './copy-mark.js';
import { importLists } from './import-lists.js';
import { MigrateRefused } from './migrate-refused.js';
import { paceOf } from './pace.js';
import { ProgressFiles } from './progress-files.js';
import { recordEngines } from './record-engines.js';
import { SOURCE_OPTIONS, SOURCE_USAGE } from './sources/open-source.js';
import { SourceRefused } from './sources/source-refused.js';
import { storeId } from './store-id.js';
import { laggingLines, standingLines } from './where-it-stands.js';

const command = (...words: string[]): string => commandTo('migrate', ...words);

const USAGE = `usage: ${command('COMMAND')} [--data DIR]
  status                            where the migration stands, and what is safe next
  copy [--once]                     copies all lists to the other store, and then what users change
  check [--mend] [--report FILE]    compares all lists of both stores
  shadow --writes 5% --reads 5%     repeats the calls of a share of the users at the other store
  both on | off                     acknowledges writes once both stores have them
  serve new | old                   lets the new store serve, or the old one again
  from SOURCE [--follow]            adds the lists of a file, a Redis server or a table in Cassandra
  --follow                          with from: copies what changes in Redis or Cassandra, too, until Ctrl-C
  --rate N, --between 22:00-06:00   with copy, check and from: lists a second, and times of the day
  --workers N                       lists at the same time; default: 8
Options of from:
${SOURCE_USAGE}`;

const say = (line: string): void => console.log(line);

async function main(): Promise<number> {
  const { positionals, values } = parse();
  if (values.help) {
    say(USAGE);
    return 0;
  }
  const [verb = 'status', word, ...more] = positionals;
  const directory = path.resolve(values.data ?? process.env['TRIPTYCH_DATA'] ?? '.triptych');
  const environment = process.env['TRIPTYCH_SEEDS'] === undefined || values.data !== undefined ? environmentOfCluster(directory, process.env) : process.env;
  const workers = Number(values.workers ?? 8);
  if (!Number.isInteger(workers) || workers < 1 || workers > 256 || more.length > 0) throw new MigrateRefused(USAGE);
  const pace = paceOf(values.rate, values.between);
  const ending = new AbortController();
  const configuration = migrateConfiguration(environment);
  const connection = await connect(configuration, userInfo().username, verb === 'from' ? `import-${hostname()}-${process.pid}` : null);
  onStopSignals(() => ending.abort(), () => process.exit(1));
  const names = namesOf(configuration);
  /** @param change a step that the settings, as read last, may not have yet */
  const record = (change: Partial<MigrationSettings> = {}): void => recordEngines(directory, configuration.clusterId, { ...connection.settings(), ...change });
  const progressTo = async (side: Side): Promise<ProgressFiles> => {
    const sides = connection.sides();
    const [from, to] = await Promise.all([sides[otherSide(side)], sides[side]].map(({ store }) => storeId(store)));
    return new ProgressFiles(path.join(directory, 'migration', `${from}-to-${to}`));
  };
  /** With the stores that lists are copied from and to. The second takes no more writes once the plan has changed. */
  const whileMarked = async <T>(run: (source: CheckPorts['target'], target: CheckPorts['target']) => Promise<T>, onRefusal: (refusal: MigrateRefused) => void = () => {}): Promise<T> => {
    const sides = connection.sides();
    if (await isCopying(connection.reports, systemClock)) throw new MigrateRefused('lists are being copied already, by another command: end it first');
    const mark = await markCopying({ store: connection.engine.migration!.unheld, plan: connection.plan, clock: systemClock });
    const { serving } = connection.plan();
    try {
      return await run(sides[serving].store, guarded(sides[otherSide(serving)].store, mark.objection, onRefusal));
    } finally {
      await mark.end();
    }
  };
  const copy = async (isOnce: boolean): Promise<boolean> => {
    const refused = new AbortController();
    const isComplete = await whileMarked(
      async (source, target) =>
        copyLists({ source, target, progress: await progressTo(otherSide(connection.plan().serving)), pace, workers, isOnce, ending: AbortSignal.any([ending.signal, refused.signal]), print: say }),
      (refusal) => refused.abort(refusal),
    );
    if (refused.signal.aborted) throw refused.signal.reason as MigrateRefused;
    return isComplete;
  };
  try {
    // An older version, or a command that was killed, may have left a step unrecorded.
    record();
    switch (verb) {
      case 'status': {
        connection.sides();
        const plan = connection.plan();
        const reports = await firstValueFrom(connection.reports());
        const other = otherSide(plan.serving);
        const coveredMs = await progressTo(other).then(
          (progress) => progress.state().coveredMs,
          (error: Error) => {
            say(`${names[other]} cannot be reached: ${error.message}`);
            return null;
          },
        );
        standingLines({ plan, names, coveredMs, isCopying: await isCopying(connection.reports, systemClock), nowMs: systemClock.wallMs() }, command).forEach(say);
        laggingLines(reports, connection.version()).forEach(say);
        return 0;
      }
      case 'copy':
        await copy(values.once ?? false);
        return 0;
      case 'check': {
        const sides = connection.sides();
        const { serving } = connection.plan();
        const compare = (source: CheckPorts['target'], target: CheckPorts['target'], isMending: boolean): Promise<number> =>
          checkLists({ source, target, pace, workers, report: path.resolve(values.report ?? 'differences.jsonl'), isMending, print: say });
        const different = values.mend === true ? whileMarked((source, target) => compare(source, target, true)) : compare(sides[serving].store, sides[otherSide(serving)].store, false);
        return (await different) === 0 ? 0 : 1;
      }
      case 'shadow':
        connection.sides();
        await follow(connection.steps.follow({ ...(values.writes !== undefined && { shadowWrites: shareIn('--writes', values.writes) }), ...(values.reads !== undefined && { shadowReads: shareIn('--reads', values.reads) }) }));
        say('all gateways follow');
        return 0;
      case 'both': {
        if (word !== 'on' && word !== 'off') throw new MigrateRefused(USAGE);
        const other = otherSide(connection.plan().serving);
        const { store } = connection.sides()[other];
        if (word === 'on') {
          await storeId(store).catch((error: Error) => {
            throw new MigrateRefused(`${names[other]} cannot be reached, so no write would be acknowledged: ${error.message}`);
          });
        }
        // Whenever this command is killed, the record must not name an engine that misses writes.
        if (word === 'off') record({ writesBoth: false });
        await follow(connection.steps.follow({ writesBoth: word === 'on' }));
        record({ writesBoth: word === 'on' });
        say(word === 'on' ? 'from now on, a write is acknowledged once both stores have it' : 'from now on, only the store that serves gets the writes');
        return 0;
      }
      case 'serve':
        if (word !== 'new' && word !== 'old') throw new MigrateRefused(USAGE);
        return await serve(word, connection, copy).finally(record);
      case 'from':
        if (word === undefined) throw new MigrateRefused(USAGE);
        return await importLists(word, values, { target: connection.engine.store, follows: values.follow ?? false, pace, workers, ending: ending.signal, print: say });
      default:
        throw new MigrateRefused(USAGE);
    }
  } finally {
    await connection.close();
  }
}

/** @returns the exit code */
async function serve(side: Side, connection: Connection, copy: (isOnce: boolean) => Promise<boolean>): Promise<number> {
  connection.sides();
  const plan = connection.plan();
  if (plan.serving === side) {
    say(`the ${side} store serves already`);
    return 0;
  }
  if (!plan.writesBoth) throw new MigrateRefused(`devices could miss writes: first ${command('copy', '--once')}, then ${command('both', 'on')}`);
  // Some gateways may not have followed it yet, if that command was ended.
  await follow(connection.steps.follow({ writesBoth: true }));
  const version = connection.version();
  say('copying what may still differ ...');
  if (!(await copy(true))) return 1;
  await follow(connection.steps.ready());
  const startMs = systemClock.monotonicMs();
  await follow(connection.steps.serveFrom(side, () => connection.objectionSince(version)));
  say(`the ${side} store serves. Writes waited for ${Math.round(systemClock.monotonicMs() - startMs)} ms at most, and go to both stores until ${command('both', 'off')}`);
  return 0;
}

const follow = (step$: Observable<never>): Promise<unknown> => lastValueFrom(step$, { defaultValue: null });

function shareIn(option: string, text: string): number {
  const share = /^\d{1,3}(\.\d{1,2})?%$/.test(text) ? Number(text.slice(0, -1)) / 100 : NaN;
  if (!(share >= 0 && share <= 1)) throw new MigrateRefused(`${option} is ${JSON.stringify(text)}: expected a percentage such as 5%`);
  return share;
}

const namesOf = ({ engine }: { readonly engine: string }): Readonly<Record<Side, string>> => ({ old: engine, new: engine === 'cassandra' ? 'triptych' : 'cassandra' });

function parse() {
  const own = { data: { type: 'string' }, once: { type: 'boolean' }, follow: { type: 'boolean' }, mend: { type: 'boolean' }, report: { type: 'string' }, writes: { type: 'string' }, reads: { type: 'string' } } as const;
  const common = { rate: { type: 'string' }, between: { type: 'string' }, workers: { type: 'string' }, help: { type: 'boolean', short: 'h' } } as const;
  try {
    return parseArgs({ allowPositionals: true, options: { ...own, ...common, ...SOURCE_OPTIONS } });
  } catch (error) {
    throw new MigrateRefused(`${(error as Error).message}\n${USAGE}`);
  }
}

try {
  process.exitCode = await main();
} catch (error) {
  const isKnown = [MigrateRefused, SourceRefused, ConfigurationRefused, GatewaysBehind, TriptychError].some((kind) => error instanceof kind);
  if (!isKnown) throw error;
  console.error(`triptych: ${(error as Error).message}`);
  process.exitCode = 1;
}
