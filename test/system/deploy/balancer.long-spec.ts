/** Devices that know only a load balancer, deploy/haproxy.cfg, while a zone is stopped, started and killed behind it. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { lacks } from '../../support/capability.js';
import { balancerOver, NO_HAPROXY } from '../../support/haproxy.js';
import { eventually, localCluster, type LocalCluster } from '../../support/local-cluster.js';

/** Requests in a row that must succeed before a zone counts as replaced. */
const IN_A_ROW = 30;

describe.skipIf(lacks('haproxy', NO_HAPROXY))('behind a balancer', { timeout: 300_000 }, () => {
  let cluster: LocalCluster;
  let balancer: Awaited<ReturnType<typeof balancerOver>>;
  const added: string[] = [];
  beforeAll(async () => {
    cluster = await localCluster({ nodesPerZone: 1, environment: { ...process.env, TRIPTYCH_DRAIN_MS: '4000' } });
    balancer = await balancerOver(['a', 'b', 'c'].map((zone) => new URL(cluster.gateway(zone)).host));
  });
  afterAll(async () => {
    await balancer?.end();
    await cluster?.end();
  });

  async function succeeds(method: string, film = ''): Promise<boolean> {
    const response = await fetch(`${balancer.url}/v1/users/ann/favorites${film}`, { method }).catch(() => null);
    await response?.text().catch(() => '');
    return response?.ok === true;
  }
  /** Adds films and reads the list until all that is asked succeeds. A busy machine may fail some requests; none may lose a film. */
  const servesAgain = (when: string): Promise<void> =>
    eventually(
      async () => {
        for (let i = 0; i < IN_A_ROW; i++) {
          const film = `film-${added.length}`;
          if (!(await succeeds('PUT', `/${film}`))) return false;
          added.push(film);
          if (!(await succeeds('GET'))) return false;
        }
        return true;
      },
      120_000,
      `devices are served ${when}`,
    );

  it.each<[string, () => Promise<unknown>]>([
    ['while a zone stops', () => cluster.stop('zone-b')],
    ['while it starts', () => cluster.start('zone-b')],
    ['after it was killed', () => cluster.kill('zone-b')],
  ])('devices are served %s, and lose nothing', async (when, event) => {
    await Promise.all([event(), servesAgain(when)]);
    await servesAgain(`in the end, ${when}`);
    expect((await cluster.films('a', 'ann')).toSorted()).toEqual(added.toSorted());
  });
});
