import type { Activity, ClientStatus } from '@app/client';
import { expect, it } from 'vitest';
import { answerOf, stateOf } from './zone-lights.js';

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

it('shows a gateway as silent while the client avoids it', () => {
  const status = (state: string) =>
    ({
      gateways: [
        { url: 'http://a', state },
        { url: 'http://b', state: 'well' },
      ],
    }) as unknown as ClientStatus;
  expect([stateOf('http://a', status('avoided')), stateOf('http://b', status('avoided'))]).toEqual(['silent', 'well']);
});
