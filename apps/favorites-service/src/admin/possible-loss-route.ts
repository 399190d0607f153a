/** Dismisses the report of possible data loss, which /admin/state shows as `store.slotSync.possibleLoss`. */
import { ADMIN_API, type AdminRoute, adminRoute } from '@app/admin-api';
import type { StoreNode } from '@app/store';

export function possibleLossRoute(node: Pick<StoreNode, 'stats' | 'dismissPossibleLoss'>): AdminRoute {
  const dismiss = (): Promise<{ dismissed: object | null }> =>
    new Promise((resolve, reject) => {
      const dismissed = node.stats().slotSync.possibleLoss;
      node.dismissPossibleLoss((error) => (error === undefined ? resolve({ dismissed }) : reject(error)));
    });
  return adminRoute(ADMIN_API.dismissPossibleLoss, {
    description:
      'Dismisses the report that acknowledged writes may have been lost. Returns `{"dismissed": ...}` with the report, ' +
      'or with null if there was none.',
    handle: dismiss,
  });
}
