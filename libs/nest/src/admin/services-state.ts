import { ADMIN_API, type AdminRoute, adminRoute } from '@app/admin-api';
import type { ProtectedServices } from '../services/protected-services.js';

export function servicesState(services: ProtectedServices): AdminRoute {
  return adminRoute(ADMIN_API.services, {
    description:
      'Returns the statistics of the service layer: circuit states, retries, hedged calls and collapsed lookups. ' +
      '`services` lists the transport, the policy in effect, the concurrency, the fallbacks and the batches of each service.',
    handle: () => services.statistics(),
  });
}
