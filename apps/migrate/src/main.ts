/** `migrate`: moves lists from one store to another while devices use them. docs/MIGRATION.md describes the steps. */
import { environmentOfCluster } from '@app/cluster-admin';
import { hostname } from 'node:os';
import path from 'node:path';
import { CommandError, commandTo, userName } from '@app/terminal';
import { ConfigurationError, localPath, migrateConfiguration } from '@app/environment';
import { unlessAborted } from '@app/runtime';
import { TriptychError } from '@app/contracts';
import { type CheckPorts, GatewaysBehind, otherSide, type Side } from '@app/migration';
import type { MigrationSettings } from '@app/settings';
import { systemClock } from '@app/time';
import { firstValueFrom, lastValueFrom, type Observable } from 'rxjs';
import {
  checkLists,
  connect,
  type Connection,
  copyLists,
  guarded,
  isCopying,
  markCopying,
  paceOf,
  ProgressFiles,
  recordEngines,
  runUntilStopped,
  storeId,
  laggingLines,
  standingLines,
} from '@app/migration-control';
import { commandLineOf, USAGE } from './command-line.js';
import { importLists, SourceError } from '@app/import';

const command = (...words: string[]): string => commandTo('migrate', ...words);

const say = (line: string): void => console.log(line);

async function main(ending: AbortSignal): Promise<number> {
  const line = commandLineOf(process.argv.slice(2));
  if (line === null) {
    say(USAGE);
    return 0;
  }
  const { verb, argument, values } = line;
  const directory = localPath(values.data ?? (process.env['TRIPTYCH_DATA'] || '.triptych'), '--data');
  const environment =
    process.env['TRIPTYCH_SEEDS'] === undefined || values.data !== undefined
      ? environmentOfCluster(directory, process.env)
      : process.env;
  const workers = Number(values.workers ?? 8);
  if (!Number.isInteger(workers) || workers < 1 || workers > 256) {
    throw new CommandError('--workers: expected a whole number from 1 to 256');
  }
  const pace = paceOf(values.rate, values.between);
  const configuration = migrateConfiguration(environment);
  const writesAs = verb === 'from' ? `import-${hostname()}-${process.pid}` : null;
  const connection = await unlessAborted(connect(configuration, userName(), writesAs), ending);
  const names = namesOf(configuration);
  /** @param change a step that the settings, as read last, may not have yet */
  const record = (change: Partial<MigrationSettings> = {}): void =>
    recordEngines(directory, configuration.clusterId, { ...connection.settings(), ...change });
  const progressTo = async (side: Side): Promise<ProgressFiles> => {
    const sides = connection.sides();
    const [from, to] = await Promise.all([sides[otherSide(side)], sides[side]].map(({ store }) => storeId(store)));
    return new ProgressFiles(path.join(directory, 'migration', `${from}-to-${to}`));
  };
  /** With the stores that lists are copied from and to. The second takes no more writes once the plan has changed. */
  const whileMarked = async <T>(
    run: (source: CheckPorts['target'], target: CheckPorts['target']) => Promise<T>,
    onRefusal: (refusal: CommandError) => void = () => {},
  ): Promise<T> => {
    const sides = connection.sides();
    if (await unlessAborted(isCopying(connection.reports, systemClock), ending)) {
      throw new CommandError('another command is already copying lists: stop that command first');
    }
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
        copyLists({
          source,
          target,
          progress: await progressTo(otherSide(connection.plan().serving)),
          pace,
          workers,
          isOnce,
          ending: AbortSignal.any([ending, refused.signal]),
          print: say,
        }),
      (refusal) => refused.abort(refusal),
    );
    if (refused.signal.aborted) throw refused.signal.reason as CommandError;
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
        standingLines(
          { plan, names, coveredMs, isCopying: await isCopying(connection.reports, systemClock), nowMs: systemClock.wallMs() },
          command,
        ).forEach(say);
        laggingLines(reports, connection.version()).forEach(say);
        return 0;
      }
      case 'copy':
        return (await copy(values.once ?? false)) ? 0 : 1;
      case 'check': {
        const sides = connection.sides();
        const { serving } = connection.plan();
        const compare = (source: CheckPorts['target'], target: CheckPorts['target'], isMending: boolean): Promise<number> =>
          checkLists({
            source,
            target,
            pace,
            workers,
            report: localPath(values.report ?? 'differences.jsonl', '--report'),
            isMending,
            ending,
            print: say,
          });
        const different =
          values.mend === true
            ? whileMarked((source, target) => compare(source, target, true))
            : compare(sides[serving].store, sides[otherSide(serving)].store, false);
        return (await different) === 0 ? 0 : 1;
      }
      case 'shadow':
        connection.sides();
        await follow(
          connection.steps.follow({
            ...(values.writes !== undefined && { shadowWrites: shareIn('--writes', values.writes) }),
            ...(values.reads !== undefined && { shadowReads: shareIn('--reads', values.reads) }),
          }),
          ending,
        );
        say('all gateways follow');
        return 0;
      case 'both': {
        const writesBoth = argument === 'on';
        const other = otherSide(connection.plan().serving);
        const { store } = connection.sides()[other];
        if (writesBoth) {
          await storeId(store).catch((error: Error) => {
            throw new CommandError(`${names[other]} cannot be reached, so no write would be acknowledged: ${error.message}`);
          });
        }
        // Whenever this command is killed, the record must not name an engine that misses writes.
        ending.throwIfAborted();
        if (!writesBoth) record({ writesBoth: false });
        await follow(connection.steps.follow({ writesBoth }), ending);
        record({ writesBoth });
        say(
          writesBoth
            ? 'from now on, a write is acknowledged once both stores have it'
            : 'from now on, writes go only to the serving store',
        );
        return 0;
      }
      case 'serve':
        return await serve(argument as Side, connection, copy, ending).finally(record);
      case 'from':
        return await importLists(argument, values, {
          target: connection.engine.store,
          follows: values.follow ?? false,
          pace,
          workers,
          ending,
          print: say,
        });
    }
  } finally {
    await connection.close();
  }
}

