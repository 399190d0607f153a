/**
 * Applies the stages of a rotation where the keys are stored. In production, a store node changes the cluster state, so the keys
 * never leave the cluster. A local cluster keeps its keys in files, where backups and earlier releases expect them.
 */
import path from 'node:path';
import {
  ADMIN_API,
  applyKeyStage,
  callTo,
  type KeyList,
  type KeyStage,
  newSecret,
  OTHER_ROTATION,
  secretOf,
  secretsIn,
} from '@app/admin-api';
import { authorityNameOf, type CertifiedKey, newAuthority, readAuthorities, writeAuthorities } from '@app/certificates';
import { TriptychError } from '@app/contracts';
import { replaceFile, tryLock } from '@app/files';
import { CommandError } from '@app/terminal';
import { systemClock } from '@app/time';
import type { ClusterAccess } from '../admin-call.js';
import { certificatesIn, ROTATION_LOCK, secretFilesIn } from '../directory-layout.js';
import { issueCertificates } from '../operator-network.js';

/** Returns the ids of the keys after the stage. */
export type ApplyStage = (stage: KeyStage) => Promise<readonly string[]>;

const WRITE_TIMEOUT_MS = 30_000;
const ROTATIONS = { 'token-secrets': ADMIN_API.rotateTokenSecrets, authorities: ADMIN_API.rotateAuthorities };

export const keysInClusterState =
  (cluster: Pick<ClusterAccess, 'call'>, keys: keyof typeof ROTATIONS): ApplyStage =>
  async (body) =>
    (await cluster.call(callTo(ROTATIONS[keys], { body, timeoutMs: WRITE_TIMEOUT_MS }))).ids;

export function localTokenSecrets(dataDirectory: string): ApplyStage {
  const { secretFile } = secretFilesIn(dataDirectory);
  return stagesOf<string>(dataDirectory, {
    read: () => secretsIn(secretFile),
    write: (keys) => replaceFile(secretFile, `${keys.join('\n')}\n`),
    create: newSecret,
    idOf: (key) => secretOf(key).id,
  });
}

export function localAuthorities(dataDirectory: string, clusterId: string): ApplyStage {
  const directory = certificatesIn(dataDirectory);
  return stagesOf<CertifiedKey>(dataDirectory, {
    read: () => readAuthorities(directory),
    write(authorities) {
      writeAuthorities(directory, authorities);
      issueCertificates({ directory, clusterId }, []);
    },
    create: () => newAuthority(clusterId, systemClock.wallMs()),
    idOf: authorityNameOf,
  });
}

const stagesOf =
  <Key>(dataDirectory: string, list: KeyList<Key>): ApplyStage =>
  async (stage) => {
    const lock = tryLock(path.join(dataDirectory, ROTATION_LOCK));
    if (lock === null) throw new CommandError(OTHER_ROTATION);
    try {
      return await applyKeyStage(list, stage);
    } catch (error) {
      throw error instanceof TriptychError ? new CommandError(error.message, { cause: error }) : error;
    } finally {
      lock.release();
    }
  };
