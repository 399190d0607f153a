/** The command `backup`: once, or with `--every` until Ctrl-C. */
import { backupLocation } from '@app/environment';
import { type ClusterRecord, secretFilesIn } from '@app/cluster-admin';
import { CommandError, readDuration } from '@app/terminal';
import type { BackedUpCluster } from './backed-up-cluster.js';
import { backUpInTurn } from './back-up-in-turn.js';
import { isBehind, writeReport, type BackupState } from './backup-report.js';
import { clusterOnDisk } from './cluster-on-disk.js';
import { keepBackingUp } from './continuous-backup.js';
import { untilStopped } from '../stopping.js';

export interface BackupWords {
  readonly to: string;
  readonly keep?: string | undefined;
  readonly every?: string | undefined;
}

export interface BackupPorts {
  readonly keyFile: string | null;
  readonly readCluster: () => Promise<BackedUpCluster>;
  /** Receives what has changed. @param location of the backup */
  readonly report: (location: string, state: Partial<BackupState>) => void;
  readonly print: (line: string) => void;
}

export interface LocalBackupPorts extends Pick<BackupPorts, 'keyFile' | 'print'> {
  readonly dataDirectory: string;
  readonly readCluster: () => Promise<ClusterRecord>;
}

/** Each run makes the nodes close a segment of their logs. */
const SHORTEST_MS = 5_000;

/** For a cluster of `npm start`. @returns and throws as runBackupOf */
export function runBackup(words: BackupWords, { dataDirectory, readCluster, ...ports }: LocalBackupPorts): Promise<number> {
  return runBackupOf(words, {
    ...ports,
    readCluster: async () => clusterOnDisk(await readCluster(), secretFilesIn(dataDirectory)),
    report: (location, state) => {
      try {
        writeReport(dataDirectory, location, state);
      } catch (error) {
        // The backup is worth more than what `status` says of it.
        ports.print(`status cannot show this backup: ${(error as Error).message}`);
      }
    },
  });
}

/** @returns the exit code: 1 if a continuous backup was behind when it was ended   @throws CommandError */
export async function runBackupOf(
  { to, keep, every }: BackupWords,
  { keyFile, readCluster, report: reportOf, print }: BackupPorts,
): Promise<number> {
  const location = backupLocation(to);
  const keepMs = keep === undefined ? null : readDuration('--keep', keep);
  const request = { to: location, keyFile, keepMs, print };
  const everyMs = every === undefined ? null : readDuration('--every', every);
  if (everyMs !== null && everyMs < SHORTEST_MS)
    throw new CommandError(`--every is ${JSON.stringify(every)}: expected at least ${SHORTEST_MS / 1_000}s`);
  let state: BackupState = { coveredMs: null, withinMs: everyMs, failure: null };
  const report = (change: Partial<BackupState>): void => {
    state = { ...state, ...change };
    reportOf(location, change);
  };
  /** Describes the work that is left undone if the command stops now; null if there is none. */
  const shortfall = (): string | null => {
    if (state.coveredMs === null) return 'the backup was not complete; run it again to resume';
    return state.failure !== null || isBehind(state, Date.now()) ? 'the backup was behind' : null;
  };
  return untilStopped(shortfall, async (ending) => {
    if (everyMs !== null) {
      if (await keepBackingUp({ ...request, readCluster, everyMs, ending, report })) return 0;
      print((ending.reason as Error).message);
      return 1;
    }
    const cluster = await readCluster();
    try {
      report({ coveredMs: await backUpInTurn({ ...request, cluster, ending }), withinMs: null, failure: null });
    } catch (error) {
      report({ failure: (error as Error).message });
      throw error;
    }
    return 0;
  });
}
