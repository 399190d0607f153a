/** A gateway follows the catalog of a simulated cluster, through the waiting calls of the production client. */
import { expect, it, vi } from 'vitest';
import { serviceContext } from '@app/contracts';
import { clientOf } from '@app/store-client/testing';
import { testCluster } from '@app/store/testing';
import { editCatalog } from '../catalog-editor.js';
import { encodeFilm, FILM_STAMPS, shardOf } from '../catalog-rows.js';
import { StoredCatalog } from '../stored-catalog.js';
import { aFilm } from '../testing/catalog-writes.js';
import { CatalogReader } from './catalog-reader.js';

it('a gateway reads no row twice after its start or the loss of a node, and still sees each change within seconds', () => {
  const cluster = testCluster({ seed: 1, zones: ['zone-a', 'zone-b', 'zone-c'], nodesPerZone: 1 });
  const { store, clock, transport } = clientOf(cluster);
  const editor = clientOf(cluster, 'zone-b', transport).store;
  const context = () => serviceContext('test', clock.monotonicMs() + 2_000);
  const [first, lost] = [cluster.nodes[0]!, cluster.nodes[2]!];
  const list = vi.spyOn(store, 'list');
  const checksIn = (durationMs: number): number => {
    list.mockClear();
    cluster.advance(durationMs);
    return list.mock.calls.filter(([{ row }]) => row === FILM_STAMPS.row).length;
  };
  // This replica reports its digests later than the others.
  transport.crash(lost);
  store.start();
  const reader = new CatalogReader(new StoredCatalog(store, { clock }), clock);
  reader.following$.subscribe();
  cluster.advance(3_000);
  transport.start(lost);
  expect(checksIn(20_000)).toBe(0);
  transport.crash(first);
  expect(checksIn(60_000)).toBe(2);

  editCatalog(editor, { put: [aFilm('new')] }, context).subscribe();
  cluster.advance(2_500);
  expect(reader.index.search('new', 1)).toEqual(['new']);
  cluster.advance(20_000);
  const add = [{ item: 'new', value: encodeFilm(aFilm('new', { title: 'Late' }), 0) }];
  editor.writeAll({ ...shardOf('new'), add, level: 'QUORUM' }, context()).subscribe();
  cluster.advance(2_000);
  expect(reader.fresh!.film('new')!.title).toBe('Late');
});
