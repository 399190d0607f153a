/** The keys that a cluster exchanges with other regions. */
import { createHash } from 'node:crypto';
import { z } from 'zod';
import type { RegionKeys } from '@app/admin-api';
import { type CertifiedName, ID_PATTERN } from '@app/contracts';
import type { ClusterState } from '../cluster-state.js';

const Name = z.string().regex(ID_PATTERN);
/** A cluster id also names a directory. */
export const ClusterId = Name.refine((id) => !/^\.+$/.test(id));

export const RegionStores = z
  .array(
    z.object({ name: Name, key: z.string().max(64), host: z.string().min(1).max(253), adminPort: z.int().min(1).max(65_535) }),
  )
  .min(1);

export const ReceivedKeys: z.ZodType<RegionKeys> = z.object({
  stores: RegionStores,
  removed: z.array(Name),
  authorities: z.array(z.string()).max(16),
  secrets: z.array(z.string().regex(/^[0-9a-f]{64}$/)).max(64),
});

export interface OtherRegion {
  readonly clusterId: string;
  readonly name: string;
  /** False after an unlink. The region's token secrets remain valid until they are retired, because devices still hold its tokens. */
  readonly isLinked: boolean;
  readonly keys: RegionKeys;
}

export const otherRegionsIn = (state: ClusterState): OtherRegion[] =>
  state.list('region').flatMap(([clusterId, entry]) => {
    const keys = state.get(`region-keys/${clusterId}`);
    return keys === undefined ? [] : { clusterId, ...entry, keys };
  });

export const linkedRegionsIn = (state: ClusterState): OtherRegion[] => otherRegionsIn(state).filter(({ isLinked }) => isLinked);

export const digestOf = ({ stores, removed, authorities, secrets }: RegionKeys): string =>
  createHash('sha256')
    .update(JSON.stringify([stores, removed, authorities, secrets]))
    .digest('base64url');

/** The name under which a store node of another region calls this cluster. It is not a valid cluster id, so it names no link. */
export const regionCallerName = (clusterId: string, node: string): string => `${clusterId}/${node}`;

/**
 * Returns the identities in the certificate of a store node of another region. The node uses the first in its handshake. The
 * second allows one node's certificate to be revoked.
 */
export const regionNames = (issuer: string, callerName: string): CertifiedName[] =>
  [callerName.split('/')[0]!, callerName].map((name) => ({ clusterId: issuer, role: 'region', name }));
