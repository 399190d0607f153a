/** Finds the erasure records that `restore` and `export` take from outside the backup: saved files, and the backup's own cluster. */
import { readFileSync } from 'node:fs';
import { Option } from '@commander-js/extra-typings';
import { lastValueFrom } from 'rxjs';
import { type BackupSource, type ErasureSource, erasuresOfStoppedCluster } from '@app/backup';
import { type ClusterChoice, Contexts, dataDirectoryOf, readClusterFile } from '@app/cluster-admin';
import { serviceContext } from '@app/contracts';
import { type Environment, localPath } from '@app/environment';
import { decodeText } from '@app/files';
import { storeNodesOfHost } from '@app/host';
import { withConnection } from '@app/migration-control';
import { parseErasures, readErasures } from '@app/privacy';
import { CommandError } from '@app/terminal';
import { systemClock } from '@app/time';
import type { Context } from '../context.js';
import { clusterOf } from './backup-options.js';

/** The cluster may be the one that was lost. */
const CONNECT_TIMEOUT_MS = 5_000;
const CALL_TIMEOUT_MS = 10_000;

export const erasuresOption = () =>
  new Option(
    '--erasures <file>',
    'also leave out the users in this file from `triptych users erasures --save`; repeatable',
  ).argParser((file, files: string[] | undefined) => [...(files ?? []), localPath(file, '--erasures')]);

/** @throws CommandError if a file cannot be read or is invalid */
export function savedErasures(files: readonly string[] = []): ErasureSource[] {
  return files.map((name) => {
    try {
      return { name, erasures: parseErasures(decodeText(readFileSync(name), 'the file')), isFile: true };
    } catch (error) {
      throw new CommandError(`${name} cannot be used: ${(error as Error).message}`, { cause: error });
    }
  });
}

/**
 * Returns a function that reads the erasures of the cluster that was backed up, if this machine can reach it. Another cluster's
 * records are used only if it is `chosen`, because the same user id may belong to a different person there.
 */
export function erasuresOfOrigin(context: Context, chosen: ClusterChoice = {}): NonNullable<BackupSource['erasuresOfOrigin']> {
  return async ({ clusterId, dataDirectory }) => {
    const isChosen = (chosen.data ?? chosen.context) !== undefined;
    const origins = choicesOf(clusterId, dataDirectory, context.environment);
    const failures: string[] = [];
    const found: ErasureSource[] = [];
    for (const choice of isChosen ? [chosen, ...origins] : origins) {
      try {
        found.push(await readCluster(choice, context));
        break;
      } catch (error) {
        const name = choice.context === undefined ? (choice.data ?? clusterId) : `context ${choice.context}`;
        failures.push(
          `cannot read the erasure records of the cluster${choice === chosen ? '' : ' that was backed up'} (${name}): ${(error as Error).message}`,
        );
      }
    }
    if (found.length === 0 && chosen.data !== undefined) {
      try {
        const ofHost = await readStoppedHost(chosen.data, context);
        if (ofHost !== null) return [ofHost];
      } catch (error) {
        failures.push(`cannot read the erasure records of the host in ${chosen.data}: ${(error as Error).message}`);
      }
    }
    for (const failure of failures) context.output.warn(failure);
    if (isChosen && found.length === 0)
      throw new CommandError('erased users could be included: to export without those records, omit --data and --context');
    return found;
  };
}

/** Returns null if the directory does not belong to a host with a store node. */
async function readStoppedHost(data: string, { environment, output }: Context): Promise<ErasureSource | null> {
  const processes = storeNodesOfHost(dataDirectoryOf(data, environment)).map((node) => ({ ...node, role: 'store' as const }));
  if (processes.length === 0) return null;
  const erasures = await erasuresOfStoppedCluster({ clusterId: processes[0]!.clusterId, processes });
  output.warn(
    `The cluster does not respond, so the erasure records are read from the host in ${data}. One host may hold only some of ` +
      'them, so erased users may be included. To use all records, start the cluster or pass --erasures FILE.',
  );
  return { name: `the stopped host in ${data}`, erasures, isPartial: true };
}

/** Finds the ways to reach the cluster with this id, without contacting any cluster. */
function choicesOf(clusterId: string, dataDirectory: string | undefined, environment: Environment): ClusterChoice[] {
  const directories = new Set([dataDirectory, orNull(() => dataDirectoryOf(undefined, environment))]);
  const local = [...directories].flatMap((data) =>
    data && orNull(() => readClusterFile(data)?.clusterId) === clusterId ? [{ data }] : [],
  );
  const contexts = new Contexts(environment);
  const names = (orNull(() => contexts.names()) ?? []).filter(
    (name) => orNull(() => contexts.read(name).clusterId) === clusterId,
  );
  // With TRIPTYCH_DATA_DIR, the variables describe a store node that is being restored.
  const { TRIPTYCH_CLUSTER_ID, TRIPTYCH_SEEDS, TRIPTYCH_DATA_DIR } = environment;
  const byVariables = TRIPTYCH_CLUSTER_ID === clusterId && TRIPTYCH_SEEDS && !TRIPTYCH_DATA_DIR ? [{}] : [];
  return [...local, ...names.slice(0, 1).map((name) => ({ context: name })), ...byVariables];
}

async function readCluster({ data, context: name }: ClusterChoice, context: Context): Promise<ErasureSource> {
  // The variables of a backup need no zone, but a connection does.
  const environment = { TRIPTYCH_ZONE: 'any', ...context.environment };
  const cluster = await clusterOf({ data, context: name }, { ...context, environment }, { wire: true });
  const stopped = await cluster.stoppedDirectory();
  const record = stopped === null ? null : readClusterFile(stopped);
  if (record !== null) {
    if (record.engine === 'cassandra') throw new CommandError('it is not running');
    return { name: `the stopped cluster in ${stopped}`, erasures: await erasuresOfStoppedCluster(record) };
  }
  const signal = AbortSignal.timeout(CONNECT_TIMEOUT_MS);
  const options = { cluster, directory: cluster.dataDirectory ?? '', build: context.build, reportsAs: null, signal };
  const call = () => serviceContext('restore', systemClock.monotonicMs() + CALL_TIMEOUT_MS);
  const erasures = await withConnection(options, ({ engine }) => lastValueFrom(readErasures(engine.store, call)));
  return { name: 'the running cluster', erasures };
}

function orNull<T>(read: () => T): T | null {
  try {
    return read();
  } catch {
    return null;
  }
}
