/** Kills a zone with SIGKILL while devices add and read through the others. No request may fail, and no add may be lost. */
import { beforeEach, describe, expect, it } from 'vitest';
import { eventually, type LocalCluster } from '../../support/local-cluster.js';
import { sharedCluster } from '../../support/shared-cluster.js';

/** Adds to wait for in each phase: at least a second's worth. */
const ADDS = 60;

describe('a zone killed under load', () => {
  let cluster: LocalCluster;

  // The zone that the last test killed must have recovered in the view of all others, before another one is killed.
  beforeEach(async () => {
    cluster = await sharedCluster();
  });

  it.each(['a', 'b', 'c'])(
    'zone-%s causes no failures elsewhere, loses no add, and catches up',
    { timeout: 180_000 },
    async (dying) => {
      const alive = ['a', 'b', 'c'].filter((zone) => zone !== dying);
      const failures: string[] = [];
      const acknowledged = new Map<string, string[]>();
      let isOver = false;
      let next = 0;
      const device = async (number: number): Promise<void> => {
        while (!isOver) {
          const user = `${dying}-user-${number % 8}`;
          const zone = alive[next++ % 2]!;
          const film = `film-${next}`;
          const put = await fetch(`${cluster.gateway(zone)}/v1/users/${user}/favorites/${film}`, {
            method: 'PUT',
            headers: { 'content-type': 'application/json' },
            body: '{"position":"first"}',
          });
          if (put.status === 200) acknowledged.set(user, [...(acknowledged.get(user) ?? []), film]);
          else failures.push(`PUT through ${zone}: ${put.status} ${await put.text()}`);
          const other = alive[next % 2]!;
          const get = await fetch(`${cluster.gateway(other)}/v1/users/${user}/favorites?limit=100`);
          const body = await get.text();
          if (get.status !== 200) failures.push(`GET through ${other}: ${get.status} ${body}`);
          else if (put.status === 200 && !body.includes(`"${film}"`)) failures.push(`GET through ${other} misses ${film}`);
        }
      };
      const acknowledge = async (count: number): Promise<void> => {
        const have = (): number => [...acknowledged.values()].flat().length;
        const wanted = have() + count;
        await eventually(() => have() >= wanted || failures.length > 0, 30_000, `${count} more adds`);
      };
      const devices = Array.from({ length: 8 }, (_, number) => device(number));
      await acknowledge(ADDS);
      await cluster.kill(`zone-${dying}`);
      await acknowledge(2 * ADDS);
      await cluster.start(`zone-${dying}`);
      await acknowledge(ADDS);
      isOver = true;
      await Promise.all(devices);
      expect(failures).toEqual([]);
      // Quorum reads through the zone that was down repair its replicas. Then they have every film themselves.
      for (const [user, films] of acknowledged) {
        await eventually(
          async () => (await fetch(`${cluster.gateway(dying)}/health/ready`)).status === 200,
          20_000,
          'the gateway is ready again',
        );
        expect(await cluster.films(dying, user)).toEqual(expect.arrayContaining(films));
        await eventually(
          async () => {
            const held = new Set(await cluster.films(dying, user, 'one'));
            return films.every((film) => held.has(film));
          },
          30_000,
          'its replica has all films',
        );
      }
    },
  );
});
