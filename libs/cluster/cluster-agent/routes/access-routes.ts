/** Admin calls for the cluster's record of access control, which gateways read when they start. */
import { z } from 'zod';
import { ADMIN_API, type AdminRoute, adminRoute } from '@app/admin-api';
import { accessRecordIn } from '../principals.js';
import type { StoreAgent } from '../store-agent.js';

/** The keys of an identity provider can take 512 KiB. */
const BODY_MAX_BYTES = 1024 * 1024;
const APPLY_WAIT_MS = 2_000;

export function accessRoutes(agent: StoreAgent): AdminRoute[] {
  const { state } = agent;
  return [
    adminRoute(ADMIN_API.accessControl, {
      description: 'Returns the `TRIPTYCH_AUTH` variables that gateways inherit, as `{"variables": {...}}`.',
      async handle() {
        await agent.refresh();
        return { variables: accessRecordIn(state), isOfHosts: state.get('variables') !== undefined };
      },
    }),
    adminRoute(ADMIN_API.setAccessControl, {
      description: 'Replaces those variables. Each gateway applies them at its next start. Returns `{}`.',
      body: z.strictObject({ variables: z.record(z.string().regex(/^TRIPTYCH_AUTH(?:_[A-Z_]+)?$/), z.string().min(1)) }),
      bodyMaxBytes: BODY_MAX_BYTES,
      async handle({ variables }) {
        await agent.refresh();
        const [before, record] = [state.get('variables'), accessRecordIn(state)];
        const others = Object.fromEntries(Object.entries(before ?? {}).filter(([name]) => !(name in record)));
        await agent.write(before === undefined ? { 'access-control': variables } : { variables: { ...others, ...variables } });
        // A gateway that is stopped before its next pull may start again before any store node does.
        await agent.untilApplied(APPLY_WAIT_MS);
        return {};
      },
    }),
  ];
}
