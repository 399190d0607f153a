import type { Activity, ClientStatus } from '@app/client';
import { expect, it } from 'vitest';
import { answerOf, lightsOf, stateOf } from './zone-lights.js';

const answer = (request: string, more: Partial<Activity> = {}) =>
  answerOf({ type: 'answered', request, zone: 'zone-a', tookMs: 5, ...more } as Activity, (film) => film.toUpperCase());

it('tells which zone took a change, and leaves reads out', () => {
  expect(answer('PUT /v1/users/ann/favorites/heat')).toEqual({ text: 'HEAT added', zone: 'zone-a', tookMs: 5 });
  const texts = [
    'PATCH /v1/users/ann/favorites/heat',
    'DELETE /v1/users/ann/favorites/heat',
    'PUT /v1/users/ann/bookmarks/heat',
  ].map((request) => answer(request)?.text);
  expect(texts).toEqual(['HEAT moved', 'HEAT removed', 'HEAT bookmarked']);
  expect([
    answer('GET /v1/users/ann/bookmarks/heat'),
    answer('GET /v1/users/ann/home?rows=3'),
    answer('PUT /v1/users/ann/favorites/heat', { type: 'failed' }),
  ]).toEqual([null, null, null]);
});

it('tells which zone took a delayed change, which is sent as a batch', () => {
  expect(answer('POST /v1/users/ann/favorites')).toEqual({ text: 'My list saved', zone: 'zone-a', tookMs: 5 });
});

it('has a light for each zone of its own region, and for each region only if there are several', () => {
  const gateways = ['us/a', 'us/b', 'eu/a'].map((url) => ({ url, region: url.slice(0, 2), zone: url.slice(3) }));
  const lights = (count: number, region: string) =>
    lightsOf({ gateways: gateways.slice(0, count), region }).map(({ zone, urls }) => `${zone}: ${urls.join()}`);
  expect(lights(2, 'us')).toEqual(['a: us/a', 'b: us/b']);
  expect(lights(3, 'eu')).toEqual(['a: eu/a', 'us: us/a,us/b', 'eu: eu/a']);
});

it.each<[Partial<Activity> | null, string, string]>([
  [{ type: 'answered' }, 'well', 'well'],
  [null, 'unknown', 'unknown'],
  [{ type: 'failed', status: null }, 'avoided', 'silent'],
  [{ type: 'failed', status: 503 }, 'avoided', 'failing'],
  // The client would try this gateway again, which does not show that it is back.
  [{ type: 'failed', status: null }, 'well', 'unknown'],
])('after the attempt %j at a gateway that is %s, its light is %s', (attempt, state, light) => {
  const status = { gateways: [{ url: 'a', state }] } as unknown as ClientStatus;
  expect(stateOf(['a'], status, attempt ? { a: { gateway: 'a', ...attempt } as Activity } : {})).toBe(light);
});
