/** Admin calls for the cluster's record of access control, which gateways read when they start. */
import { z } from 'zod';
import { ADMIN_API, type AdminRoute, adminRoute } from '@app/admin-api';
import { accessVariablesIn } from '@app/environment';
import type { StoreAgent } from '../store-agent.js';

/** The keys of an identity provider can take 512 KiB. */
const BODY_MAX_BYTES = 1024 * 1024;

export function accessRoutes(agent: StoreAgent): AdminRoute[] {
  const { state } = agent;
  return [
    adminRoute(ADMIN_API.accessControl, {
      description: 'Returns the `TRIPTYCH_AUTH` variables that gateways inherit, as `{"variables": {...}}`.',
      async handle() {
        await agent.refresh();
        return { variables: accessVariablesIn(state.get('variables') ?? {}) };
      },
    }),
    adminRoute(ADMIN_API.setAccessControl, {
      description: 'Replaces those variables. Each gateway applies them at its next start. Returns `{}`.',
      body: z.strictObject({ variables: z.record(z.string().regex(/^TRIPTYCH_AUTH(?:_[A-Z_]+)?$/), z.string().min(1)) }),
      bodyMaxBytes: BODY_MAX_BYTES,
      async handle({ variables }) {
        await agent.refresh();
        const before = state.get('variables');
        const others = Object.entries(before ?? {}).filter(([name]) => !(name in accessVariablesIn(before ?? {})));
        // A cluster with variables but no initial members would seem to wait for its zones.
        await agent.write({ variables: { ...Object.fromEntries(others), ...variables }, ...(!before && { bootstrap: [] }) });
        return {};
      },
    }),
  ];
}
