/** A cluster of `npm start`: its store nodes are processes of this machine, and their files are read from its disk. */
import { existsSync, readFileSync } from 'node:fs';
import { TriptychError } from '@app/contracts';
import type { BackupStanding, Mark, MarkAnswer } from '@app/store';
import { NodeCopier, type ArchiveCipher } from '@app/store/adapters';
import { adminCall, type AdminCall, type ClusterRecord, type ProcessRecord } from '@app/cluster-admin';
import { CommandError } from '@app/terminal';
import { absentStore, type BackedUpCluster, type BackedUpStore } from './backed-up-cluster.js';
import { orRefuse } from '../storage/backup-storage.js';

export interface ClusterFiles {
  readonly secretFile: string;
  readonly adminTokenFile: string;
  /** Exists if the cluster serves only requests with a token. */
  readonly authKeyFile: string;
}

const CALL_TIMEOUT_MS = 10_000;

/** @throws CommandError if the keys cannot be read */
export async function clusterOnDisk(
  cluster: ClusterRecord,
  { secretFile, adminTokenFile, authKeyFile }: ClusterFiles,
): Promise<BackedUpCluster> {
  const { clusterId, zones, nodesPerZone, replicationFactor, builds, tls, processes } = cluster;
  return {
    ...{ clusterId, zones, nodesPerZone, replicationFactor, release: builds?.release ?? null },
    open: async (cipher) =>
      processes.flatMap((process) =>
        process.role === 'store' && process.dataDirectory !== null
          ? storeOnDisk(process, process.dataDirectory, adminTokenFile, cipher)
          : [],
      ),
    secret: await orRefuse(secretFile, () => readFileSync(secretFile)),
    ...(tls !== undefined && { tls }),
    ...(existsSync(authKeyFile) && { authKey: readFileSync(authKeyFile, 'utf8') }),
  };
}

function storeOnDisk(
  process: ProcessRecord,
  directory: string,
  adminTokenFile: string,
  cipher: ArchiveCipher | null,
): BackedUpStore {
  const { name } = process;
  let copier: NodeCopier;
  try {
    copier = new NodeCopier(directory, cipher);
  } catch (error) {
    // Its disk may be lost, or it may just be joining.
    return absentStore(name, (error as Error).message);
  }
  if (process.state !== 'running') return { ...absentStore(name, 'it is not running'), close: () => copier.close() };
  const call = <T>(request: Omit<AdminCall, 'timeoutMs'>): Promise<T> =>
    adminCall<T>(adminTokenFile, process, { ...request, timeoutMs: CALL_TIMEOUT_MS });
  const standing = (): Promise<BackupStanding | string | null> =>
    call<BackupStanding>({ method: 'GET', path: 'backup-standing' })
      .catch(nullIfRejected)
      .catch((error: unknown) => `${name} does not respond (${(error as Error).message})`);
  const mark = (body: Mark): Promise<MarkAnswer | string> =>
    call<MarkAnswer>({ method: 'POST', path: 'marks', body }).catch(
      (error: unknown) => `${name} has not written the mark (${(error as Error).message})`,
    );
  const completed = async (body: Mark): Promise<void> =>
    void (await call({ method: 'POST', path: 'completed-marks', body }).catch(nullIfRejected));
  const isLost = (error: unknown): boolean => error instanceof TriptychError && error.code === 'STORE_RECORD_CORRUPT';
  return { name, standing, mark, completed, copy: (...words) => copier.copy(...words), isLost, close: () => copier.close() };
}

/** A node of an earlier release does not have the route. */
function nullIfRejected(error: unknown): null {
  if (error instanceof CommandError) return null;
  throw error;
}
