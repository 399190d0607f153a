import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { nodeId, zoneId } from '@app/contracts';
import { consistencyAchieved, servedBy } from './consistency-header.js';

it('the headers of an answer leave out what the store cannot know of it', () => {
  const gateway = { zone: 'zone-a', name: 'gateway-a' };
  const known = { level: 'QUORUM', fallback: true } as const;
  expect([consistencyAchieved(known), servedBy(gateway)]).toEqual(['quorum; fallback=yes', 'zone=zone-a; gateway=gateway-a']);
  const more = {
    ...known,
    node: nodeId('a1'),
    replicas: [nodeId('a1')],
    replicationFactor: 3,
    zones: [zoneId('zone-a')],
    versions: 0,
    repaired: false,
  };
  expect(consistencyAchieved(more)).toBe('quorum; replicas=1/3; zones=zone-a; versions=0; repaired=no; fallback=yes');
});

it('an answer gets its own header, however little it differs from those before', async () => {
  const usual = {
    level: 'QUORUM',
    replicas: [nodeId('a1')],
    replicationFactor: 3,
    zones: [zoneId('a')],
    versions: 1,
    repaired: false,
    hedged: false,
    fallback: false,
    tokenAhead: false,
    sloppy: false,
  } as const;
  const flags = ['repaired', 'hedged', 'fallback', 'tokenAhead', 'sloppy'].flatMap((flag) => [
    { [flag]: true },
    { [flag]: undefined },
  ]);
  const zones = [undefined, [], ['b'], ['a', 'b'], ['b', 'a']].map((each) => ({ zones: each }));
  const changes = [
    {},
    { level: 'ONE' },
    { replicas: ['a1', 'b1'] },
    { replicas: undefined },
    { replicationFactor: 5 },
    { versions: 2 },
    ...flags,
    ...zones,
  ];
  const headerOf = (change: object) => consistencyAchieved({ ...usual, ...change });
  const headers = changes.map(headerOf);
  expect(new Set(headers).size).toBe(changes.length);
  await fc.assert(
    fc.property(fc.nat(changes.length - 1), (at) => headerOf(changes[at]!) === headers[at]),
    { seed: 21, numRuns: 500 },
  );
});
