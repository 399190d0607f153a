/** Dismisses the report of possible data loss, which /admin/state shows as `store.slotSync.possibleLoss`. */
import type { AdminRoute } from '@app/admin-api';
import type { StoreNode } from '@app/store';

export function possibleLossRoute(node: Pick<StoreNode, 'stats' | 'dismissPossibleLoss'>): AdminRoute {
  const dismiss = (): Promise<object> =>
    new Promise((resolve, reject) => {
      const dismissed = node.stats().slotSync.possibleLoss;
      node.dismissPossibleLoss((error) => (error === undefined ? resolve({ dismissed }) : reject(error)));
    });
  return {
    method: 'DELETE',
    path: 'possible-loss',
    description:
      'Dismisses the report that acknowledged writes may have been lost. Returns `{"dismissed": ...}` with the report, ' +
      'or with null if there was none.',
    handle: dismiss,
  };
}
