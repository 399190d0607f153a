/** Applications that connect with `seeds` to a real store node, and the operator's command that retires a follower. */
import { Test } from '@nestjs/testing';
import { FavoritesService, type ListFollower, ListsModule, TriptychModule } from '@triptych-queue/triptych/nest';
import { expect, it, onTestFinished, vi } from 'vitest';
import { systemClock } from '@app/time';
import { triptych } from '../../../apps/cli/src/testing/triptych.js';
import { WireCluster } from '../../../libs/data-tools/backup/testing/wire-cluster.js';
import { FollowerLags } from '../../../libs/store/src/server/follower-lags.js';

const POLL = { timeout: 30_000, interval: 50 };
const program = vi.hoisted(() => ({ package: '' }));
vi.mock('../../../libs/nest/src/configuration/package-files.js', () => ({
  applicationOf: () => program.package,
  buildDirectory: () => null,
}));

it('a follower name belongs to one application until an operator retires the follower', async () => {
  const cluster = await WireCluster.startOne();
  const { argv } = process;
  process.argv = ['node', 'dist/main.js'];
  onTestFinished(() => {
    process.argv = argv;
    vi.unstubAllEnvs();
    return cluster.end();
  });
  await cluster.add('alien');
  const { node, engine, address, clusterId } = [...cluster.nodes.values()][0]!;
  const lags = new FollowerLags({ node, engine, clusterId, clock: systemClock });
  const followers = (): string[] =>
    lags
      .read()
      .map(({ follower }) => follower)
      .sort();
  const unfollow = (...words: string[]) =>
    triptych(['lists', 'unfollow', 'favorites', ...words, '--yes'], {
      TRIPTYCH_ZONE: 'a',
      ...cluster.environment,
      TRIPTYCH_REPLICATION_FACTOR: '1',
    });
  const start = async (packageName: string, name = 'search') => {
    const owners = new Set<string>();
    class Copy implements ListFollower {
      reconcile = (owner: string): void => void owners.add(owner);
      knownOwners = () => [];
    }
    program.package = packageName;
    const connection = TriptychModule.forRoot({ seeds: [address], clusterId, zone: 'a', replicationFactor: 1 });
    const imports = [connection, ListsModule.follow(FavoritesService, { name, follower: Copy })];
    const app = await Test.createTestingModule({ imports }).compile();
    let closed: Promise<void> | undefined;
    const close = (): Promise<void> => (closed ??= app.close().catch(() => {}));
    onTestFinished(close);
    await app.init();
    return { close, untilDelivered: () => expect.poll(() => [...owners], POLL).toEqual(['ann']) };
  };

  vi.stubEnv('TRIPTYCH_FOLLOWERS', 'no');
  await expect(start('script')).rejects.toThrow('TRIPTYCH_FOLLOWERS is "no"');
  vi.stubEnv('TRIPTYCH_FOLLOWERS', 'off');
  await start('script');
  await start('script', 'left-out');
  vi.unstubAllEnvs();

  const storefront = await start('@shop/storefront@1.0.0');
  await storefront.untilDelivered();
  await expect(start('@shop/desk@1.0.0')).rejects.toThrow(
    '"@shop/storefront" already has a follower search of the list favorites',
  );
  await (await start('@shop/desk@1.0.0', 'desk')).untilDelivered();
  await (await start('@shop/storefront@1.1.0')).close();
  expect(await unfollow('search')).toMatchObject({
    code: 1,
    errors: expect.arrayContaining([expect.stringContaining('still running')]),
  });

  await storefront.close();
  await expect.poll(followers, POLL).toEqual(['desk', 'search']);
  await expect(start('@shop/desk@1.0.0')).rejects.toThrow('triptych lists unfollow favorites search');
  expect((await unfollow('search', '--application', 'shop')).errors.join()).toContain('there is no follower search');
  expect(await unfollow('search')).toMatchObject({ code: 0, lines: ['Removed the follower search of list favorites.'] });
  expect(followers()).toEqual(['desk']);
  await (await start('@shop/desk@1.0.0')).untilDelivered();
});