/** @returns the exit code */
async function serve(
  side: Side,
  connection: Connection,
  copy: (isOnce: boolean) => Promise<boolean>,
  ending: AbortSignal,
): Promise<number> {
  connection.sides();
  const plan = connection.plan();
  if (plan.serving === side) {
    say(`the ${side} store serves already`);
    return 0;
  }
  if (!plan.writesBoth)
    throw new CommandError(`devices could miss writes: first ${command('copy', '--once')}, then ${command('both', 'on')}`);
  // Some gateways may not have followed it yet, if that command was ended.
  await follow(connection.steps.follow({ writesBoth: true }), ending);
  const version = connection.version();
  say('copying what may still differ ...');
  if (!(await copy(true))) return 1;
  await follow(connection.steps.ready(), ending);
  const startMs = systemClock.monotonicMs();
  // A cutover is not interrupted, because it holds device writes until it ends.
  await lastValueFrom(
    connection.steps.serveFrom(side, () => connection.objectionSince(version)),
    { defaultValue: null },
  );
  say(
    `the ${side} store serves. Writes waited for ${Math.round(systemClock.monotonicMs() - startMs)} ms at most, and go to both stores until ${command('both', 'off')}`,
  );
  return 0;
}

/** After a signal, starts no further step and does not wait for the gateways. */
async function follow(step$: Observable<never>, ending: AbortSignal): Promise<void> {
  ending.throwIfAborted();
  await unlessAborted(lastValueFrom(step$, { defaultValue: null }), ending);
}

function shareIn(option: string, text: string): number {
  const share = /^\d{1,3}(\.\d{1,2})?%$/.test(text) ? Number(text.slice(0, -1)) / 100 : NaN;
  if (!(share >= 0 && share <= 1))
    throw new CommandError(`${option} is ${JSON.stringify(text)}: expected a percentage such as 5%`);
  return share;
}

const namesOf = ({ engine }: { readonly engine: string }): Readonly<Record<Side, string>> => ({
  old: engine,
  new: engine === 'cassandra' ? 'triptych' : 'cassandra',
});

try {
  await runUntilStopped(main);
} catch (error) {
  const isKnown = [CommandError, SourceError, ConfigurationError, GatewaysBehind, TriptychError].some(
    (kind) => error instanceof kind,
  );
  if (!isKnown) throw error;
  console.error(`triptych: ${(error as Error).message}`);
  process.exitCode = 1;
}
