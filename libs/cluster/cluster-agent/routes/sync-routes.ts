/** The calls by which processes replicate the cluster state (../sync/) and gateways renew their certificates. */
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { ADMIN_API, type AdminRoute, adminRoute, type ProcessRole, type SyncReply, TOKEN_CALLER } from '@app/admin-api';
import { TriptychError } from '@app/contracts';
import type { ClusterAgent } from '../cluster-agent.js';
import { AddressSchema } from '../enrollment.js';
import { change } from '../state-keys.js';
import type { StoreAgent } from '../store-agent.js';
import { AUDIT_BATCH_MAX } from '../sync/store-calls.js';
import { claimRoute } from './claim-routes.js';

const STATE_MAX_BYTES = 16 * 1024 * 1024;

const text = z.string().max(1_000);
const Audited = z.object({ by: text, call: text, body: text.optional(), outcome: z.enum(['done', 'unknown']) });
const Sync = z.object({
  digest: z.string(),
  address: AddressSchema.nullable(),
  startedAtMs: z.number(),
  audit: z.array(Audited),
  requiresTokens: z.boolean().optional(),
});
const Entries = z.object({ entries: z.record(z.string(), z.object({ version: z.number(), value: z.unknown() })) });

export function entriesRoute(agent: ClusterAgent): AdminRoute {
  return adminRoute(ADMIN_API.pushEntries, {
    description: 'Merges entries into the cluster state, and responds once they are on disk.',
    access: 'store',
    body: Entries,
    bodyMaxBytes: STATE_MAX_BYTES,
    async handle({ entries }) {
      agent.state.merge(entries);
      const saveFailure = await agent.state.saved();
      if (saveFailure !== null) throw new TriptychError('STORE_READ_ONLY', `cannot save the cluster state: ${saveFailure}`);
      return {};
    },
  });
}

export function syncRoutes(agent: StoreAgent): AdminRoute[] {
  const { state } = agent;
  const accepted = new Map<string, number>();
  return [
    claimRoute(agent, accepted),
    adminRoute(ADMIN_API.sync, {
      description:
        "Returns the cluster state if it differs from the caller's copy, and whether the caller must claim its address.",
      access: 'process',
      body: Sync,
      handle({ digest, address, startedAtMs, audit, requiresTokens = false }, _, { name, role }): SyncReply {
        const held = state.get(`process/${name}`)!;
        for (const entry of audit.slice(0, AUDIT_BATCH_MAX)) {
          // A gateway holds its admin token, but must not speak for anyone else.
          const by = entry.by === TOKEN_CALLER.name ? entry.by : `${name} for ${entry.by}`;
          agent.recordGatewayCall({ ...entry, by, at: new Date(agent.clock.wallMs()).toISOString(), via: name });
        }
        const hasMoved = !isDeepStrictEqual(address, held.address);
        if (address === null && held.isTransient) agent.write(change(`process/${name}`, null)).catch(() => {});
        else if (!hasMoved && requiresTokens !== (held.requiresTokens ?? false))
          agent.write(change(`process/${name}`, { ...held, requiresTokens: requiresTokens || undefined })).catch(() => {});
        const guardedApplications = agent.replicas.guardedApplications();
        return {
          ...(guardedApplications.length > 0 && { guardedApplications }),
          ...(state.digestFor(role as ProcessRole) !== digest && { entries: state.entriesFor(role as ProcessRole) }),
          ...(address !== null && (hasMoved || accepted.get(name) !== startedAtMs) && { mustClaim: true }),
        };
      },
    }),
    adminRoute(ADMIN_API.renewCertificate, {
      description: 'Issues the wire certificate of the calling process.',
      access: 'process',
      handle(_body, _parameters, { name, role }) {
        const issued = agent.issue([{ clusterId: agent.options.clusterId, role, name }]);
        if (issued === null) throw new TriptychError('REQUEST_CONFLICT', `${agent.options.name} does not manage certificates`);
        return issued;
      },
    }),
  ];
}
