/** The main use case with real processes: add through one zone, read through another. */
import { beforeAll, describe, expect, it } from 'vitest';
import { concurrently, eventually, type LocalCluster } from '../../support/local-cluster.js';
import { untilServed } from '../../support/patient-requests.js';
import { restartSharedCluster, sharedCluster } from '../../support/shared-cluster.js';

const ZONES = ['a', 'b', 'c'];

describe('a cluster of three zones', () => {
  let cluster: LocalCluster;

  beforeAll(async () => {
    cluster = await sharedCluster();
  });

  it('shows an add through any zone at once in every other, in the same order', async () => {
    for (const [i, zone] of ZONES.entries()) {
      const added = await cluster
        .at(zone)
        .put(`/v1/users/amy/favorites/film-${i}`)
        .send({ device: `tv-${zone}` })
        .expect(200);
      expect(added.body).toMatchObject({ filmId: `film-${i}`, addedFrom: { zone: `zone-${zone}`, device: `tv-${zone}` } });
      for (const other of ZONES)
        expect(await cluster.films(other, 'amy')).toEqual(ZONES.slice(0, i + 1).map((_, k) => `film-${k}`));
    }
    const list = await cluster.at('b').get('/v1/users/amy/favorites').expect(200);
    expect(list.headers['served-by']).toMatch(/zone-b/);
    expect(list.headers['consistency-achieved']).toMatch(/quorum/i);
  });

  it('keeps all of 1,000 concurrent adds to one list', async () => {
    const films = Array.from({ length: 1_000 }, (_, i) => `film-${String(i).padStart(4, '0')}`);
    await concurrently(films, 64, async (film) => {
      const zone = ZONES[Number(film.slice(5)) % 3]!;
      // A gateway that has just started may refuse some of so many requests, so a device retries.
      await eventually(
        async () => (await cluster.at(zone).put(`/v1/users/crowd/favorites/${film}`)).status === 200,
        60_000,
        `${film} is added`,
      );
    });
    for (const zone of ZONES) expect((await cluster.films(zone, 'crowd')).toSorted()).toEqual(films);
    const list = '/v1/users/crowd/favorites?order=desc&limit=500';
    const first = await cluster.at('a').get(list).expect(200);
    const rest = await cluster.at('b').get(`${list}&cursor=${first.body.nextCursor}`).expect(200);
    const backwards = [...first.body.items, ...rest.body.items].map(({ filmId }) => filmId);
    expect([backwards, rest.body.total]).toEqual([(await cluster.films('a', 'crowd')).toReversed(), 1_000]);
    await cluster.at('c').get(list).set('If-None-Match', first.headers['etag']!).expect(304);
  });

  it('removes and moves through one zone what was added through another', async () => {
    for (const film of ['x', 'y', 'z']) await cluster.at('a').put(`/v1/users/bob/favorites/${film}`).expect(200);
    await cluster.at('b').delete('/v1/users/bob/favorites/x').expect(204);
    await cluster.at('c').delete('/v1/users/bob/favorites/x').expect(204);
    await cluster
      .at('c')
      .patch('/v1/users/bob/favorites/z')
      .send({ position: { before: 'y' } })
      .expect(200);
    expect(await cluster.films('a', 'bob')).toEqual(['z', 'y']);
    await cluster.at('b').patch('/v1/users/bob/favorites/x').send({ position: 'first' }).expect(404);
    await cluster
      .at('b')
      .patch('/v1/users/bob/favorites/y')
      .send({ position: { after: 'x' } })
      .expect(409);
  });

  it('serves each level through every zone, and all zones through the round-robin port', async () => {
    for (const level of ['one', 'quorum', 'all']) {
      for (const zone of ZONES) {
        const film = `${level}-${zone}`;
        const add = () => cluster.at(zone).put(`/v1/users/levels/favorites/${film}`).set('Consistency', level);
        // A write to all replicas fails if one of them stalls.
        const added = await untilServed(add, () => level === 'all');
        expect(added.status).toBe(200);
        expect(added.headers['consistency-achieved']).toMatch(new RegExp(level, 'i'));
      }
    }
    const zonesSeen = new Set<string>();
    for (let i = 0; i < 6; i++) {
      const response = await fetch(`${cluster.roundRobin}/v1/users/levels/favorites`);
      expect(response.status).toBe(200);
      zonesSeen.add(response.headers.get('served-by')!);
      expect(((await response.json()) as { items: unknown[] }).items).toHaveLength(9);
    }
    expect(zonesSeen.size).toBeGreaterThanOrEqual(3);
  });

  it('keeps everything across a restart', { timeout: 300_000 }, async () => {
    const before = await cluster.films('a', 'crowd');
    cluster = await restartSharedCluster();
    for (const zone of ZONES) expect(await cluster.films(zone, 'crowd')).toEqual(before);
    expect(await cluster.films('b', 'bob')).toEqual(['z', 'y']);
  });
});
