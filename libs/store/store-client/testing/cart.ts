/** One item of an updatable map in a simulated cluster, with PREPARE and COMMIT as separate steps. */
import type { Operation } from '@app/contracts';
import { objectIn } from '@app/list-store/testing';
import type { TestCluster } from '@app/store/testing';

export const CART = { table: 'user-maps', row: 'smith@cart' };

export function cartIn(cluster: TestCluster) {
  const prepare = (operation: Operation, via = 'a1', seen?: Uint8Array) =>
    cluster.run(cluster.node(via).prepare({ ...CART, item: 'rice', operation, seen }, cluster.context()));
  const commit = ({ delta, seen }: ReturnType<typeof prepare>) =>
    cluster.run(cluster.node('a1').commit({ ...CART, delta: delta!, seen }, cluster.context()));
  const read = (via = 'b1', seen?: Uint8Array) =>
    cluster.run(cluster.node(via).list({ ...CART, limit: 9, seen }, cluster.context()));
  return {
    cluster,
    prepare,
    commit,
    read,
    write: (...args: Parameters<typeof prepare>) => commit(prepare(...args)),
    rice: () => objectIn(read().items[0] ?? null),
    stored: () => cluster.nodes.map((node) => cluster.node(node).rows.versions(CART, 'rice').length),
  };
}
