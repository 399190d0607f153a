/** A gateway with declared lists during a migration, next to a gateway without lists, in virtual time. */
import { Test } from '@nestjs/testing';
import { throwError } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { TriptychError } from '@app/contracts';
import { defineList } from '@app/services';
import { LiveSettings } from '@app/settings';
import { TriptychModule } from '../triptych.module.js';
import { memoryConnection } from '../../../../apps/gateway/src/testing/create-test-gateway.js';
import { SimulatedMigration } from '../../../engines/migration/testing/simulated-migration.js';
import { StoreConnection } from '../store/store-connection.js';
import { CLOCK, LOG } from '../tokens.js';
import { ListsModule } from './lists.module.js';

const SEEN = { service: defineList('seen', { kind: 'set' }), routes: false };

/** Runs ListsModule in gateway-a, and returns its warnings. */
async function start(cluster: SimulatedMigration): Promise<string[]> {
  const { migrating: migration, settings } = cluster.gateways[0]!;
  const warnings: string[] = [];
  const builder = Test.createTestingModule({
    imports: [TriptychModule.forRoot({ seeds: [], clusterId: 'test', zone: 'zone-a' }), ListsModule.forFeature(SEEN)],
  });
  builder.overrideProvider(StoreConnection).useValue(memoryConnection({ store: migration.store, migration, replacements: {} }));
  builder.overrideProvider(LiveSettings).useValue(settings);
  builder.overrideProvider(CLOCK).useValue(cluster.clock);
  builder.overrideProvider(LOG).useValue({ info: () => {}, warn: (_: object, message: string) => warnings.push(message) });
  const app = await (await builder.compile()).init();
  onTestFinished(() => app.close());
  return warnings;
}

it('requests the tables from both stores, and names the store that lacks them', async () => {
  const cluster = new SimulatedMigration(1);
  const [old, next] = [vi.spyOn(cluster.sides.old.store, 'list'), vi.spyOn(cluster.sides.new.store, 'list')];
  next.mockReturnValue(throwError(() => new TriptychError('STORE_TABLE_UNKNOWN', 'not active')));
  const warnings = await start(cluster);
  cluster.clock.advance(30_000);
  expect(old.mock.calls.filter(([{ table }]) => table === 'user-sets')).toHaveLength(1);
  expect(warnings).toEqual([expect.stringMatching(/the new store \(triptych\).*every store node/)]);
});
