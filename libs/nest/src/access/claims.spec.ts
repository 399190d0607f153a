import { ID_PATTERN } from '@app/contracts';
import { expect, it } from 'vitest';
import { type ClaimRules, type Claims, holderOf, namesIn } from './claims.js';

const principalOf = (claims: Claims, rules: ClaimRules) => holderOf(claims, rules, () => claims).principal;

const SERVICE = ['triptych-service'];
const ADMIN = ['triptych-admin'];

it.each<[what: string, user: string, claims: Claims, kind: string, name: string]>([
  ['a user', 'sub', { sub: 'ann' }, 'device', 'ann'],
  ['a service that is named like a user', 'sub', { sub: 'recommender', roles: SERVICE }, 'service', 'recommender'],
  ['a service of Auth0', 'sub', { sub: 'kx8@clients', roles: SERVICE }, 'service', 'sub:kx8@clients'],
  ['an administrator of Auth0', 'sub', { sub: 'auth0|5f7c', roles: ADMIN }, 'admin', 'sub:auth0|5f7c'],
  ['a service without the claim for users', 'user_id', { sub: 'ann', roles: SERVICE }, 'service', 'sub:ann'],
])('names %s', (_, user, claims, kind, name) => {
  expect(principalOf(claims, { user, roles: 'roles' })).toEqual({ kind, name });
});

it('names no service after its subject as a user could be named', () => {
  expect(ID_PATTERN.test('sub:ann')).toBe(false);
});

it('finds the name in a token whose claims were not configured, and few others in a made-up one', () => {
  const claims = {
    iss: 'https://id.example/',
    sub: 'auth0|5f7c',
    exp: 1,
    scope: 'openid email',
    'https://tv.example/user_id': 'ann',
  };
  expect(namesIn(claims)).toEqual(['ann', 'sub:auth0|5f7c']);
  expect(namesIn({})).toEqual([]);
  expect(namesIn(Object.fromEntries(Array.from({ length: 1_000 }, (_, at) => [`claim-${at}`, `name-${at}`])))).toHaveLength(20);
});

it.each<[what: string, claims: Claims]>([
  ['a user without an id', { sub: 'kx8@clients' }],
  ['a user without an id, whose roles are those of others', { sub: 'kx8@clients', roles: ['service', 'admin'] }],
  ['a service without a subject', { roles: SERVICE }],
  ['a service with an empty subject', { sub: '', roles: SERVICE }],
  ['a service called anonymous', { sub: 'anonymous', roles: SERVICE }],
  ['a service with a subject that has control characters', { sub: 'a\0favorites', roles: SERVICE }],
])('refuses %s', (_, claims) => {
  for (const user of ['sub', 'user_id']) {
    expect(() => principalOf(claims, { user, roles: 'roles' })).toThrow(
      expect.objectContaining({ code: 'AUTHENTICATION_REQUIRED' }),
    );
  }
});
